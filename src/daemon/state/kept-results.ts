/** Keeps the results in a state directory from being overwritten by the next run, or taken for its own. */
import { createReadStream, statSync } from 'node:fs'
import { readdir, rename } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import type { Step } from '../../messaging/mesh.ts'
import { digestOfFile } from '../../results/record/weights.ts'
import type { Log } from '../../util/log.ts'
import { makeDirectory, writeFileAtomic } from '../../util/write-file.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { stateError } from './errors.ts'
import { readMembership, readReservation } from './state-directory.ts'
import { filesFor, rowOf, statePath } from './state-files.ts'

const copy = (name: string, from: string, to: string) =>
  writeFileAtomic(join(to, name), createReadStream(join(from, name)))

/** The results of the table, and the models that a script has saved beside them, such as `model.pt`. */
async function resultsIn(data: string): Promise<string[]> {
  const ofScript = (await readdir(resolve(data))).filter(
    (name) =>
      /^(?:model|own)\.\w+$/.test(name) && statSync(join(data, name), { throwIfNoEntry: false })?.isFile(),
  )
  return [...new Set([...filesFor('rounds', data), ...ofScript])]
}

export const keptRunPath = (data: string, step: Step): string => join(data, `round-${step}`)

/**
 * Copies the result of the finished run to `round-N`. The folder may exist: from an earlier attempt, or as a script's
 * own. No file in it is replaced.
 *
 * @throws DAEMON_CANNOT_CONTINUE
 */
export async function keepFinishedRun(data: string, step: Step): Promise<void> {
  const folder = keptRunPath(data, step)
  const runIn = async (path: string) => (await readMembership(path).catch(() => undefined))?.signed.roster.run
  const { kept = [], missing = [] } = Object.groupBy(await resultsIn(data), (name) =>
    isPresent(join(folder, name)) ? 'kept' : 'missing',
  )
  if ((await runIn(folder)) !== (await runIn(data)))
    for (const name of kept)
      if ((await digestOfFile(join(folder, name))) !== (await digestOfFile(join(data, name)))) {
        const reason = `its result belongs in ${folder}, which already has another ${name}. Move that folder away`
        throw stateError({ code: 'DAEMON_CANNOT_CONTINUE', data, reason })
      }
  await makeDirectory(folder, { mode: 0o700 })
  for (const name of missing) await copy(name, data, folder)
}

/**
 * Puts results that belong to no stored run into `earlier-N`: those of a run whose `swarm.json` was removed, or a user's
 * files with such names. Call it before a membership is first written.
 */
export async function keepForeignResults(data: string, run: string, log: Log): Promise<void> {
  if (isPresent(statePath(data, 'swarm.json'))) return
  // A member that has lost only that file is admitted to its run again.
  if ((await readReservation(data, run)) !== undefined) return
  const folders = (await readdir(data)).filter((name) => rowOf(data, name)?.holds)
  const names = [...(await resultsIn(data)).filter((name) => name !== 'names.json'), ...folders]
  // The user's own files, and those that `--from` has brought, are in no danger.
  const rows = names.map((name) => rowOf(data, name))
  if (rows.every((row) => row === undefined || row.copiedBy?.includes('from'))) return
  let number = 1
  while (isPresent(join(data, `earlier-${number}`))) number++
  const folder = join(data, `earlier-${number}`)
  await makeDirectory(folder, { mode: 0o700 })
  // The swarm file or the script may name a model as its start, so it also stays in place.
  for (const name of names)
    await (/^(?:model|own)\./.test(name)
      ? copy(name, data, folder)
      : rename(join(data, name), join(folder, name)))
  log.warn(`this run would replace ${names.join(', ')}; they are kept in ${folder}`)
}
