/** `medoid simulate`: runs every arm of a scenario with every seed, and shows the results in tables and pictures. */

import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { watchRun } from '../../daemon/history/page.ts'
import { checkOutputFile, writeOutputFile } from '../../daemon/state/output-file.ts'
import { stateRoot } from '../../settings/choices.ts'
import { commandError } from '../../util/command-errors.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import type { Screen } from '../../util/terminal/terminal.ts'
import { judgeClaim } from '../report/judge-claim.ts'
import { sparseCurveNotes } from '../report/pictures.ts'
import {
  type JournalMatch,
  type Run,
  type RunSelection,
  relabelResult,
  type SweepInputs,
  selectRuns,
} from '../report/runs.ts'
import { metricTables } from '../report/script-metrics.ts'
import { summarise, tableNotes } from '../report/summary.ts'
import type { CurvePoint, RunResult } from '../results.ts'
import { type JournalLine, readJournal } from '../results.ts'
import { requireFitData } from '../runs/fit-data.ts'
import type { Arm, Scenario } from '../scenarios/scenario.ts'
import { columnNotes } from './column-notes.ts'
import { findFileReaders } from './file-readers.ts'
import { otherResultLines } from './other-results.ts'
import { findRepeatableArms } from './repeatable-runs.ts'
import { type RunEnding, runInProcesses } from './run-pool.ts'
import { readScenarioFile, type ScenarioFile } from './scenario-file.ts'
import { dataCacheLines } from './scripts/data-caches.ts'
import { missingModelLines, renumberRunFolders } from './scripts/run-folder.ts'
import { openScriptSweep } from './scripts/script-sweep.ts'
import { siteNoteLines } from './sites/site-notes.ts'
import { siteTableLines } from './sites/site-tables.ts'
import { referenceTableLines, scoreTableLines } from './sites/sweep-scores.ts'
import { sitesByArm } from './sites/sweep-sites.ts'
import {
  fileReaderLines,
  readSweepInputs,
  repetitionLines,
  reusableResults,
  reuseLines,
} from './stored-results.ts'
import {
  journalPath,
  makeSweepDirectory,
  type ResultFiles,
  ResultWriter,
  setResultsAside,
  sortJournal,
  sweepFiles,
  withDirectoryLock,
  writeResults,
} from './sweep-directory.ts'
import { SweepProgress, summaryTable } from './sweep-output.ts'
import { SweepSource } from './sweep-source.ts'

export interface SimulateFlags extends RunSelection {
  /** The scenario file: .ts, .js or .yaml. */
  readonly file: string
  /** The JSON file for the summary. */
  readonly json?: string
  /** The directory for results, tables and pictures. Runs whose results are already there are skipped. */
  readonly out?: string
  /** Whether to repeat the selected runs although `out` has their results. @default false */
  readonly rerun?: boolean
  /** The number of parallel processes. @default one process for each processor, if scripts leave enough cores and memory */
  readonly jobs?: number
  /** The time limit for each answer of a script, in seconds. */
  readonly trainerTimeout?: number
  /** Whether `out` gets the final model of each run with scripts. @default false */
  readonly saveModels?: boolean
  /** The file that gets a line for each delivered message. Allowed only if there is exactly one run. */
  readonly trace?: string
  /** A part of the runs, such as `3/20`: every 20th run, starting with the third. */
  readonly shard?: string
  /** Whether to record the runs and serve a web page that shows them. @default false */
  readonly page?: boolean
}

export interface SimulateContext {
  readonly screen: Screen
  readonly signal: AbortSignal
}

/**
 * Runs every arm with every seed. If a run fails, the other runs continue. The error is printed with the command that
 * repeats the failed run.
 *
 * @throws SCENARIO_*, COMMAND_BAD_OPTION, COMMAND_CONFLICT and COMMAND_OUT_IN_USE before the first run;
 *   COMMAND_RUNS_FAILED
 */
export async function simulateFile(flags: SimulateFlags, surroundings: SimulateContext): Promise<void> {
  await simulateScenario(await readScenarioFile(flags.file), flags, surroundings)
}

/** How results are printed and written. `medoid simulate` and `medoid compare` each have their own presentation. */
export interface Presentation {
  lines(scenario: Scenario, results: readonly RunResult[]): readonly string[]
  files(scenario: Scenario, results: readonly RunResult[]): Promise<ResultFiles>
  /** The content of the file for `--json`. */
  json(scenario: Scenario, results: readonly RunResult[]): object
}

const asSweep: Presentation = {
  lines(scenario, results) {
    const summaries = summarise(scenario, results)
    const table = summaryTable(summaries)
    const sites = sitesByArm(scenario.arms, results)
    const bySite = siteTableLines(sites)
    return [
      ...table,
      ...metricTables(summaries),
      ...bySite,
      ...columnNotes([...table, ...bySite].filter((line) => line.startsWith('arm '))),
      ...tableNotes(scenario, results),
      ...siteNoteLines(sites),
      ...referenceTableLines(results),
      ...scoreTableLines(results),
    ]
  },
  files: sweepFiles,
  json: (scenario, results) => ({ name: scenario.name, arms: summarise(scenario, results) }),
}

/** Like `simulateFile`, for a scenario that has been read already. */
export async function simulateScenario(
  file: ScenarioFile,
  flags: Omit<SimulateFlags, 'file'>,
  surroundings: SimulateContext,
  presentation: Presentation = asSweep,
): Promise<void> {
  const { out, trace, jobs, trainerTimeout } = flags
  for (const [option, value] of Object.entries({ '--jobs': jobs, '--trainer-timeout': trainerTimeout }))
    if (value !== undefined && value < 1)
      throw commandError({
        code: 'COMMAND_BAD_OPTION',
        option,
        value: `${value}`,
        allowed: 'a whole number from 1 up',
      })
  const inputs = await readSweepInputs(file, out, [flags.json, trace])
  const runs = shardOf(selectRuns(file.scenario, file.source, flags, inputs), flags.shard)
  if (trace !== undefined && runs.length > 1)
    throw commandError({
      code: 'COMMAND_CONFLICT',
      options: `--trace and ${runs.length} runs (--arm and --seed choose one)`,
    })
  if (flags.shard !== undefined && (out === undefined || flags.json !== undefined))
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--shard',
      value: flags.shard,
      allowed: 'used with --out DIR, which receives its results, and without --json',
    })
  if (flags.saveModels && out === undefined)
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--save-models',
      value: 'set',
      allowed: 'used with --out DIR, which receives the models',
    })
  if (flags.saveModels && runs.some(({ settings }) => settings.trainer === undefined))
    surroundings.screen.print('--save-models has no effect on arms without a trainer')
  if (flags.rerun && out === undefined)
    surroundings.screen.print('--rerun has no effect without --out, because no results are stored')
  if (trainerTimeout !== undefined && runs.every(({ settings }) => settings.trainer === undefined))
    surroundings.screen.print('--trainer-timeout has no effect, because no arm has a trainer')
  for (const path of [flags.json, trace]) await checkOutputFile(path)
  await requireFitData(runs.map(({ settings }) => settings))
  const sweep = async () => {
    const arms = runs.map(({ arm }) => arm)
    // A shard must resume, and its results are merged elsewhere.
    const readers = await findFileReaders(flags.shard === undefined ? arms : [], inputs.code)
    const sweepFile = { ...file, inputs, readers }
    await prepareRepetitions(sweepFile, runs, flags, surroundings.screen)
    if (out !== undefined) await renumberRunFolders(out, runs)
    const { done, failures } = await runMissing(sweepFile, runs, flags, surroundings)
    // Tables and pictures of a part of the seeds would mislead.
    const shown =
      flags.shard === undefined
        ? await show(sweepFile, runs, done, flags, surroundings, presentation)
        : undefined
    const traceHash = runs.length === 1 ? [...done.values()][0]?.traceHash : undefined
    if (traceHash) surroundings.screen.print(`trace hash: ${traceHash}`)
    if (shown) for (const line of judgeClaim(file.scenario, shown)) surroundings.screen.print(line)
    if (failures.length > 0) throw failed(file, runs, failures, trainerTimeout)
  }
  if (out === undefined) return sweep()
  await makeSweepDirectory(out)
  await withDirectoryLock(out, sweep)
}

/**
 * Returns the runs of one shard, such as `3/20`. Runs are assigned round-robin, so that each shard gets both cheap and
 * expensive runs.
 */
function shardOf(runs: readonly Run[], shard = '1/1'): Run[] {
  const [, part = 0, parts = 0] = /^(\d{1,9})\/(\d{1,9})$/.exec(shard)?.map(Number) ?? []
  if (part >= 1 && part <= parts) return runs.filter((_, i) => i % parts === part - 1)
  const allowed = 'a part and the number of parts, from 1/20 to 20/20 for example'
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--shard', value: shard, allowed })
}

interface SweepFile extends ScenarioFile {
  readonly inputs: Required<SweepInputs>
  /** The arms that may be repeated because their code reads files, each with the reason. */
  readonly readers: ReadonlyMap<Arm, string>
}

/** Sets aside the stored results that must not be reused. */
async function prepareRepetitions(
  file: SweepFile,
  runs: readonly Run[],
  { out, rerun = false }: Omit<SimulateFlags, 'file'>,
  screen: Screen,
): Promise<void> {
  if (out === undefined) return
  const journal = await readJournal(journalPath(out))
  const repeatable = await findRepeatableArms(out, file.readers.keys(), file, journal)
  const repeated = runs.filter(({ arm }) => rerun || repeatable.has(arm))
  for (const line of fileReaderLines(await setResultsAside(out, repeated), file.readers)) screen.print(line)
}

interface Ended {
  readonly done: ReadonlyMap<Run, RunResult>
  readonly failures: readonly Run[]
}

/** Executes the runs that have no saved result yet. If `out` is set, saves the new results in that directory. */
async function runMissing(
  file: SweepFile,
  runs: readonly Run[],
  flags: Omit<SimulateFlags, 'file'>,
  { screen, signal }: SimulateContext,
): Promise<Ended> {
  const { out, trace, jobs = availableParallelism(), page, shard } = flags
  const journal = out === undefined ? new Map<string, JournalLine>() : await readJournal(journalPath(out))
  // A trace can only be written during a run. So the run is repeated even if its result is known.
  const done = reusableResults(trace === undefined ? runs : [], journal)
  const waiting = runs.filter((run) => !done.has(run))
  screen.print(introduction(file, runs, done.size))
  for (const line of reuseLines([...done.keys()])) screen.print(line)
  for (const line of await dataCacheLines(out)) screen.print(line)
  if (out !== undefined && flags.saveModels)
    for (const line of missingModelLines(out, done)) screen.print(line)
  for (const line of repetitionLines(waiting, file, file.inputs, journal)) screen.print(line)
  for (const line of file.notes ?? []) screen.print(line)

  const source = new SweepSource(file.scenario.name, `${count(runs.length, 'run')} of ${file.path}`, runs)
  for (const [run, result] of done) source.end(run, { result })
  const warn = (message: string) => screen.print(message)
  // Shards run on many machines in one directory, and SQLite must not be shared over a network file system.
  await using watched =
    page && shard === undefined
      ? await watchRun(source, { directory: join(stateRoot, 'simulate'), page, warn })
      : undefined
  if (watched?.url !== undefined) screen.print(`dashboard: ${watched.url}`)

  await using scripts = await openScriptSweep(waiting, flags, warn, signal)
  const progress = new SweepProgress(screen, runs, waiting)
  const failures: Run[] = []
  const writer =
    out === undefined
      ? undefined
      : new ResultWriter(out, (reason) =>
          screen.print(
            `${out}: ${reason}. The runs go on, and their results are written when there is room.`,
          ),
        )
  const onEnd = async (run: Run, ending: RunEnding) => {
    progress.ended(run, ending)
    source.end(run, ending)
    if ('failure' in ending) return void failures.push(run)
    const result = relabelResult(run, ending.result)
    done.set(run, result)
    await writer?.add({
      run,
      result,
      seconds: progress.secondsOf(run),
      isRepeatable: file.readers.has(run.arm),
    })
  }
  const onStep = (run: Run, step: number) => {
    progress.step(run, step)
    source.setStep(run, step)
  }
  const onPoint = (run: Run, point: CurvePoint) => source.addPoint(run, point)
  const onStart = (run: Run) => progress.started(run)
  try {
    const { path, source: text, inputs } = file
    const version = { source: text, files: inputs.code.files }
    await runInProcesses(waiting, {
      path,
      version,
      jobs,
      scripts,
      trace,
      onStart,
      onStep,
      onPoint,
      onNotice: (sentence) => progress.warnOnce(sentence),
      onEnd,
      signal,
    })
    await writer?.finish(signal)
  } finally {
    progress.settle()
  }
  return { done, failures }
}

/** Prints, writes and returns the results. If `out` is set, includes the scenario's earlier results from there. */
async function show(
  file: SweepFile,
  runs: readonly Run[],
  done: ReadonlyMap<Run, RunResult>,
  { out, json, seed }: Pick<SimulateFlags, 'out' | 'json' | 'seed'>,
  { screen }: SimulateContext,
  presentation: Presentation,
): Promise<readonly RunResult[]> {
  const { scenario } = file
  const matched = out === undefined ? undefined : await sortJournal(out, file, file.inputs, seed)
  const results = matched?.results ?? runs.flatMap((run) => done.get(run) ?? [])
  if (results.length > 0) for (const line of presentation.lines(scenario, results)) screen.print(line)
  if (json !== undefined)
    await writeOutputFile(json, `${JSON.stringify(presentation.json(scenario, results), undefined, 2)}\n`)
  if (out === undefined || matched === undefined) return results
  const written = await writeResults(out, await presentation.files(scenario, results))
  for (const line of sparseCurveNotes(scenario)) screen.print(line)
  screen.print(`written to ${out}: ${written.join(', ')}`)
  for (const line of [...besides(runs, matched), ...otherResultLines(matched)]) screen.print(line)
  return results
}

function failed(
  { path }: ScenarioFile,
  runs: readonly Run[],
  failures: readonly Run[],
  trainerTimeout?: number,
): Error {
  const limit = trainerTimeout === undefined ? [] : ['--trainer-timeout', `${trainerTimeout}`]
  const again = failures.map(({ arm, seed }) =>
    medoidCommand('simulate', path, '--arm', `${arm.number}`, '--seed', `${seed}`, ...limit),
  )
  return commandError({ code: 'COMMAND_RUNS_FAILED', failed: failures.length, runs: runs.length, again })
}

/** Describes the stored results that do not belong to any of `runs`. */
function besides(runs: readonly Run[], { results, unmatched: others }: JournalMatch): string[] {
  const asked = new Set(runs.map(({ digest }) => digest))
  const more = results.filter(({ digest }) => !asked.has(digest)).length
  return [
    ...(more === 0
      ? []
      : [`${count(more, 'run')} of other arms or seeds were already there and are included`]),
    ...(others.length === 0
      ? []
      : [
          `runs.jsonl also keeps ${count(others.length, 'run')} of other scenarios, seeds, settings or code, or of an earlier behaviour of medoid. They are no results of this scenario`,
        ]),
  ]
}

function introduction({ scenario }: ScenarioFile, runs: readonly Run[], done: number): string {
  const arms = new Set(runs.map(({ arm }) => arm.number)).size
  const seeds = new Set(runs.map(({ seed }) => seed)).size
  const rest = done === 0 ? '' : `, ${done} of which already have results`
  return `${scenario.name}: ${count(arms, 'arm')}, ${count(seeds, 'seed')}, ${count(runs.length, 'run')}${rest}`
}

function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`
}
