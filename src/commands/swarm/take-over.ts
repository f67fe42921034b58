/** `medoid init --from`: a new swarm takes over the settings, the key and the model of a run of the release 8ddb182. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, dirname, extname, join } from 'node:path'
import { daemonError } from '../../daemon/errors.ts'
import { type FirstReleaseRun, readFirstReleaseRun } from '../../daemon/state/first-release.ts'
import { keyPath, modelPath, readMembership, writingDirectory } from '../../daemon/state/state-directory.ts'
import type { SwarmSettings } from '../../daemon/swarm/swarm-schema.ts'
import { readIdentity } from '../../peer/identity.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { commandError } from '../shared/errors.ts'

/** @throws COMMAND_BAD_OPTION, and the errors of `readFirstReleaseRun` */
export async function readEarlierRun(from: string): Promise<FirstReleaseRun> {
  const run = await readFirstReleaseRun(from)
  if (run !== undefined) return run
  const allowed =
    'a state directory with a run of the release 8ddb182. Later runs go on with medoid up --data'
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--from', value: from, allowed })
}

const weightsBeside = (file: string) => `${basename(file, extname(file))}.safetensors`

/** Returns the settings of the new swarm, whose swarm file is `file`. */
export function continuedSettings({ settings, model }: FirstReleaseRun, file: string): SwarmSettings {
  return model === undefined ? settings : { ...settings, weights: weightsBeside(file) }
}

/**
 * Copies the key to the state directory `data`, and the model beside the swarm file. Replaces no file.
 *
 * @throws COMMAND_BAD_OPTION, SWARM_FILE_EXISTS
 */
export async function copyKeyAndModel(run: FirstReleaseRun, data: string, file: string): Promise<void> {
  const present = await readIdentity(keyPath(data))
  if ((present !== undefined && present.peer !== run.peer) || (await readMembership(data)) !== undefined) {
    const allowed = `a new directory, for the key of ${run.data}`
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--data', value: data, allowed })
  }
  if (run.model !== undefined) {
    const path = join(dirname(file), weightsBeside(file))
    if (existsSync(path)) throw daemonError({ code: 'SWARM_FILE_EXISTS', path })
    await writeFileAtomic(path, await readFile(modelPath(run.data)), { create: true })
  }
  if (present !== undefined || run.peer === undefined) return
  const key = await readFile(keyPath(run.data))
  await writingDirectory(data, () => writeFileAtomic(keyPath(data), key, { mode: 0o600, create: true }))
}
