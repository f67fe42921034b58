/** Gives a run this site's own part of earlier runs, which no other site holds. */
import { createReadStream, statSync } from 'node:fs'
import { join, relative } from 'node:path'
import { sourceFile } from '../../daemon/run/source-run.ts'
import { isPresent } from '../../daemon/state/damage/unreadable-file.ts'
import { findLocalTensors, inheritLocalTensors } from '../../daemon/state/local-tensors.ts'
import { modelPath } from '../../daemon/state/state-directory.ts'
import { statePath } from '../../daemon/state/state-files.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { studyError } from '../errors.ts'
import { hasResult, type SiteState, type StudyRun } from '../history.ts'
import type { StudySite } from '../site.ts'
import { runPaths } from '../study-directory.ts'

/** The state comes last, because it makes the app insist on the stored partition. */
const flowerFiles = ['flower-partition', 'flower-state.pb'] as const

/** An app that stores nothing in `context.state` leaves an empty file. */
export const hasFlowerState = (state: string): boolean =>
  Boolean(statSync(statePath(state, 'flower-state.pb'), { throwIfNoEntry: false })?.size)

export function hasFinalModel({ book, options }: StudySite, number: number): boolean {
  const model = modelPath(runPaths(options.data, number).state)
  return book.has(number) && hasResult(book.get(number)) && isPresent(model)
}

export function noFinalModel(number: number): Error {
  return studyError({ code: 'STUDY_BAD_RUN', number, reason: 'has left no final model to start from' })
}

/**
 * Fills the state directory of `run`, which must not have begun here. A site that has not finished the earlier run takes
 * the latest local tensors that it has among that run and its sources.
 */
export async function prepareContinuation(
  site: StudySite,
  run: StudyRun,
): Promise<SiteState['localTensors']> {
  const { book, options } = site
  const { from } = run.request
  if (from === undefined) return undefined
  const stateOf = (number: number) => runPaths(options.data, number).state
  const state = stateOf(run.number)
  const directory = hasFinalModel(site, from) ? relative(state, stateOf(from)) : undefined
  await sourceFile(state).write({ number: from, directory })

  let source: number | undefined = from
  while (source !== undefined && book.has(source)) {
    const earlier: StudyRun = book.get(source)
    if (await copyLocalState(stateOf(source), state))
      return source === from && earlier.state === 'finished' ? 'kept' : 'older'
    // A founder may have announced anything, also a circle.
    const next: number | undefined = earlier.request.from
    source = next !== undefined && next < source ? next : undefined
  }
  return 'none'
}

/** Copies the operator's latest votes on waiting, because a study's runs start unattended. */
export async function inheritWaitVotes({ book, options }: StudySite, run: StudyRun): Promise<void> {
  const pathOf = ({ number }: StudyRun) => statePath(runPaths(options.data, number).state, 'patience.json')
  const latest = book.runs.findLast((one) => one.number < run.number && isPresent(pathOf(one)))
  if (latest !== undefined)
    await writeFileAtomic(pathOf(run), createReadStream(pathOf(latest)), { mode: 0o600 })
}

/** Returns whether it has copied local tensors, or the state of a Flower app. */
async function copyLocalState(from: string, to: string): Promise<boolean> {
  const copy = (source: string, target: string) =>
    writeFileAtomic(target, createReadStream(source), { mode: 0o600 })
  const tensors = await findLocalTensors(from)
  if (tensors !== undefined) {
    await copy(tensors.path, statePath(to, 'local.safetensors'))
    await inheritLocalTensors(from, to)
  }
  const isFlowerKept = isPresent(statePath(from, 'flower-state.pb'))
  for (const name of isFlowerKept ? flowerFiles : [])
    if (isPresent(join(from, name))) await copy(join(from, name), join(to, name))
  return tensors !== undefined || (isFlowerKept && hasFlowerState(from))
}
