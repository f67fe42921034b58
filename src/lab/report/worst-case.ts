/** The worst accuracy over the attacks of a sweep, for each rule and number of attackers. */

import type { RunResult } from '../results.ts'
import { differingPaths, formatLabelPart, formatSetting, nameOfMethod } from '../scenarios/labels.ts'
import { attackerCount } from '../scenarios/resolve-arm.ts'
import type { Arm, Scenario } from '../scenarios/scenario.ts'
import { withUnused } from './idle-notes.ts'
import { accuracyMetric } from './sites/compare-sites.ts'
import { findWorstSite, siteResultsOf, sitesDiffer, type WorstSite } from './sites/site-results.ts'

export type WorstCell =
  /**
   * The accuracy under the worst attack. The accuracy under an attack is the mean over its seeds, where a run that
   * diverged or stalled counts as 0.
   */
  | {
      readonly kind: 'measured'
      readonly accuracy: number
      readonly attack: string
      /** The lowest accuracy of a site under any of the attacks. Absent unless the sites' results differ. */
      readonly worstSite?: WorstSite
    }
  /** All runs for this cell were refused before they started. `sentence` tells why. */
  | { readonly kind: 'refused'; readonly sentence: string }

export interface WorstTable {
  /** The heading of each table row: the name of a rule, unless the scenario gives the arm its own label. */
  readonly rows: readonly string[]
  /** The column headings. Each heading is a number of attackers, such as "2". */
  readonly columns: readonly string[]
  /** One cell for each row and column; undefined if the scenario has no such arm. */
  readonly cells: readonly (readonly (WorstCell | undefined)[])[]
}

/**
 * Returns the worst accuracy for each rule and number of attackers. Undefined if no run has an accuracy, or if there
 * are fewer than two attacks.
 */
export function worstCases({ arms }: Scenario, results: readonly RunResult[]): WorstTable | undefined {
  const attacking = arms.filter(({ settings }) => settings.attack !== 'none')
  const attacks = new Set(attacking.map(attackOf))
  const isScored = results.some(({ final }) => final?.accuracy !== null && final?.accuracy !== undefined)
  if (attacks.size < 2 || !isScored) return undefined
  const rowOf = rowNamer(attacking)
  const rows = [...new Set(attacking.map(rowOf))]
  const columns = [...new Set(attacking.map(({ settings }) => attackerCount(settings)))].sort((a, b) => a - b)
  return {
    rows,
    columns: columns.map(String),
    cells: rows.map((row) =>
      columns.map((f) =>
        worstOf(
          attacking.filter((arm) => rowOf(arm) === row && attackerCount(arm.settings) === f),
          results,
        ),
      ),
    ),
  }
}

function worstOf(arms: readonly Arm[], results: readonly RunResult[]): WorstCell | undefined {
  const measured = arms.flatMap((arm) => {
    const own = results.filter((result) => result.arm === arm.number && result.outcome !== 'refused')
    if (own.length === 0) return []
    const sum = own.reduce((total, { final }) => total + (final?.accuracy ?? 0), 0)
    return [
      { kind: 'measured' as const, accuracy: sum / own.length, attack: withUnused(attackOf(arm), arm, own) },
    ]
  })
  const [worst] = measured.sort((a, b) => a.accuracy - b.accuracy)
  if (worst !== undefined) return { ...worst, ...worstSiteIn(arms, results) }
  const refused = results.find(
    (result) => result.outcome === 'refused' && arms.some((arm) => arm.number === result.arm),
  )
  return refused === undefined ? undefined : { kind: 'refused', sentence: refused.sentence ?? 'refused' }
}

function worstSiteIn(arms: readonly Arm[], results: readonly RunResult[]): { worstSite?: WorstSite } {
  const runs = arms
    .flatMap(({ number, settings }) =>
      results.filter(({ arm }) => arm === number).map((one) => siteResultsOf(settings, one)),
    )
    .filter((sites) => sites.length > 0)
  const worstSite = sitesDiffer(runs) ? findWorstSite(runs, accuracyMetric) : null
  return worstSite === null ? {} : { worstSite }
}

function attackOf({ settings }: Arm): string {
  return formatSetting(settings.attack)
}

/** A cell must be the worst over attacks alone. So a row's name has every other setting that differs within a column. */
function rowNamer(arms: readonly Arm[]): (arm: Arm) => string {
  const pathsOf = new Map<string, string[]>()
  for (const [label, alike] of Map.groupBy(
    arms.map(({ settings }) => settings),
    ({ label }) => label,
  )) {
    const hidden = new Set([
      'attack',
      'seed',
      'outsideProof',
      'byzantine',
      ...(label === '' ? ['agreement.rule'] : []),
    ])
    const columns = [...Map.groupBy(alike, attackerCount).values()]
    pathsOf.set(label, [...new Set(columns.flatMap((column) => differingPaths(column, hidden)))])
  }
  return ({ settings }) => {
    const parts = pathsOf.get(settings.label)?.map((path) => formatLabelPart(settings, path)) ?? []
    return [settings.label || nameOfMethod(settings), ...parts].join(', ')
  }
}
