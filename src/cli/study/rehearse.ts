/** `medoid study rehearse`: runs a whole study on this machine. It needs none of the real sites' keys. */

import { writeFile } from 'node:fs/promises'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import {
  type MeasuredRun,
  readMeasuredRun,
  roundLimitAdvice,
} from '../../daemon/round-limit/suggest-limit.ts'
import { storeKey } from '../../daemon/state/key.ts'
import { makeStateDirectory, publicLedgerPath } from '../../daemon/state/state-directory.ts'
import { mergeOwnScores, scoresFile } from '../../daemon/state/stored-scores.ts'
import { maxThreads } from '../../gar/threads/aggregator.ts'
import { type LocalSite, LocalStudy } from '../../lab/rehearsal/local-study.ts'
import { newIdentity } from '../../peer/identity.ts'
import type { StudyResults } from '../../results/dashboard/study/results.ts'
import { statusSchema } from '../../results/status/status.ts'
import { checkVariations, idleStudyWarnings } from '../../study/feasibility.ts'
import { listCode } from '../../study/frozen-code.ts'
import { hasEnded, readStudyHistory, readStudyRuns, type StudyRun } from '../../study/history.ts'
import { addRuns, planBatch, type RunBatch } from '../../study/queue.ts'
import { readStudyDraft, withStandIns } from '../../study/rehearsed-study.ts'
import { serveStudyDashboard } from '../../study/results/dashboard.ts'
import { readStudyResults } from '../../study/results/read-results.ts'
import { readStudyJson, runPaths } from '../../study/study-directory.ts'
import { type Study, siteName } from '../../study/study-file.ts'
import { printable } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'
import { makeOutDirectory } from '../swarm/rehearse.ts'
import { studyLines } from './list.ts'
import { describeRequest, parseGrid } from './queue.ts'
import { checkStudyFlags, checkTrainerCommand, optionsOfRuns, type StudyUpFlags } from './up-options.ts'

export interface StudyRehearseFlags
  extends Pick<
    StudyUpFlags,
    'file' | 'code' | 'trainer' | 'trainerTimeout' | 'minCount' | 'budget' | 'epsilon' | 'outsideProof'
  > {
  /** The data of each site, the founder's first; or none. */
  readonly dataset: readonly string[]
  /** The grid, as in `medoid study add`. */
  readonly set: readonly string[]
  /** Whether the folds of each combination follow the grid. */
  readonly leaveOneOut?: boolean
  /** Like `leaveOneOut`, but only for these sites. */
  readonly holdOut?: readonly string[]
  /** Assignments with which the model of each run of the grid is evaluated at the end. */
  readonly evaluate?: readonly string[]
  /** A new or empty directory, which gets a folder for each site. @default a new one in `.medoid/rehearsal` */
  readonly out?: string
  readonly page: boolean
}

type Print = (line: string) => void

/**
 * @throws SWARM_*, STUDY_*, AGREEMENT_* and COMMAND_* before any process starts; COMMAND_PEER_FAILED
 * @throws COMMAND_STUDY_INCOMPLETE after the tables are printed
 */
export async function rehearseStudy(
  flags: StudyRehearseFlags,
  print: Print,
  signal: AbortSignal,
): Promise<void> {
  const { study, sites, out, batches, warnings } = await prepare(flags)
  const data = siteFolder(out, 0)
  print(`Rehearsing the study ${study.settings.name} with ${sites.length} sites, in ${out}.`)
  for (const { message } of warnings) print(`warning: ${message}`)
  if (study.settings.privacy !== undefined)
    print(
      'note: a rehearsal is not charged to the real privacy budget. Keep its models and figures on this machine.',
    )
  {
    await using local = new LocalStudy(signal)
    await local.start(sites, threadsOfSite(study))
    for (const batch of batches) await addRuns(data, batch)
    await using dashboard = flags.page ? await serveStudyDashboard(data) : undefined
    if (dashboard !== undefined) print(`dashboard: ${dashboard.url}`)
    await local.until(followQueue(data, print))
    await local.until(() => haveAllEnded(data, sites))
  }
  await shareSingleCases(data, sites)
  const results = await withLocalCauses(await readStudyResults(data), sites)
  const note = `To see the curves: ${medoidCommand('open', '--data', data)}`
  const advice = roundLimitAdvice(await readMeasuredRuns(data, sites))
  for (const line of [...advice, '', ...studyLines({ ...results, note })]) print(line)
  requireFinished(results, out)
}

/** Gives each site's runs all sites' single cases, from which their tables and exports are exact. */
async function shareSingleCases(founderData: string, sites: readonly LocalSite[]): Promise<void> {
  for (const { number } of await readStudyRuns(founderData)) {
    const directories = sites.map(({ data }) => runPaths(data, number).state)
    const merged = await mergeOwnScores(directories)
    for (const file of directories.map(scoresFile)) {
      const own = await file.read()
      if (own && merged) await file.write({ ...own, sites: merged.sites })
    }
  }
}

async function readMeasuredRuns(founderData: string, sites: readonly LocalSite[]): Promise<MeasuredRun[]> {
  const schema = statusSchema.pick({ attack: true, longestTrainingMs: true })
  const runs: MeasuredRun[] = []
  for (const { number, state } of await readStudyRuns(founderData)) {
    if (state !== 'finished') continue
    // A site that has failed may lack a report. The tables tell of that.
    const reports = await Promise.all(
      sites.map(({ data }) => readStudyJson(runPaths(data, number).report, schema).catch(() => undefined)),
    )
    runs.push(
      await readMeasuredRun(
        runPaths(founderData, number).state,
        reports.filter((report) => report !== undefined),
      ),
    )
  }
  return runs
}

const siteFolder = (out: string, index: number) => join(out, `site-${index + 1}`)

const threadsOfSite = ({ sites }: Study) => Math.max(1, Math.floor(availableParallelism() / sites.length))

/** Checks everything first, so that a mistake leaves no folder behind. */
async function prepare(flags: StudyRehearseFlags) {
  const draft = await readStudyDraft(flags.file)
  const given = flags.dataset.length
  if (given !== 0 && given !== draft.n)
    throw commandError({ code: 'COMMAND_DATASET_COUNT', given, members: draft.n, servers: 0 })
  await using scratch = await makeTemporaryDirectory('medoid-study-')
  const keys = await createKeys(draft.n)
  const study = withStandIns(
    draft,
    keys.map(({ peer }) => peer),
  )
  const warnings = [...checkVariations(study), ...idleStudyWarnings(study)]
  const batches = planBatches(flags, study)
  for (const i of keys.keys()) checkStudyFlags(flagsOfSite(flags, study, i, scratch.path), study)
  checkTrainerCommand({ ...flags, data: scratch.path }, await listCode(flags.code, flags.dataset))

  const out = await makeOutDirectory(flags.out)
  const sites: LocalSite[] = []
  for (const [i, key] of keys.entries()) {
    const { peer } = key
    const data = siteFolder(out, i)
    const own = flagsOfSite(flags, study, i, data)
    await makeStateDirectory(data)
    await storeKey(data, key)
    await writeFile(own.file, study.text)
    sites.push({
      name: siteName(study, peer),
      data,
      datasets: flags.dataset,
      options: [own.file, '--code', own.code, ...optionsOfRuns(own)],
    })
  }
  return { study, sites, out, batches, warnings }
}

/** Returns the checked batches: the grid, its folds, and the evaluations of its models. */
function planBatches(flags: StudyRehearseFlags, study: Study): RunBatch[] {
  const { set, leaveOneOut, holdOut = [], evaluate = [], outsideProof } = flags
  const batches: RunBatch[] = []
  const runs: StudyRun[] = []
  const plan = (batch: RunBatch) => {
    const added = planBatch({ study, runs }, batch, outsideProof)
    batches.push(batch)
    runs.push(...added)
    return added
  }
  const grid = parseGrid(set)
  const trained = plan({ grid })
  if (leaveOneOut || holdOut.length > 0) plan({ grid, leaveOneOut, holdOut })
  if (evaluate.length > 0)
    for (const { number } of trained) plan({ grid: parseGrid(evaluate, '--evaluate'), evaluate: number })
  return batches
}

/** A roster is sorted by peer id. With sorted keys, each site has the same place in every rehearsal. */
async function createKeys(count: number) {
  const keys = await Promise.all(Array.from({ length: count }, newIdentity))
  return keys.sort((a, b) => (a.peer < b.peer ? -1 : 1))
}

function flagsOfSite(
  { dataset: datasets, ...flags }: StudyRehearseFlags,
  study: Study,
  index: number,
  data: string,
): StudyUpFlags {
  const dataset = datasets[index]
  const isPrivate = study.settings.privacy !== undefined
  return {
    ...flags,
    file: join(data, 'study.yaml'),
    data,
    ...(dataset !== undefined && { dataset }),
    ...(isPrivate ? { ledger: publicLedgerPath(data) } : { publishMetrics: true, publishScores: true }),
    threads: Math.min(threadsOfSite(study), maxThreads),
    listen: [],
    announce: [],
    log: 'json',
  }
}

/** Returns a function that prints the news of the founder's queue, and tells whether it has come to rest. */
function followQueue(data: string, print: Print): () => Promise<boolean> {
  const printed = new Set<string>()
  return async () => {
    const { study, runs, isPaused } = await readStudyHistory(data)
    for (const run of runs.filter(({ state }) => state !== 'queued')) {
      const end = run.cause === undefined ? run.state : `${run.state}: ${printable(run.cause)}`
      const line = `run ${run.number} of ${runs.length}: ${hasEnded(run.state) ? end : describeRequest(study, run)}`
      if (!printed.has(line)) print(line)
      printed.add(line)
    }
    return isPaused || runs.every(({ state }) => hasEnded(state))
  }
}

/** Whether all sites have ended the runs that the founder has ended, and have told each other so. */
async function haveAllEnded(founderData: string, sites: readonly LocalSite[]): Promise<boolean> {
  const ended = (await readStudyRuns(founderData)).filter(({ state }) => hasEnded(state))
  const histories = await Promise.all(sites.map(({ data }) => readStudyRuns(data)))
  const isSettled = (run: StudyRun) =>
    [run, ...Object.values(run.sites)].every(({ state }) => hasEnded(state))
  return histories.every((runs) => runs.filter(isSettled).length >= ended.length)
}

/** Real sites tell each other only the code of an error. Here all sites belong to one user, who needs its text. */
async function withLocalCauses(results: StudyResults, sites: readonly LocalSite[]): Promise<StudyResults> {
  const histories = await Promise.all(sites.map(({ data }) => readStudyHistory(data)))
  const runs = results.runs.map((run) => {
    const fullTexts = new Map<string | undefined, string | undefined>()
    for (const history of histories) {
      const local = history.runs.find(({ number }) => number === run.number)
      const told = local?.sites[history.self]?.cause
      if (told !== undefined && told !== local?.cause) fullTexts.set(told, local?.cause)
    }
    const inFull = (cause: string | undefined) => fullTexts.get(cause) ?? cause
    return {
      ...run,
      cause: inFull(run.cause),
      sites: run.sites.map((site) => ({ ...site, cause: inFull(site.cause) })),
    }
  })
  return { ...results, runs }
}

function requireFinished({ runs, isPaused }: StudyResults, out: string): void {
  const finished = runs.filter(({ sites }) => sites.every(({ state }) => state === 'finished')).length
  if (finished < runs.length)
    throw commandError({ code: 'COMMAND_STUDY_INCOMPLETE', finished, runs: runs.length, isPaused, out })
}
