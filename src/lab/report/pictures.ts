/** The pictures of a sweep: learning curves, distances between honest models, and the worst attack on each rule. */

import {
  type Axis,
  drawHeatmap,
  drawLines,
  type HeatmapCell,
  type Panel,
  type Series,
} from '../../results/plots/charts.ts'
import { maxSeries } from '../../results/plots/series-styles.ts'
import { metricNames, metricOf } from '../metrics.ts'
import type { RunResult } from '../results.ts'
import { formatLabelPart, formatSetting } from '../scenarios/labels.ts'
import type { Arm, Scenario } from '../scenarios/scenario.ts'
import { type ArmSettings, defaultEverySteps } from '../scenarios/scenario-schema.ts'
import { withUnused } from './idle-notes.ts'
import { worstSiteLabel } from './sites/site-results.ts'
import { worstCases } from './worst-case.ts'

export const pictureNames = ['accuracy', 'loss', 'spread', 'worst'] as const

export interface Picture {
  readonly name: (typeof pictureNames)[number] | `metric-${string}`
  readonly svg: string
}

/** Draws all pictures for which there are data. The same results give the same bytes. */
export async function drawSweep(scenario: Scenario, results: readonly RunResult[]): Promise<Picture[]> {
  const pictures = await Promise.all([
    drawMetric(scenario, results, 'accuracy', 'accuracy of honest members'),
    drawMetric(scenario, results, 'loss', 'loss of honest members'),
    drawMetric(scenario, results, 'spread', 'largest distance between honest models'),
    drawWorstCases(scenario, results),
    ...metricNames(results.flatMap(({ curve, final }) => [...curve, final])).map((name) =>
      drawMetric(scenario, results, { name }, `${name} of honest members`),
    ),
  ])
  return pictures.filter((picture) => picture !== undefined)
}

/**
 * Returns advice if the default interval between evaluations leaves every curve with fewer than five points. The default
 * cannot follow the number of rounds, because stored results are looked up by their settings.
 */
export function sparseCurveNotes({ arms }: Scenario): string[] {
  if (arms.some(({ settings }) => settings.evaluation.everySteps !== defaultEverySteps)) return []
  const rounds = Math.max(...arms.map(({ settings }) => settings.training.steps))
  if (rounds > 4 * defaultEverySteps) return []
  return [
    `The curves have a point only every ${defaultEverySteps} rounds. For more, add "evaluation: { everySteps: ${Math.ceil(rounds / 20)} }" to the scenario.`,
  ]
}

/** An object names a script's own metric. */
type Metric = 'accuracy' | 'loss' | 'spread' | { readonly name: string }

const asFileName = (name: string) => name.replaceAll(/[^\p{L}\p{N}_.-]/gu, '_')

/** Draws a metric over the steps, with one panel for each attack. Omits panels with more than `maxSeries` curves. */
async function drawMetric(
  scenario: Scenario,
  results: readonly RunResult[],
  metric: Metric,
  title: string,
): Promise<Picture | undefined> {
  const byAttack = Map.groupBy(scenario.arms, ({ settings }) => formatSetting(settings.attack))
  const panels = [...byAttack].map(([attack, arms]): Panel => {
    const isOnly = byAttack.size === 1
    const series = arms.flatMap((arm) => {
      const name = isOnly ? arm.label : withoutPart(arm.label, formatLabelPart(arm.settings, 'attack'))
      return seriesOf(arm, withUnused(name, arm, results), results, metric) ?? []
    })
    return { title: isOnly ? '' : attack === 'none' ? 'nobody attacks' : attack, series }
  })
  const drawn = panels.filter(({ series }) => series.length > 0 && series.length <= maxSeries)
  if (drawn.length === 0) return undefined
  const svg = await drawLines({
    title: `${scenario.name}: ${title}`,
    subtitle: describeSharedSettings(scenario),
    x: { title: 'round' },
    y: axisOf(metric, drawn),
    panels: drawn,
  })
  return { name: typeof metric === 'string' ? metric : `metric-${asFileName(metric.name)}`, svg }
}

/**
 * Removes the attack's name (`part`) from an arm's label: `median, alie` becomes `median`. So a rule has the same label
 * and colour in the charts of all attacks.
 */
function withoutPart(label: string, part: string): string {
  const name = label.replace(`, ${part}`, '').replace(`${part}, `, '')
  return name === part ? 'all arms' : name
}

/**
 * Returns the vertical axis for a metric. The axis is logarithmic for losses, and for distances that differ by more
 * than a factor of 100.
 */
function axisOf(metric: Metric, panels: readonly Panel[]): Axis {
  if (typeof metric !== 'string') return { title: metric.name }
  if (metric === 'loss') return lossAxis(panels)
  const values = panels.flatMap(({ series }) => series.flatMap(({ seeds }) => seeds.flat()))
  if (metric === 'accuracy')
    return { title: 'accuracy', range: tenthsAround(values.filter((value) => value !== null)) }
  const positive = values.filter((value) => value !== null && value > 0).map(Number)
  const isWide = positive.length > 0 && Math.max(...positive) > 100 * Math.min(...positive)
  return { title: 'distance', scale: isWide ? 'log' : 'linear' }
}

/** If a loss explodes, the axis ends at about ten times the usual first loss, so that the other curves do not lie flat. */
function lossAxis(panels: readonly Panel[]): Axis {
  const axis = { title: 'loss', scale: 'log' } as const
  const curves = panels
    .flatMap(({ series }) => series.flatMap(({ seeds }) => seeds))
    .map((losses) => losses.filter((loss): loss is number => loss !== null && loss > 0))
  const firsts = curves.flatMap((losses) => losses.slice(0, 1)).sort((a, b) => a - b)
  const usual = firsts[Math.floor((firsts.length - 1) / 2)]
  const losses = curves.flat()
  if (usual === undefined || losses.every((loss) => loss <= 1000 * usual)) return axis
  const least = losses.reduce((a, b) => Math.min(a, b))
  return { ...axis, range: [0.9 * least, Number((10 * usual).toPrecision(1))] }
}

/** Returns the narrowest range of whole tenths, within 0 to 1, that holds all `shares`. */
function tenthsAround(shares: readonly number[]): [number, number] {
  const low = shares.reduce((least, share) => Math.min(least, Math.floor(10 * share)), 9)
  const high = shares.reduce((most, share) => Math.max(most, Math.ceil(10 * share)), low + 1)
  return [low / 10, high / 10]
}

/**
 * Draws a heatmap of rules against numbers of attackers. Each cell shows the lowest accuracy that any attack caused, as
 * in the library ByzFL.
 */
async function drawWorstCases(
  scenario: Scenario,
  results: readonly RunResult[],
): Promise<Picture | undefined> {
  const table = worstCases(scenario, results)
  if (table === undefined) return undefined
  const hasSites = table.cells.flat().some((cell) => cell?.kind === 'measured' && cell.worstSite)
  const svg = await drawHeatmap({
    title: `${scenario.name}: worst accuracy over the attacks`,
    subtitle: `${describeSharedSettings(scenario)} Below each accuracy: the attack.${hasSites ? ' In brackets: the worst site under any attack.' : ''}`,
    rows: { title: 'rule', labels: table.rows },
    columns: { title: 'attackers', labels: table.columns },
    cells: table.cells.map((row) =>
      row.map((cell): HeatmapCell | null => {
        if (cell === undefined) return null
        if (cell.kind === 'refused') return { text: 'refused', reason: cell.sentence }
        const site = cell.worstSite ? ` (${worstSiteLabel(cell.worstSite)})` : ''
        return { value: cell.accuracy, text: cell.accuracy.toFixed(3) + site, note: cell.attack }
      }),
    ),
  })
  return { name: 'worst', svg }
}

/**
 * Returns one arm's curves of `metric` over the steps, one for each seed. Undefined if nothing was measured. A curve
 * ends with the final evaluation, which uses all test samples.
 */
function seriesOf(arm: Arm, name: string, results: readonly RunResult[], metric: Metric): Series | undefined {
  const own = results.filter((result) => result.arm === arm.number && result.outcome !== 'refused')
  const last = arm.settings.training.steps
  const ends = own.some(({ final }) => final !== null) ? [last] : []
  const measured = own.flatMap(({ curve }) => curve.map(({ step }) => step))
  const x = [...new Set([...measured, ...ends])].sort((a, b) => a - b)
  const seeds = own.map((result) => x.map((step) => valueAt(result, step, last, metric)))
  if (seeds.flat().every((value) => value === null)) return undefined
  return { name, x, seeds, marks: own.flatMap(markOf) }
}

function valueAt({ curve, final }: RunResult, step: number, last: number, metric: Metric): number | null {
  const point = step === last && final !== null ? final : curve.find((one) => one.step === step)
  return typeof metric === 'string' ? (point?.[metric] ?? null) : metricOf(point, metric.name)
}

/**
 * Returns a chart label that says why a run ended early, placed at the end of the run's curve. Empty if the run
 * finished.
 */
function markOf({ outcome, curve }: RunResult): { x: number; text: string }[] {
  const point = curve.at(-1)
  return outcome === 'done' || point === undefined ? [] : [{ x: point.step, text: outcome }]
}

/** Returns the settings that all arms share, as a subtitle. */
export function describeSharedSettings({ about, arms }: Scenario): string {
  const facts: ((settings: ArmSettings) => string)[] = [
    ({ task, model, trainer }) =>
      trainer ??
      (task.data === 'quadratic'
        ? 'quadratic loss'
        : `${task.datasets ? 'a data set for each member' : task.data}, ${model}`),
    ({ n }) => `n = ${n}`,
    ({ f }) => `f = ${f}`,
    ({ attack }) => (attack === 'none' ? 'nobody attacks' : `attack ${formatSetting(attack)}`),
    splitOf,
    ({ task, training, trainer }) => (task.data === 'quadratic' || trainer ? '' : `batch ${training.batch}`),
    ({ training, trainer }) => (trainer ? '' : `momentum ${training.momentum}`),
  ]
  const shared = facts.flatMap((fact) => {
    const [first, ...others] = new Set(arms.map(({ settings }) => fact(settings)))
    return others.length === 0 && first !== undefined && first !== '' ? [first] : []
  })
  return [about, `${shared.join(', ')}.`].filter((part) => part !== '').join(' ')
}

function splitOf({ task, trainer }: ArmSettings): string {
  if (task.data === 'quadratic' || task.datasets || trainer) return ''
  return task.split === 'dirichlet' ? `Dirichlet ${task.alpha}` : task.split
}
