/**
 * The directory of `medoid simulate --out`: the journal of results, tables, pictures, run times, and a lock.
 * `medoid compare` may share it.
 */

import { existsSync } from 'node:fs'
import { appendFile, mkdir, readdir, rename, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { isPresent } from '../../daemon/state/damage/unreadable-file.ts'
import { readIfExists } from '../../daemon/state/stored-file.ts'
import { commandError } from '../../util/command-errors.ts'
import { lockFile } from '../../util/file-lock.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { isComparisonPicture } from '../report/comparison-pictures.ts'
import { drawSweep, pictureNames } from '../report/pictures.ts'
import { type JournalMatch, matchJournal, type Run, type SweepInputs } from '../report/runs.ts'
import { curvesCsv, summarise, summaryCsv } from '../report/summary.ts'
import { appendToJournal, formatJournalLine, type RunResult, readJournal, writeJournal } from '../results.ts'
import type { Scenario } from '../scenarios/scenario.ts'
import { markRepeatable, repeatableRunsName } from './repeatable-runs.ts'
import type { ScenarioFile } from './scenario-file.ts'
import { dataCachesName } from './scripts/data-caches.ts'
import { isRunFolderName } from './scripts/run-folder.ts'
import { siteFileNames, siteFiles } from './sites/site-files.ts'
import { scoreFileNames, scoreFiles } from './sites/sweep-scores.ts'

/** Returns the path of the journal, which has a line for each run. */
export const journalPath = (directory: string) => join(directory, 'runs.jsonl')

/**
 * The path of the file with the duration of each run. Durations are kept separate so that all other files are identical
 * on every machine.
 */
const timesPath = (directory: string) => join(directory, 'times.csv')

const lockName = '.in-use'

/** What a sweep writes while its runs go on. */
const runningNames = [
  lockName,
  'runs.jsonl',
  'replaced.jsonl',
  'times.csv',
  dataCachesName,
  repeatableRunsName,
]

/** Whether this or another sweep writes to `path`. Scripts get no copy of that, and its changes are not theirs. */
export function isSweepFile(path: string): boolean {
  if (isRunFolderName(basename(path))) return existsSync(join(path, '../..', lockName))
  return runningNames.includes(basename(path)) && existsSync(join(dirname(path), lockName))
}

/** In a directory without a journal, files with the names of the results are the user's. They get other names. */
export async function makeSweepDirectory(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true })
  if (isPresent(journalPath(directory))) return
  const pictures = pictureNames.map((name) => `${name}.svg`)
  for (const name of [
    'summary.csv',
    'curves.csv',
    'times.csv',
    'comparison.md',
    ...pictures,
    ...siteFileNames,
    ...scoreFileNames,
  ])
    if (isPresent(join(directory, name)))
      await rename(join(directory, name), join(directory, `medoid-kept-${Date.now()}-${name}`))
}

async function appendDuration(directory: string, { digest, arm, seed }: Run, seconds: number): Promise<void> {
  await appendFile(timesPath(directory), `${digest},${arm.number},${seed},${seconds.toFixed(3)}\n`)
}

interface FinishedRun {
  readonly run: Run
  readonly result: RunResult
  readonly seconds: number
  /** Whether the next sweep may repeat the run, because its code reads files. */
  readonly isRepeatable?: boolean
}

const retryMs = 2_000

/**
 * Appends the result of each simulated run to `runs.jsonl`. While the disk is full, keeps results in memory, so that
 * the simulation can continue.
 */
export class ResultWriter {
  readonly #directory: string
  readonly #onFailure: (reason: string) => void
  readonly #unwritten: FinishedRun[] = []
  #hasFailed = false
  /** The latest queued call of `#write`. Calls must not overlap, or they would write the same result twice. */
  #writing: Promise<boolean> = Promise.resolve(true)

  /** @param onFailure called the first time that writing a result fails */
  constructor(directory: string, onFailure: (reason: string) => void) {
    this.#directory = directory
    this.#onFailure = onFailure
  }

  /** Tries to write a result to the journal. If writing fails, still resolves, and keeps the result for a retry. */
  async add(finished: FinishedRun): Promise<void> {
    this.#unwritten.push(finished)
    await this.#writeNext()
  }

  /** Resolves when all results are written. If `signal` aborts first, rejects with its reason. */
  async finish(signal: AbortSignal, pauseMs = retryMs): Promise<void> {
    while (!(await this.#writeNext()))
      await setTimeout(pauseMs, undefined, { signal }).catch(() => signal.throwIfAborted())
  }

  #writeNext(): Promise<boolean> {
    this.#writing = this.#writing.then(() => this.#write())
    return this.#writing
  }

  /** Writes the results that are still in memory. Returns false if a write failed. */
  async #write(): Promise<boolean> {
    const journal = journalPath(this.#directory)
    try {
      // Reading the journal removes an incomplete last line, which a full disk may have left.
      if (this.#hasFailed) await readJournal(journal)
      for (let next = this.#unwritten[0]; next !== undefined; next = this.#unwritten[0]) {
        if (next.isRepeatable) await markRepeatable(this.#directory, next.run)
        await appendToJournal(journal, next.result)
        this.#unwritten.shift()
        await appendDuration(this.#directory, next.run, next.seconds)
      }
      return true
    } catch (error) {
      if (!this.#hasFailed) this.#onFailure(error instanceof Error ? error.message : String(error))
      this.#hasFailed = true
      return false
    }
  }
}

export interface ResultFile {
  readonly name: string
  readonly content: string
}

/** `files`: the tables and pictures to write. `stale`: names of files that an earlier run may have left. */
export interface ResultFiles {
  readonly files: readonly ResultFile[]
  readonly stale: readonly string[]
}

const sweepFileNames = [...pictureNames.map((name) => `${name}.svg`), ...siteFileNames, ...scoreFileNames]

/** Returns the files that `medoid simulate` writes. */
export async function sweepFiles(scenario: Scenario, results: readonly RunResult[]): Promise<ResultFiles> {
  const pictures = await drawSweep(scenario, results)
  return {
    files: [
      { name: 'summary.csv', content: summaryCsv(summarise(scenario, results)) },
      { name: 'curves.csv', content: curvesCsv(scenario, results) },
      ...pictures.map(({ name, svg }) => ({ name: `${name}.svg`, content: svg })),
      ...(await siteFiles(scenario, results)),
      ...scoreFiles(scenario.name, results),
    ],
    stale: sweepFileNames,
  }
}

/**
 * Sorts `runs.jsonl` so that its results have the same order as the scenario's runs. Returns the results. Results that
 * do not belong to the scenario go to the end. The caller must hold the directory's lock, because lines that another
 * process adds meanwhile may be lost.
 */
export async function sortJournal(
  directory: string,
  { scenario, source }: Pick<ScenarioFile, 'scenario' | 'source'>,
  inputs?: SweepInputs,
  askedSeed?: number,
): Promise<JournalMatch> {
  const matched = matchJournal(scenario, source, await readJournal(journalPath(directory)), inputs, askedSeed)
  const lines = [...matched.results.map(formatJournalLine), ...matched.unmatched.map(({ text }) => text)]
  await writeJournal(journalPath(directory), lines)
  return matched
}

/**
 * Moves the stored results of `runs` from the journal to `replaced.jsonl`. So if their repetition fails or is stopped,
 * no table mixes old and new results. Returns the runs that had a result. The caller must hold the directory's lock.
 */
export async function setResultsAside(directory: string, runs: readonly Run[]): Promise<Run[]> {
  const digests = new Set(runs.map(({ digest }) => digest))
  const journal = await readJournal(journalPath(directory))
  const { replaced, kept = [] } = Object.groupBy(journal.values(), ({ digest }) =>
    digests.has(digest) ? 'replaced' : 'kept',
  )
  if (replaced === undefined) return []

  const lines = replaced.map(({ text }) => `${text}\n`)
  await appendFile(join(directory, 'replaced.jsonl'), lines.join(''), { flush: true })
  await writeJournal(
    journalPath(directory),
    kept.map(({ text }) => text),
  )
  return runs.filter(({ digest }) => journal.has(digest))
}

/**
 * Writes tables and pictures, and removes stale files. Returns the file names to show to the user. The list starts with
 * "runs.jsonl", which was already written during the runs.
 */
export async function writeResults(directory: string, { files, stale }: ResultFiles): Promise<string[]> {
  const outdated = await outdatedFiles(directory, files)
  const gone = [...stale, ...outdated].filter((name) => !files.some((file) => file.name === name))
  await Promise.all(gone.map((name) => rm(join(directory, name), { force: true })))
  for (const { name, content } of files) await writeFileAtomic(join(directory, name), content)
  return ['runs.jsonl', ...files.map(({ name }) => name)]
}

/** Both commands write the same summary. If it changes, what the other one has written shows other results. */
async function outdatedFiles(directory: string, files: readonly ResultFile[]): Promise<string[]> {
  const summary = files.find(({ name }) => name === 'summary.csv')?.content
  const earlier = await readIfExists(join(directory, 'summary.csv'))
  if (earlier === undefined || earlier === summary) return []

  const pictures = (await readdir(directory)).filter(isComparisonPicture)
  // Without its pictures, a comparison.md may be the user's own.
  return [...sweepFileNames, ...pictures, ...(pictures.length > 0 ? ['comparison.md'] : [])]
}

/**
 * Calls `work` while this process has the directory locked.
 *
 * @throws COMMAND_OUT_IN_USE
 */
export async function withDirectoryLock<T>(directory: string, work: () => Promise<T>): Promise<T> {
  const lock = lockFile(join(directory, lockName))
  if (lock === undefined) throw commandError({ code: 'COMMAND_OUT_IN_USE', out: directory })
  try {
    return await work()
  } finally {
    lock.release()
  }
}
