/** Compares the results and the costs of protocols on the same task, data, seeds and attacks. */

import { excludeCrashing } from '../crashes.ts'
import type { RunResult } from '../results.ts'
import { describeNetwork } from '../runs/arm-network.ts'
import { isIdleSetting } from '../scenarios/idle-values.ts'
import {
  differingPaths,
  formatLabelPart,
  formatSetting,
  makeUnique,
  settingAt,
  settingPaths,
} from '../scenarios/labels.ts'
import { planOfArm, type ResolvedArm, resolveArm } from '../scenarios/resolve-arm.ts'
import type { Arm, Scenario } from '../scenarios/scenario.ts'
import { attacksAmong } from './idle-notes.ts'
import type { MeanMinMax } from './mean-min-max.ts'
import { type ArmSummary, summarise } from './summary.ts'

/** The result of a system under one attack. A system is a protocol with its rule and its other settings. */
export type ComparisonCell =
  | {
      readonly kind: 'done'
      /** Mean final accuracy over the seeds; null if the task has no classes. */
      readonly accuracy: number | null
      /** Mean final loss over the seeds. */
      readonly loss: number | null
      /** The mean of a script's first further metric, if it has one. */
      readonly metric?: { readonly name: string; readonly mean: number }
      /** The standard deviation over the seeds of the accuracy, or else of the loss. Absent with one seed. */
      readonly deviation?: number
      /** As in the arm's summary. Absent unless sites have their own test data. */
      readonly sites?: NonNullable<ArmSummary['sites']>
      readonly worstSite?: NonNullable<ArmSummary['worstSite']>
      /** Mean success of the backdoor, if the attack plants one. */
      readonly backdoorSuccess?: number
      /** The attacks of the column that did not act. Absent if all did. */
      readonly unusedAttacks?: readonly string[]
      readonly spread: number | null
      /**
       * The number of steps in which a member refused to update its model. It is averaged over all seeds and over the
       * members whose models are measured.
       */
      readonly refusedSteps: number
    }
  /**
   * A cell in which some runs ended early. `outcome` is the most frequent reason. Pictures show such a cell as accuracy
   * 0, even if other runs completed.
   */
  | {
      readonly kind: 'lost'
      readonly outcome: 'diverged' | 'stalled'
      readonly lost: number
      readonly runs: number
      /** Smallest number of steps that a run of the arm completed. */
      readonly steps: number
    }
  | { readonly kind: 'refused'; readonly sentence: string }

/** Whether a proof covers the system. `refused`: the system did not start. */
export type ComparedStanding = 'proven' | 'outside-proof' | 'refused'

export interface ComparedSystem {
  /**
   * The unique name of this system in the table: the setting `label`, or by default the protocol and rule. If two
   * systems would have the same name, the settings in which they differ are appended.
   */
  readonly system: string
  /** Number of members that train. */
  readonly n: number
  /** Number of all members, including the servers. */
  readonly members: number
  readonly standing: ComparedStanding
  /** Set if a user's rule without any theorem combines the gradients. `proven` then holds for the models' rule alone. */
  readonly hasOwnRule?: true
  /** Why there is no proof for the system; null if `standing` is `proven`. */
  readonly reason: string | null
  /** Number of exchanges in which more vectors were missing than the proof allows, summed over all runs. */
  readonly unprovenRounds: number
  /**
   * Number of exchanges in which trimmed mean replaced the rule because too few vectors arrived, summed over all runs
   * of this system.
   */
  readonly fallbackRounds: number
  /** Number of steps in a complete run. */
  readonly steps: number
  /** One cell for each attack, in the order of `attacks`. A cell is undefined if no arm ran. */
  readonly cells: readonly (ComparisonCell | undefined)[]
  /**
   * The traffic and time of this system, and the attack under which they were measured.
   *
   * They normally come from the runs without an attack. If one of those runs ended early, they come from the first
   * attack whose runs all completed.
   */
  readonly cost: { readonly attack: string; readonly summary: ArmSummary } | undefined
}

/** One comparison table: the results of all systems under all attacks, for one value of f. */
export interface ComparisonPoint {
  readonly f: number
  readonly attacks: readonly string[]
  /**
   * Describes the simulated network links, on which the table's run times depend. Undefined if the rows of the table
   * use different links. Each row's name then includes its network settings.
   */
  readonly links: string | undefined
  readonly systems: readonly ComparedSystem[]
}

/** Returns one comparison of all systems for each value of f, in the order of the scenario. */
export function compareSystems(scenario: Scenario, results: readonly RunResult[]): ComparisonPoint[] {
  const summaries = new Map(summarise(scenario, results).map((summary) => [summary.arm, summary]))
  const ran = scenario.arms.filter(({ number }) => summaries.has(number))
  const points = Map.groupBy(ran, ({ settings }) => settings.f)
  return [...points].map(([f, arms]) => {
    const attacks = [...new Set(arms.map(attackOf))]
    const [links, ...others] = new Set(arms.map(({ settings }) => describeNetwork(settings)))
    return {
      f,
      attacks,
      links: others.length === 0 ? links : undefined,
      systems: groupIntoRows(arms).map((row) => comparedSystem(row, attacks, summaries)),
    }
  })
}

function comparedSystem(
  { system, first, arms }: SystemRow,
  attacks: readonly string[],
  summaries: ReadonlyMap<number, ArmSummary>,
): ComparedSystem {
  const own = arms.flatMap((arm) => {
    const summary = summaries.get(arm.number)
    const measured = excludeCrashing(arm.measured, arm.settings.crashes).length
    return summary === undefined ? [] : [{ attack: attackOf(arm), summary, measured }]
  })
  const { settings, protocol } = first
  const { standing, sentence } = protocol.assess(planOfArm(first))
  const { rule } = settings.agreement
  const hasOwnRule = typeof rule !== 'string' && rule.proofs === undefined && protocol.rules.includes('rule')
  const isRefused = own.some(({ summary }) => summary.outcomes.refused !== undefined)
  const sum = (figure: 'unprovenRounds' | 'fallbackRounds') =>
    own.reduce((total, { summary }) => total + summary[figure], 0)
  return {
    system,
    n: settings.n,
    members: settings.n + protocol.servers.length,
    standing: isRefused || standing === 'impossible' ? 'refused' : standing,
    ...(hasOwnRule && { hasOwnRule }),
    reason: standing === 'proven' ? null : sentence,
    unprovenRounds: sum('unprovenRounds'),
    fallbackRounds: sum('fallbackRounds'),
    steps: settings.training.steps,
    cells: attacks.map((attack) => cellOf(own.find((one) => one.attack === attack))),
    cost: costOf(own, attacks),
  }
}

interface Ran {
  readonly attack: string
  readonly summary: ArmSummary
  /**
   * The number of members whose figures are added up in `summary`. Divide a total by this number to get the average.
   */
  readonly measured: number
}

function costOf(own: readonly Ran[], attacks: readonly string[]): ComparedSystem['cost'] {
  const usual = own.find(({ attack }) => attack === referenceAttack(attacks))
  const isWhole = ({ summary }: Ran) => summary.outcomes.done === summary.runs
  const chosen = usual !== undefined && isWhole(usual) ? usual : (own.find(isWhole) ?? usual ?? own[0])
  if (chosen === undefined || chosen.summary.work === null) return undefined
  return { attack: chosen.attack, summary: chosen.summary }
}

/** Returns the attack under which costs are compared: `none` if `attacks` includes it, otherwise the first attack. */
export function referenceAttack(attacks: readonly string[]): string | undefined {
  return attacks.includes('none') ? 'none' : attacks[0]
}

function cellOf(ran: Ran | undefined): ComparisonCell | undefined {
  if (ran === undefined) return undefined
  const { outcomes, sentence, accuracy, loss, spread, runs, steps, refusedSteps } = ran.summary
  const { refused, diverged = 0, stalled = 0 } = outcomes
  if (refused !== undefined) return { kind: 'refused', sentence: sentence ?? 'refused' }
  const lost = diverged + stalled
  if (lost > 0) {
    const outcome = diverged >= stalled ? 'diverged' : 'stalled'
    return { kind: 'lost', outcome, lost, runs, steps }
  }
  const means = { accuracy: mean(accuracy), loss: mean(loss), spread: mean(spread) }
  const { backdoorSuccess, sites, worstSite } = ran.summary
  const [metric] = Object.entries(ran.summary.metrics ?? {}).flatMap(([name, range]) =>
    range ? { name, mean: range.mean } : [],
  )
  const unusedAttacks = attacksAmong(ran.summary.unused)
  const deviation = ran.summary.deviation?.accuracy ?? ran.summary.deviation?.loss ?? null
  return {
    kind: 'done',
    ...means,
    ...(metric && { metric }),
    ...(deviation !== null && { deviation }),
    ...(unusedAttacks.length > 0 && { unusedAttacks }),
    ...(backdoorSuccess && { backdoorSuccess: backdoorSuccess.mean }),
    refusedSteps: refusedSteps / (runs * ran.measured),
    ...(sites && { sites }),
    ...(worstSite && { worstSite }),
  }
}

function mean(range: MeanMinMax | null): number | null {
  return range?.mean ?? null
}

export interface SystemRow {
  /** The name of this row in the comparison table. No other row has the same name. */
  readonly system: string
  /** The row's first arm. The arms of a row differ only in their attack. */
  readonly first: ResolvedArm
  /** The arms whose results fill this table row: at most one for each attack. */
  readonly arms: readonly (Arm & ResolvedArm)[]
}

/** The settings that never create a new row in a comparison: `attack` selects the column, and `f` the table. */
const axisSettings = new Set(['attack', 'f'])

/** The settings that are never appended to a row's name, even if they differ between rows of the same name. */
const settingsOmittedFromNames = new Set([...axisSettings, 'label'])

/**
 * Groups arms into the rows of a comparison table. Arms that differ only in their attack share a row.
 *
 * @param arms the arms of one table, which all have the same f
 */
export function groupIntoRows(arms: readonly Arm[]): SystemRow[] {
  const resolved = arms.map((arm) => ({ ...arm, ...resolveArm(arm.settings) }))
  const rows = [...Map.groupBy(resolved, rowKey).values()].flatMap(splitIntoRows)
  const names = namesOf(rows.map(({ first }) => first))
  return rows.map((row, i) => ({ ...row, system: names[i] as string }))
}

export function attackOf({ settings }: Arm): string {
  return formatSetting(settings.attack)
}

function rowKey({ seeds, settings }: Arm): string {
  const paths = settingPaths().filter((path) => !axisSettings.has(path) && path !== 'seed')
  return JSON.stringify([seeds, ...paths.map((path) => settingAt(settings, path))])
}

/**
 * Turns arms that differ only in their attack into table rows, normally into a single row. A row can hold only one arm
 * for each attack. So if an attack occurs twice, its second arm goes into a second row.
 */
function splitIntoRows(arms: SystemRow['arms']): Omit<SystemRow, 'system'>[] {
  const byAttack = [...Map.groupBy(arms, attackOf).values()]
  const [longest = []] = byAttack.toSorted((a, b) => b.length - a.length)
  return longest.map((first, i) => ({ first, arms: byAttack.flatMap((own) => own[i] ?? []) }))
}

function namesOf(rows: readonly ResolvedArm[]): string[] {
  const names = rows.map((row) => {
    const title = titleOf(row)
    // A label is the user's own account of a row. Rows without one must name all their differences.
    const alike = rows.map(({ settings }) => settings).filter(({ label }) => label === row.settings.label)
    const inTitle =
      row.settings.label === '' ? ['agreement.protocol', `agreement.${row.protocol.rules[0]}`] : []
    const parts = differingPaths(alike, new Set([...settingsOmittedFromNames, ...inTitle])).filter((path) =>
      isUsed(row, path),
    )
    return [title, ...parts.map((path) => formatLabelPart(row.settings, path))].join(', ')
  })
  return makeUnique(names)
}

function titleOf({ settings, protocol }: ResolvedArm): string {
  if (settings.label !== '') return settings.label
  const { agreement } = settings
  const [rule] = protocol.rules
  if (rule === undefined) return agreement.protocol
  return `${agreement.protocol}, ${formatSetting(agreement[rule])}${isIdleSetting(settings, `agreement.${rule}`) ? ' (unused)' : ''}`
}

/**
 * Whether the setting at `path` has an effect. Only `agreement.rule` and `agreement.modelRule` can give false, because
 * some protocols ignore them.
 */
function isUsed({ protocol }: ResolvedArm, path: string): boolean {
  if (path !== 'agreement.rule' && path !== 'agreement.modelRule') return true
  return protocol.rules.some((rule) => path === `agreement.${rule}`)
}
