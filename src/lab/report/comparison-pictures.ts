/** The pictures of a comparison: accuracy and error under each attack, bytes sent, and virtual time. */

import { drawBars, drawDots, drawHeatmap, type HeatmapCell, scaleFor } from '../../results/plots/charts.ts'
import type { Scenario } from '../scenarios/scenario.ts'
import type { ComparedSystem, ComparisonCell, ComparisonPoint } from './comparison.ts'
import { describeSharedSettings } from './pictures.ts'
import { hasUnequalSites, worstSiteLabel } from './sites/site-results.ts'

const megabyte = 1e6

export interface ComparisonPicture {
  /**
   * A name made of the measured quantity and the bound `f` on attackers: `accuracy-f1`, `error-f1`, `traffic-f1`,
   * `time-f1`.
   */
  readonly name: string
  readonly svg: string
}

/** Draws all pictures for which there are data. The same results give the same bytes. */
export async function drawComparison(
  scenario: Scenario,
  points: readonly ComparisonPoint[],
): Promise<ComparisonPicture[]> {
  const pictures = points.flatMap((point) =>
    Object.entries({
      accuracy: drawAccuracy(scenario, point),
      error: drawError(scenario, point),
      traffic: drawTraffic(scenario, point),
      time: drawTime(scenario, point),
    }).map(async ([name, svg]) => ({ name: `${name}-f${point.f}`, svg: await svg })),
  )
  return (await Promise.all(pictures)).flatMap(({ name, svg }) => (svg === undefined ? [] : [{ name, svg }]))
}

/** Whether `fileName` is that of a picture of `drawComparison`. */
export const isComparisonPicture = (fileName: string): boolean =>
  /^(?:accuracy|error|traffic|time)-f\d+\.svg$/.test(fileName)

/** Draws accuracies as a heatmap. Returns undefined if there is nothing to draw. */
function drawAccuracy(
  scenario: Scenario,
  { f, attacks, systems }: ComparisonPoint,
): Promise<string> | undefined {
  const cells = systems.map((system) => system.cells.map(accuracyCell))
  if (!cells.flat().some((cell) => cell?.value !== undefined)) return undefined
  const hasSites = cells.flat().some((cell) => cell?.note !== undefined)
  return drawHeatmap({
    title: `${scenario.name}: accuracy, f = ${f}`,
    subtitle: `${subtitleOf(scenario, systems)}${hasSites ? ' Below each mean: the worst site.' : ''}`,
    rows: { title: 'system', labels: systems.map(starred) },
    columns: { title: 'attack', labels: attacks },
    cells,
  })
}

/** Returns the name of a system, with a star if no proof covers the system. */
function starred({ system, standing }: Pick<ComparedSystem, 'system' | 'standing'>): string {
  return standing === 'outside-proof' ? `${system} *` : system
}

function subtitleOf(scenario: Scenario, systems: readonly ComparedSystem[]): string {
  const hasStar = systems.some(({ standing }) => standing === 'outside-proof')
  return `${describeSharedSettings(scenario)}${hasStar ? ' * outside the proof.' : ''}`
}

function accuracyCell(cell: ComparisonCell | undefined): HeatmapCell | null {
  if (cell === undefined || (cell.kind === 'done' && cell.accuracy === null)) return null
  if (cell.kind === 'refused') return { text: 'refused', reason: cell.sentence }
  if (cell.kind === 'lost') return { value: 0, text: cell.outcome }
  const accuracy = cell.accuracy ?? 0
  const worst = hasUnequalSites(cell) ? cell.worstSite?.accuracy : undefined
  return { value: accuracy, text: accuracy.toFixed(3), ...(worst && { note: worstSiteLabel(worst) }) }
}

/** Draws test errors on a log axis, which shows both the small cost of a robust rule and the damage of an attack. */
function drawError(
  scenario: Scenario,
  { f, attacks, systems }: ComparisonPoint,
): Promise<string> | undefined {
  const calm = attacks.indexOf('none')
  const others = attacks.flatMap((attack, column) => (column === calm ? [] : [{ attack, column }]))
  if (calm < 0 || others.length === 0) return undefined
  const groups = systems.map(({ cells, ...system }) => ({
    label: starred(system),
    reference: errorOf(cells[calm]),
    values: others.map(({ column }) => errorOf(cells[column])),
    notes: others.map(({ column }) => {
      const cell = cells[column]
      return cell?.kind === 'lost' ? cell.outcome : ''
    }),
  }))
  if (groups.flatMap(({ reference, values }) => [reference, ...values]).every((error) => error === null))
    return undefined
  return drawDots({
    title: `${scenario.name}: test error, f = ${f}`,
    subtitle: `${subtitleOf(scenario, systems)} The bar in each row: nobody attacks.`,
    value: { title: 'error rate', scale: 'log' },
    series: others.map(({ attack }) => attack),
    groups,
  })
}

/**
 * Returns the test error (1 - accuracy) of one protocol under one attack. Special cases:
 * - 1 if a run ended early
 * - null if no accuracy was measured
 * - null if the error is 0, which a log axis cannot show
 */
function errorOf(cell: ComparisonCell | undefined): number | null {
  if (cell?.kind === 'lost') return 1
  if (cell?.kind !== 'done' || cell.accuracy === null || cell.accuracy >= 1) return null
  return 1 - cell.accuracy
}

function drawTraffic(scenario: Scenario, { f, systems }: ComparisonPoint): Promise<string> | undefined {
  const groups = systems.flatMap(({ system, cost }) => {
    const { work, steps } = cost?.summary ?? { work: null, steps: 0 }
    if (work === null || work.bytes === 0) return []
    const taken = Math.max(1, steps)
    return [{ label: system, values: [work.bytes / taken / megabyte, work.mostBytes / taken / megabyte] }]
  })
  if (groups.length === 0) return undefined
  return drawBars({
    title: `${scenario.name}: bytes sent per round, f = ${f}`,
    subtitle: describeSharedSettings(scenario),
    value: { title: 'MB per round', scale: scaleFor(groups.flatMap(({ values }) => values)) },
    series: ['an honest member, on average', 'the one that sends most'],
    groups,
  })
}

function drawTime(scenario: Scenario, { f, systems, links }: ComparisonPoint): Promise<string> | undefined {
  const groups = systems.flatMap(({ system, cost }) => {
    const { virtualMs, steps } = cost?.summary ?? { virtualMs: null, steps: 0 }
    return virtualMs === null || virtualMs === 0
      ? []
      : [{ label: system, values: [virtualMs / Math.max(1, steps)] }]
  })
  if (groups.length === 0) return undefined
  const network = links === undefined ? '' : ` Under ${links}.`
  return drawBars({
    title: `${scenario.name}: virtual time per round, f = ${f}`,
    subtitle: `${describeSharedSettings(scenario)}${network}`,
    value: { title: 'ms per round', scale: scaleFor(groups.flatMap(({ values }) => values)) },
    series: ['ms'],
    groups,
  })
}
