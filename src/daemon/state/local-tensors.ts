/** The file with a script's tensors under `local=`. python/medoid/_local.py writes it, and marks it with the swarm's id. */

import { createReadStream, existsSync } from 'node:fs'
import { copyFile, stat } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import * as z from 'zod'
import { verifyTensorFile } from '../../model/files/tensor-checksum.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { decodeSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { valueAt } from '../../util/settings-table.ts'
import { unlessAbsent } from '../../util/write-file.ts'
import { throwIfUnreadable } from './damage/unreadable-file.ts'
import { readMembership } from './state-directory.ts'
import { statePath } from './state-files.ts'
import { jsonFile } from './stored-file.ts'

/** The header begins with the id, after 8 bytes for its length. A script's own file of this name does not. */
const idPattern = /^\{"__metadata__": \{"swarm": "([^"]+)"/
const idBytes = { start: 8, end: 255 }

const inheritance = (data: string) =>
  jsonFile(
    data,
    'medoid-local-from.json',
    z.object({ swarm: z.string(), isContinued: z.boolean().optional() }),
  )

/** Returns the ids of the swarms whose local tensors fit this directory's model. Its own swarm is the first. */
export async function storedSwarms(data: string): Promise<string[]> {
  const document = (await readMembership(data))?.document
  if (document === undefined) return []
  const settings = decodeSwarmDescription(document.description)
  const continued = valueAt(settings, ['continues', 'swarm'])
  const inherits = valueAt(settings, ['weights']) !== 'none'
  const stored = inherits || continued !== undefined ? await inheritance(data).read() : undefined
  const inherited = inherits || stored?.isContinued ? stored?.swarm : undefined
  return [swarmIdOf(document), continued, inherited].filter((id) => typeof id === 'string')
}

/** Copies the present local tensors beside a model in `folder`, which is incomplete without them. */
export async function copyLocalTensors(data: string, folder: string): Promise<void> {
  const found = await findLocalTensors(data)
  if (found !== undefined) await copyFile(found.path, statePath(folder, 'local.safetensors'))
}

/** Whether the member has local tensors, and the model in `folder` was kept without them. */
export async function lacksLocalTensors(data: string, folder: string): Promise<boolean> {
  return !existsSync(statePath(folder, 'local.safetensors')) && (await findLocalTensors(data)) !== undefined
}

/** For `--rounds`, before `next` replaces the stored swarm: keeps local tensors from before the run that it continues. */
export async function continueLocalTensors(data: string, next: ResolvedSwarm): Promise<void> {
  const found = await findLocalTensors(data)
  if (found !== undefined && found.swarm !== next.settings.continues?.swarm)
    await inheritance(data).write({ swarm: found.swarm, isContinued: true })
}

/** For `--from`: lets the new swarm in `data` go on with the local tensors that are copied from `from`. */
export async function inheritLocalTensors(from: string, data: string): Promise<void> {
  const found = await findLocalTensors(from)
  if (found !== undefined) await inheritance(data).write({ swarm: found.swarm })
}

export async function findLocalTensors(data: string): Promise<{ path: string; swarm: string } | undefined> {
  const ifPresent = async (path: string) => (await stat(path).catch(unlessAbsent)) && path
  const path =
    (await ifPresent(statePath(data, 'medoid-local.safetensors'))) ??
    (await ifPresent(statePath(data, 'local.safetensors')))
  if (path === undefined) return undefined
  const swarm = idPattern.exec(await text(createReadStream(path, idBytes)))?.[1]
  const swarms = await storedSwarms(data)
  if (swarm !== undefined && swarms.includes(swarm)) return { path, swarm }
  // The damage may have hit the id. The file still counts, so that the script which gets it names it.
  const isDamaged = await verifyTensorFile(path).catch(
    (error) => isCodedError(error, 'MODEL_FILE_DAMAGED') || throwIfUnreadable(path)(error),
  )
  return isDamaged && swarms[0] !== undefined ? { path, swarm: swarms[0] } : undefined
}
