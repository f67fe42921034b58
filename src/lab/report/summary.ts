/** Summarises the results of each arm over its seeds, as data and as CSV. */

import type { AttackCounts } from '../../attack/attack-log.ts'
import { joinCsv } from '../../util/csv.ts'
import { metricNames, metricOf } from '../metrics.ts'
import type { CurvePoint, RunOutcome, RunResult } from '../results.ts'
import type { MeasuredContraction, WorkCounts } from '../run-measurements.ts'
import { differingPaths, settingAt } from '../scenarios/labels.ts'
import { describeSites } from '../scenarios/same-sites.ts'
import type { Arm, Scenario } from '../scenarios/scenario.ts'
import { equalArmNotes, idleValueNotes, unfitRateNotes, unusedOf } from './idle-notes.ts'
import { type MeanMinMax, rangeOf } from './mean-min-max.ts'
import { hasUnequalSites, type SitesSummary, summariseSites, type WorstSite } from './sites/site-results.ts'

const phases = ['gradient', 'model'] as const

export interface ArmSummary extends SitesSummary {
  readonly arm: number
  readonly label: string
  /** The value of each setting in which the scenario's arms differ, by its path. Absent if there is none. */
  readonly swept?: Readonly<Record<string, string>>
  /** The rules and attacks of the arm that did not act, such as `agreement.rule`. Absent if all did. */
  readonly unused?: readonly string[]
  readonly runs: number
  /** Number of runs for each outcome. */
  readonly outcomes: Readonly<Partial<Record<RunOutcome, number>>>
  readonly standing: RunResult['standing']
  /** Why a run was refused or ended early, taken from the first such run; null if all runs completed. */
  readonly sentence: string | null
  /** Final accuracy; null unless every run reached the end. */
  readonly accuracy: MeanMinMax | null
  /** Final loss; null unless every run reached the end. */
  readonly loss: MeanMinMax | null
  /** A script's further metrics at the end; each is null unless every run has it. Absent if there is none. */
  readonly metrics?: Readonly<Record<string, MeanMinMax | null>>
  /** The sample standard deviations over the seeds. Absent with one seed. */
  readonly deviation?: Readonly<Record<'accuracy' | 'loss', number | null>>
  /** Largest distance between two honest models. */
  readonly spread: MeanMinMax | null
  /** The success of a backdoor, over all measured members and seeds. Absent if it was not measured in every run. */
  readonly backdoorSuccess?: MeanMinMax
  /** The largest epsilon that an honest member has spent in a run. Absent without `privacy`. */
  readonly epsilon?: number
  /** What the attackers did, summed over them and over the seeds. Absent without attackers. */
  readonly attackCounts?: AttackCounts
  /** Smallest number of steps that a run of the arm completed. */
  readonly steps: number
  readonly unprovenRounds: number
  readonly fallbackRounds: number
  readonly refusedSteps: number
  /**
   * Statistics on how much aggregation reduced the spread among honest members, for gradients and for models. The
   * numbers of agreements are summed over all seeds. Distances and factors are averaged. The value is null if any run
   * lacks this measurement.
   */
  readonly contraction: Readonly<Record<(typeof phases)[number], MeasuredContraction | null>>
  /**
   * The mean cost of a run in gradients, messages and bytes. Runs that ended early count too. Null if medoid refused to
   * start one of the runs, for example because n is too small for f.
   */
  readonly work: WorkCounts | null
  /** Mean virtual time over all runs, including runs that ended early; null if a run was refused. */
  readonly virtualMs: number | null
}

/** Returns one summary for each arm with results, in the order of the scenario. */
export function summarise({ arms }: Scenario, results: readonly RunResult[]): ArmSummary[] {
  const paths = differingPaths(
    arms.map(({ settings }) => settings),
    new Set(['seed', 'label']),
  )
  return arms.flatMap((arm) => {
    const own = results.filter((result) => result.arm === arm.number)
    const swept = Object.fromEntries(paths.map((path) => [path, settingAt(arm.settings, path)]))
    return own.length === 0 ? [] : [{ ...summaryOf(arm, own), ...(paths.length > 0 && { swept }) }]
  })
}

function summaryOf(arm: Arm, results: readonly RunResult[]): ArmSummary {
  const { number, label, settings } = arm
  const unused = unusedOf(arm, results)
  const outcomes: Partial<Record<RunOutcome, number>> = {}
  for (const { outcome } of results) outcomes[outcome] = (outcomes[outcome] ?? 0) + 1
  const over = (figure: 'accuracy' | 'loss' | 'spread') =>
    rangeOf(results.map(({ final }) => final?.[figure] ?? null))
  const sum = (figure: 'unprovenRounds' | 'fallbackRounds' | 'refusedSteps') =>
    results.reduce((total, result) => total + result[figure], 0)
  const backdoorSuccess = rangeOf(results.flatMap(({ final }) => final?.backdoorSuccess ?? [null]))
  const finals = results.map(({ final }) => final)
  const metrics = metricNames(finals).map(
    (name) => [name, rangeOf(finals.map((final) => metricOf(final, name)))] as const,
  )
  const epsilons = results.flatMap(({ epsilon }) => epsilon ?? [])
  const attackCounts = sumOfCounts(results.flatMap(({ attackers = [] }) => attackers))
  return {
    arm: number,
    label,
    ...(unused.length > 0 && { unused }),
    runs: results.length,
    outcomes,
    standing: results[0]?.standing ?? 'impossible',
    sentence: results.find(({ sentence }) => sentence !== null)?.sentence ?? null,
    accuracy: over('accuracy'),
    loss: over('loss'),
    ...(metrics.length > 0 && { metrics: Object.fromEntries(metrics) }),
    ...(results.length > 1 && {
      deviation: { accuracy: deviationOf(results, 'accuracy'), loss: deviationOf(results, 'loss') },
    }),
    spread: over('spread'),
    ...(backdoorSuccess && { backdoorSuccess }),
    ...(epsilons.length > 0 && { epsilon: Math.max(...epsilons) }),
    ...(attackCounts && { attackCounts }),
    steps: Math.min(...results.map(({ steps }) => steps)),
    unprovenRounds: sum('unprovenRounds'),
    fallbackRounds: sum('fallbackRounds'),
    refusedSteps: sum('refusedSteps'),
    contraction: { gradient: contractionOf(results, 'gradient'), model: contractionOf(results, 'model') },
    work: workOf(results),
    virtualMs:
      rangeOf(results.map(({ virtualMs, work }) => (work === null ? null : virtualMs)))?.mean ?? null,
    ...summariseSites(settings, results),
  }
}

function deviationOf(results: readonly RunResult[], figure: 'accuracy' | 'loss'): number | null {
  const values = results.map(({ final }) => final?.[figure] ?? null)
  const range = rangeOf(values)
  if (range === null) return null
  const squares = values.reduce<number>((sum, value) => sum + (Number(value) - range.mean) ** 2, 0)
  return Math.sqrt(squares / (values.length - 1))
}

const optionalCounts = [
  'poisoned',
  'reachedRule',
  'forgedUpdates',
  'forgedModels',
  'selective',
  'split',
] as const

function sumOfCounts(all: readonly AttackCounts[]): AttackCounts | undefined {
  if (all.length === 0) return undefined
  const sum = (figure: Exclude<keyof AttackCounts, 'sawEarlierRounds'>) =>
    all.reduce((total, counts) => total + (counts[figure] ?? 0), 0)
  const present = optionalCounts.filter((figure) => all.some((counts) => counts[figure] !== undefined))
  return {
    updates: sum('updates'),
    forged: sum('forged'),
    withheld: sum('withheld'),
    honestSeen: sum('honestSeen'),
    blind: sum('blind'),
    ...Object.fromEntries(present.map((figure) => [figure, sum(figure)])),
  }
}

/** Returns the notes under a table: where it was measured, what had no effect, and which attacks were blind. */
export function tableNotes({ arms }: Scenario, results: readonly RunResult[]): string[] {
  const ran = new Set(results.map(({ arm }) => arm))
  const shown = arms.filter(({ number }) => ran.has(number))
  const lines = results
    .filter(({ outcome }) => outcome === 'done')
    .flatMap(({ arm, attackers = [] }) =>
      attackers.flatMap(({ warnings }) => warnings.map((text) => `warning: arm ${arm}: ${text}`)),
    )
  return [
    ...describeSites(arms.map(({ settings }) => settings)),
    ...idleValueNotes(arms, shown.length > 0 ? shown : arms),
    ...unfitRateNotes(shown),
    ...equalArmNotes(arms, results),
    ...earlierRoundsNote(results),
    ...new Set(lines),
    ...runWarnings(results),
  ]
}

/** Most warnings about a script or a model recur in every run, so each stands once. */
function runWarnings(results: readonly RunResult[]): string[] {
  const all = results.flatMap(({ arm, warnings = [] }) => warnings.map((text) => ({ arm, text })))
  return Array.from(
    Map.groupBy(all, ({ text }) => text),
    ([text, found]) => {
      const arms = [...new Set(found.map(({ arm }) => arm))]
      return `warning: ${arms.length === 1 ? 'arm' : 'arms'} ${arms.join(', ')}: ${text}`
    },
  )
}

function earlierRoundsNote(results: readonly RunResult[]): string[] {
  const committed = results.filter(({ attackers }) => attackers?.some((one) => one.sawEarlierRounds))
  const arms = [...new Set(committed.map(({ arm }) => arm))].sort((a, b) => a - b)
  if (arms.length === 0) return []
  return [
    `In ${arms.length === 1 ? 'arm' : 'arms'} ${arms.join(', ')}, members commit first, so attackers saw only the updates of earlier rounds. Set agreement.commitReveal=false to show them the current ones.`,
  ]
}

function contractionOf(
  results: readonly RunResult[],
  phase: (typeof phases)[number],
): MeasuredContraction | null {
  const each = results.flatMap(({ contraction }) => contraction[phase] ?? [])
  if (each.length < results.length) return null
  const total = (of: (one: MeasuredContraction) => number) => each.reduce((sum, one) => sum + of(one), 0)
  const agreements = total((one) => one.agreements)
  return {
    agreements,
    unshrunk: total(({ unshrunk }) => unshrunk),
    factor: agreements === 0 ? null : total((one) => one.agreements * (one.factor ?? 0)) / agreements,
    before: total(({ before }) => before) / each.length,
    after: total(({ after }) => after) / each.length,
  }
}

function workOf(results: readonly RunResult[]): WorkCounts | null {
  const mean = (figure: keyof WorkCounts) => rangeOf(results.map(({ work }) => work?.[figure] ?? null))?.mean
  const [gradients, messages, bytes] = [mean('gradients'), mean('messages'), mean('bytes')]
  const [mostMessages, mostBytes] = [mean('mostMessages'), mean('mostBytes')]
  if (gradients === undefined || messages === undefined || bytes === undefined) return null
  return { gradients, messages, bytes, mostMessages: mostMessages ?? 0, mostBytes: mostBytes ?? 0 }
}

const contractionFigures = ['agreements', 'unshrunk', 'factor', 'before', 'after'] as const

/** Returns the summaries as CSV, with one row for each arm. */
export function summaryCsv(summaries: readonly ArmSummary[]): string {
  const ranged = ['accuracy', 'loss', 'spread'] as const
  const hasBackdoor = summaries.some(({ backdoorSuccess }) => backdoorSuccess !== undefined)
  const hasReached = summaries.some((row) => row.attackCounts?.reachedRule !== undefined)
  const hasSplit = summaries.some((row) => row.attackCounts?.split !== undefined)
  const hasPoison = summaries.some(({ attackCounts }) => attackCounts?.poisoned !== undefined)
  const isPrivate = summaries.some(({ epsilon }) => epsilon !== undefined)
  const swept = Object.keys(summaries[0]?.swept ?? {})
  const metrics = metricNames(summaries)
  const bySite = summaries.some(hasUnequalSites) ? (['accuracy', 'loss'] as const) : []
  // Programs may read columns by position, so new ones come last.
  const head = [
    'arm',
    'label',
    'standing',
    'runs',
    'done',
    'diverged',
    'stalled',
    'refused',
    ...ranged.flatMap((figure) => [figure, `${figure}_least`, `${figure}_most`]),
    'steps',
    'unproven_rounds',
    'fallback_rounds',
    'refused_steps',
    ...phases.flatMap((phase) => contractionFigures.map((figure) => `${phase}_${figure}`)),
    'gradients',
    'messages_a_member',
    'bytes_a_member',
    'most_messages',
    'most_bytes',
    'virtual_ms',
    'sentence',
    ...(hasBackdoor ? ['backdoor_success', 'backdoor_success_least', 'backdoor_success_most'] : []),
    ...(isPrivate ? ['epsilon'] : []),
    'accuracy_sd',
    'loss_sd',
    'attacker_updates',
    'forged',
    'honest_seen',
    ...swept,
    ...(hasPoison ? ['poisoned'] : []),
    ...(hasReached ? ['reached_rule'] : []),
    ...metrics.map(metricColumn).flatMap((column) => [column, `${column}_least`, `${column}_most`]),
    ...bySite.flatMap((figure) => [`worst_${figure}`, `worst_${figure}_site`, `worst_${figure}_seed`]),
    ...(hasSplit ? ['split_rounds'] : []),
  ]
  const rows = summaries.map((row) => [
    row.arm,
    row.label,
    row.standing,
    row.runs,
    ...(['done', 'diverged', 'stalled', 'refused'] as const).map((outcome) => row.outcomes[outcome] ?? 0),
    ...ranged.flatMap((figure) => rangeCells(row[figure])),
    row.steps,
    row.unprovenRounds,
    row.fallbackRounds,
    row.refusedSteps,
    ...phases.flatMap((phase) =>
      contractionFigures.map((figure) => row.contraction[phase]?.[figure] ?? null),
    ),
    row.work?.gradients ?? null,
    row.work?.messages ?? null,
    row.work?.bytes ?? null,
    row.work?.mostMessages ?? null,
    row.work?.mostBytes ?? null,
    row.virtualMs,
    row.sentence,
    ...(hasBackdoor ? rangeCells(row.backdoorSuccess) : []),
    ...(isPrivate ? [row.epsilon ?? null] : []),
    row.deviation?.accuracy ?? null,
    row.deviation?.loss ?? null,
    row.attackCounts?.updates ?? null,
    row.attackCounts?.forged ?? null,
    row.attackCounts?.honestSeen ?? null,
    ...swept.map((path) => row.swept?.[path] ?? null),
    ...(hasPoison ? [row.attackCounts?.poisoned ?? null] : []),
    ...(hasReached ? [row.attackCounts?.reachedRule ?? null] : []),
    ...metrics.flatMap((name) => rangeCells(metricOf(row, name))),
    ...bySite.flatMap((figure) => worstSiteCells(row.worstSite?.[figure])),
    ...(hasSplit ? [row.attackCounts?.split ?? null] : []),
  ])
  return joinCsv([head, ...rows])
}

/** With this prefix, a script's name for a metric is neither another column nor a formula. */
export const metricColumn = (name: string): string => `metric_${name}`

function worstSiteCells(worst: WorstSite | null | undefined): (number | null)[] {
  return [worst?.value ?? null, worst?.site ?? null, worst?.seed ?? null]
}

function rangeCells(range: MeanMinMax | null | undefined): (number | null)[] {
  return [range?.mean ?? null, range?.least ?? null, range?.most ?? null]
}

/** Returns the learning curves as CSV, with one row for each measurement. */
export function curvesCsv({ arms }: Scenario, results: readonly RunResult[]): string {
  const head = ['arm', 'label', 'seed', 'step', 'accuracy', 'least_accuracy', 'loss', 'spread']
  const curveOf = (result: RunResult) => wholeCurve(result, arms[result.arm - 1] as Arm)
  const points = results.flatMap(curveOf)
  const hasBackdoor = points.some((point) => 'backdoor' in point)
  if (hasBackdoor) head.push('backdoor_success')
  const metrics = metricNames(points)
  head.push(...metrics.map(metricColumn))
  const rows = results.flatMap((result) =>
    curveOf(result).map(({ step, accuracy, leastAccuracy, loss, spread, backdoor = null, ...further }) => [
      result.arm,
      result.label,
      result.seed,
      step,
      accuracy,
      leastAccuracy,
      loss,
      spread,
      ...(hasBackdoor ? [backdoor] : []),
      ...metrics.map((name) => metricOf(further, name)),
    ]),
  )
  return joinCsv([head, ...rows])
}

/** Ends with the final evaluation. As at the other points, the backdoor's success is that of the first member. */
function wholeCurve({ curve, final }: RunResult, { settings }: Arm): readonly CurvePoint[] {
  if (final === null) return curve

  const backdoor = final.backdoorSuccess?.[0]
  return [...curve, { ...final, step: settings.training.steps, ...(backdoor !== undefined && { backdoor }) }]
}
