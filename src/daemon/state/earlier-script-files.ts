/**
 * What a killed daemon of 0.13.0 or earlier has left of a script's files. Those releases put such files back or aside at
 * their next start. Only the user knows which version is wanted by now, so medoid names them, and moves nothing.
 */
import { existsSync, globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { modelError } from '../../model/errors.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { statePath } from './state-files.ts'
import { jsonFile } from './stored-file.ts'

/** A backup is complete once it has a manifest. Only then has the script started. */
export function backupWarnings(data: string): CodedError[] {
  return globSync('medoid-backup-*/manifest.json', { cwd: data }).map((manifest) =>
    modelError({ code: 'MODEL_TRAINER_OLD_BACKUP', backup: join(data, dirname(manifest)) }),
  )
}

/** The keys are paths relative to the state directory. */
const namesSchema = z.record(z.string(), z.string())
const provisionalSchema = z.object({ files: namesSchema, staying: namesSchema })

/** @throws MODEL_TRAINER_OLD_CACHE if files remain that the script has written under a guessed number or placeholders */
export async function refuseProvisionalFiles(data: string): Promise<void> {
  const note = await jsonFile(data, 'medoid-provisional.json', provisionalSchema).read()
  const files = Object.keys({ ...note?.files, ...note?.staying })
    .map((name) => join(data, name))
    .filter((path) => existsSync(path))
  if (files.length > 0)
    throw modelError({
      code: 'MODEL_TRAINER_OLD_CACHE',
      files,
      note: statePath(data, 'medoid-provisional.json'),
    })
}
