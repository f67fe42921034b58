/** Changes the founder's queue. It is a folder, so this works whether or not the supervisor is running. */

import { rm } from 'node:fs/promises'
import { requireGuarantee } from '../daemon/start/check-settings.ts'
import { writingDirectory } from '../daemon/state/state-directory.ts'
import type { PeerId } from '../messaging/mesh.ts'
import type { ConfigValue } from '../settings/config.ts'
import { checkPrivateSettings } from '../settings/swarm-file/private-swarm.ts'
import { printable } from '../util/coded-error.ts'
import { valueAt } from '../util/settings-table.ts'
import { makeDirectory, writeFileAtomic } from '../util/write-file.ts'
import { acceptRun } from './acceptance.ts'
import { studyError } from './errors.ts'
import {
  finishersOf,
  hasEnded,
  readStudyHistory,
  type StudyHistory,
  type StudyRequest,
  type StudyRun,
} from './history.ts'
import { siteLabel } from './results/compare-run.ts'
import { outsideStudy, quoteValue, settingsOfRun } from './run-settings.ts'
import {
  lockStudy,
  readStudyJson,
  runPaths,
  siteFileSchema,
  studyPaths,
  writeStudyJson,
} from './study-directory.ts'
import { type Study, siteName } from './study-file.ts'
import { maxStudyRuns } from './terms.ts'

export interface RunBatch {
  /** The values of each varied setting. Every combination becomes a run, and the last setting varies fastest. */
  readonly grid: Readonly<Record<string, readonly ConfigValue[]>>
  readonly from?: number | undefined
  /** The run whose final model all sites evaluate. The grid changes that run's settings. */
  readonly evaluate?: number | undefined
  /** Whether each combination becomes one run for each site, in which that site only evaluates. */
  readonly leaveOneOut?: boolean | undefined
  /** Like `leaveOneOut`, but only for the sites with these names or ids. */
  readonly holdOut?: readonly string[] | undefined
}

/** Queues all runs of the batch, or none if a site would refuse one. @throws STUDY_*, SWARM_*, AGREEMENT_* */
export async function addRuns(data: string, batch: RunBatch): Promise<StudyRun[]> {
  await readFounderHistory(data)
  using _lock = await lockStudy(data, 'queueLock')
  // Another command may have added runs before the lock was taken.
  const history = await readStudyHistory(data)
  const { outsideProof = false } = (await readStudyJson(studyPaths(data).site, siteFileSchema)) ?? {}
  const added = planBatch(history, batch, outsideProof)
  for (const run of added) {
    const { folder, record } = runPaths(data, run.number)
    await writingDirectory(data, async () => {
      await makeDirectory(folder, { mode: 0o700 })
      await writeStudyJson(record, run)
    })
  }
  return added
}

/** Returns the checked runs of a batch, and writes nothing. */
export function planBatch(
  { study, runs }: Pick<StudyHistory, 'study' | 'runs'>,
  batch: RunBatch,
  outsideProof: boolean,
): StudyRun[] {
  const last = runs.at(-1)?.number ?? 0
  const heldOut = heldOutSites(study, batch)
  const folds = heldOut?.length ?? 1
  const count = Object.values(batch.grid).reduce((product, values) => product * values.length, folds)
  const total = count + runs.filter(({ state, hasRoster }) => hasRoster || !hasEnded(state)).length
  if (total > study.terms.runs)
    throw outsideStudy('the number of runs', total, `at most ${study.terms.runs} (study.runs)`)
  if (last + count > maxStudyRuns)
    throw outsideStudy('studyRun.number', last + count, `at most ${maxStudyRuns}`)
  return expandBatch(baseRequest(runs, batch), batch.grid, heldOut).map((request, i) => {
    const run: StudyRun = { number: last + 1 + i, request, state: 'queued', sites: {} }
    const swarm = acceptRun(study, run, { runs, now: Date.now() })
    if (request.from !== undefined && !request.evaluates)
      requireStatedChanges(study, findRun(runs, request.from), run)
    checkPrivateSettings(swarm)
    requireGuarantee(swarm, outsideProof)
    return run
  })
}

/** Returns what all runs of the batch have in common. */
function baseRequest(runs: readonly StudyRun[], { grid, from, evaluate }: RunBatch): StudyRequest {
  const source = evaluate ?? from
  if (source === undefined) return { set: {} }
  const { number, state, request } = findRun(runs, source)
  const refuse = (reason: string) => studyError({ code: 'STUDY_BAD_RUN', number, reason })
  if (request.evaluates) throw refuse(`only evaluates the model of run ${request.from}. Name that run`)
  if (hasEnded(state) && finishersOf(findRun(runs, source)).length === 0)
    throw refuse(`has no final model to ${evaluate === undefined ? 'start from' : 'evaluate'} (${state})`)
  if (evaluate === undefined) return { set: {}, from: number }

  const idle = Object.keys(grid).find((path) => !actsOnEvaluation.test(path))
  if (idle !== undefined)
    throw refuse(`is not trained again, so ${printable(idle)} would have no effect. Leave it out`)
  return { set: request.set, from: number, evaluates: true }
}

const actsOnEvaluation = /^(?:f$|seed$|config\.|limits\.)/

function heldOutSites(study: Study, { leaveOneOut, holdOut = [] }: RunBatch): readonly PeerId[] | undefined {
  if (holdOut.length === 0) return leaveOneOut ? study.sites : undefined
  const peers = holdOut.map((name) => {
    const peer = study.sites.find((one) => name === one || name === siteLabel(study, one))
    if (peer !== undefined) return peer
    const names = study.sites.map((one) => siteLabel(study, one)).join(', ')
    throw outsideStudy('--hold-out', name, `only one of its sites: ${names}`)
  })
  return [...new Set(peers)]
}

/** An unnoticed return to a default, such as that of `config.fold`, could test a model on its own training data. */
function requireStatedChanges(study: Study, source: StudyRun, run: StudyRun): void {
  const before = settingsOfRun(study, source)
  const after = settingsOfRun(study, run)
  const unstated = Object.keys(study.terms.vary).filter((path) => !Object.hasOwn(run.request.set, path))
  const changes = unstated.flatMap((path) => {
    const [earlier, byDefault] = [before, after].map((settings) =>
      quoteValue(valueAt(settings, path.split('.'))),
    )
    return earlier === byDefault ? [] : `${path}=${earlier} (default: ${byDefault})`
  })
  if (changes.length === 0) return
  const reason = `has ${changes.join(', ')}, and --from copies no settings. State each of these with --set`
  throw studyError({ code: 'STUDY_BAD_RUN', number: source.number, reason })
}

function expandBatch(
  base: StudyRequest,
  grid: RunBatch['grid'],
  heldOut: readonly PeerId[] | undefined,
): StudyRequest[] {
  let sets = [base.set]
  for (const [path, values] of Object.entries(grid))
    sets = sets.flatMap((set) => values.map((value) => ({ ...set, [path]: value })))
  const requests = sets.map((set) => ({ ...base, set }))
  if (heldOut === undefined) return requests
  return requests.flatMap((request) => heldOut.map((leftOut) => ({ ...request, leftOut })))
}

/** Cancels all of these runs, or none if one has ended in another way. Their files stay. @throws STUDY_* */
export async function cancelRuns(data: string, numbers: readonly number[]): Promise<void> {
  const { runs } = await readFounderHistory(data)
  for (const number of numbers) {
    const { state } = findRun(runs, number)
    if (hasEnded(state) && state !== 'cancelled')
      throw studyError({ code: 'STUDY_BAD_RUN', number, reason: `has already ended (${state})` })
  }
  // The current run comes last, so that its end does not start one that is about to be cancelled.
  for (const number of numbers.toSorted((a, b) => b - a))
    await writingDirectory(data, () => writeFileAtomic(runPaths(data, number).cancel, ''))
}

/** Returns whether the queue was paused. @throws STUDY_* */
export async function resumeQueue(data: string): Promise<boolean> {
  const { isPaused } = await readFounderHistory(data)
  await rm(studyPaths(data).paused, { force: true })
  return isPaused
}

async function readFounderHistory(data: string): Promise<StudyHistory> {
  const history = await readStudyHistory(data)
  const { founder } = history.study.terms
  if (history.self !== founder)
    throw studyError({ code: 'STUDY_NOT_FOUNDER', founder: siteName(history.study, founder) })
  return history
}

function findRun(runs: readonly StudyRun[], number: number): StudyRun {
  const run = runs.find((one) => one.number === number)
  if (run === undefined) throw studyError({ code: 'STUDY_BAD_RUN', number, reason: 'does not exist' })
  return run
}
