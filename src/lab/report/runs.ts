/**
 * Lists the runs of a scenario, one for each arm and seed. Finds their results in the journal, the log of past runs.
 */
import { createHash } from 'node:crypto'
import type { CodeInputs } from '../../util/code-inputs.ts'
import { canonicalJson, type Json } from '../../util/digest.ts'
import { scenarioError } from '../errors.ts'
import { type JournalLine, journalFormat, type RunResult } from '../results.ts'
import { codeOf } from '../scenarios/namesakes.ts'
import type { Arm, Scenario } from '../scenarios/scenario.ts'
import { type ArmSettings, isAttack, isRule } from '../scenarios/scenario-schema.ts'
import { fileOfCode } from '../scenarios/with-scripts.ts'
import { correctionOf } from './corrections.ts'
import { unusedOf } from './idle-notes.ts'
import { inputPaths } from './input-files.ts'

export interface Run {
  readonly digest: string
  readonly arm: Arm
  readonly seed: number
  readonly settings: ArmSettings
}

/** What a scenario's runs depend on, besides their settings and the text of the scenario. */
export interface SweepInputs {
  readonly code?: CodeInputs
  /** The arguments of a scenario that runs as a program, after the directory for results. */
  readonly programArguments?: readonly string[]
  /** The digests of data and model files, by their paths in the settings. */
  readonly files?: ReadonlyMap<string, string>
  /** The digests of the training scripts' code, by their commands. */
  readonly trainers?: ReadonlyMap<string, string>
}

export interface RunSelection {
  /** Replaces the seeds of the scenario. */
  readonly seed?: number | undefined
  /** Selects only the arm with this number, counted from 1. */
  readonly arm?: number | undefined
}

/**
 * Returns the selected runs in the order of the scenario: arm by arm, seed by seed.
 *
 * @param source the text of the scenario file. It is part of the identity of runs with custom rules or attacks, so
 *   editing their code repeats those runs
 * @throws SCENARIO_NO_SUCH_ARM
 */
export function selectRuns(
  { arms }: Scenario,
  source: string,
  { seed, arm: number }: RunSelection = {},
  inputs: SweepInputs = {},
): Run[] {
  const chosen = number === undefined ? arms : arms.filter((arm) => arm.number === number)
  if (chosen.length === 0)
    throw scenarioError({ code: 'SCENARIO_NO_SUCH_ARM', arm: number ?? 0, arms: arms.length })
  return chosen.flatMap((arm) =>
    (seed === undefined ? arm.seeds : [seed]).map((seed) => makeRun(arm, seed, source, inputs)),
  )
}

/** Returns the run of an arm with `seed`, which can be any seed, even one that the scenario does not list. */
export function makeRun(arm: Arm, seed: number, source: string, inputs: SweepInputs = {}): Run {
  const settings = { ...arm.settings, seed }
  return { digest: digestSettings(settings, source, inputs), arm, seed, settings }
}

/** Returns the seeds of all results in a journal, in ascending order. */
export function storedSeeds(journal: ReadonlyMap<string, JournalLine>): number[] {
  const seeds = [...journal.values()].flatMap(({ result }) => result?.seed ?? [])
  return [...new Set(seeds)].sort((a, b) => a - b)
}

/**
 * Returns a digest of all settings except the label, as 16 hexadecimal digits. Stored results are looked up by it.
 *
 * A custom rule or attack is code, which the settings do not show. So if the settings have one, the digest also covers
 * the text of the scenario file, `source`, and the inputs of that code. It covers data, model files and training
 * scripts, and corrections of medoid, too.
 */
export function digestSettings(settings: ArmSettings, source = '', inputs: SweepInputs = {}): string {
  return digestWith(settings, codeTextOf(settings, source), inputsOf(settings, inputs))
}

/** With a script, an edit of the scenario spares code that has files of its own. Other arms must keep their digests. */
function codeTextOf(settings: ArmSettings, source: string): string {
  if (settings.trainer === undefined) return source
  return JSON.stringify(codeOf(settings).map((code) => fileOfCode(code) ?? source))
}

function inputsOf(
  settings: ArmSettings,
  { code, programArguments = [], files, trainers }: SweepInputs,
): string[] {
  return [
    ...(codeOf(settings).length > 0 ? [code?.digest, ...programArguments] : []),
    ...inputPaths(settings).map((path) => files?.get(path)),
    settings.trainer && trainers?.get(settings.trainer),
    correctionOf(settings),
  ].filter((input) => input !== undefined)
}

function digestWith(settings: ArmSettings, source: string, inputs: string[]): string {
  const { label: _, config, ...rest } = settings
  // A script's values may have the keys by which `plain` recognises a rule.
  const described = { ...(plain(rest, source) as object), ...(config && { config }) } as Json
  return createHash('sha256')
    .update(canonicalJson({ journalFormat, settings: described, ...(inputs.length > 0 && { inputs }) }))
    .digest('hex')
    .slice(0, 16)
}

function plain(value: unknown, source: string): Json {
  if (typeof value !== 'object' || value === null) return value as Json
  if (Array.isArray(value)) return value.map((one) => plain(one, source))
  if (isRule(value) || isAttack(value)) return { own: String(value.text), source }
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, plain(one, source)]))
}

/**
 * The results for one scenario that were found in the journal, the log of past runs. The journal may also hold runs of
 * other scenarios and of older versions.
 */
export interface JournalMatch {
  /**
   * All recorded results of the scenario's arms, grouped by arm. Within an arm, the seeds that the scenario lists come
   * first, then any other recorded seeds.
   */
  readonly results: readonly RunResult[]
  /** The recorded runs that are not in `results`, such as runs of other scenarios. */
  readonly unmatched: readonly JournalLine[]
}

/**
 * Finds the results of a scenario in `journal`, the log of past runs.
 *
 * @param source the text of the scenario file. The file can define custom rules and attacks, so a result that used them
 *   matches only if this text is unchanged
 * @param askedSeed a seed that counts besides the scenario's own
 */
export function matchJournal(
  { arms }: Scenario,
  source: string,
  journal: ReadonlyMap<string, JournalLine>,
  inputs: SweepInputs = {},
  askedSeed?: number,
): JournalMatch {
  const others = new Map(journal)
  const results = arms.flatMap((arm) =>
    [...new Set(askedSeed === undefined ? arm.seeds : [...arm.seeds, askedSeed])].flatMap((seed) => {
      const run = makeRun(arm, seed, source, inputs)
      const line = journal.get(run.digest)
      if (line?.result === undefined) return []
      others.delete(line.digest)
      return [relabelResult(run, line.result)]
    }),
  )
  return { results, unmatched: [...others.values()] }
}

/**
 * Returns `result` with the current number and label of its arm. The arm may have been renumbered or relabelled since
 * the run.
 */
export function relabelResult(
  { digest, arm, seed }: Run,
  result: Omit<RunResult, 'digest' | 'arm' | 'label' | 'seed'>,
): RunResult {
  // The keys have a fixed order, so that a new result and a result from the journal give the same bytes.
  const { outcome, sentence, standing, final, curve } = result
  const { steps, unprovenRounds, fallbackRounds, refusedSteps, contraction } = result
  const { work, virtualMs, traceHash, epsilon, attackers, warnings } = result
  const unused = unusedOf(arm, [result])
  return {
    digest,
    arm: arm.number,
    label: arm.label,
    seed,
    outcome,
    sentence,
    standing,
    final,
    curve,
    steps,
    unprovenRounds,
    fallbackRounds,
    refusedSteps,
    contraction,
    work,
    virtualMs,
    traceHash,
    ...(epsilon !== undefined && { epsilon }),
    ...(attackers && { attackers }),
    ...(unused.length > 0 && { unused }),
    ...(warnings && { warnings }),
  }
}
