/** Merges, averages and formats measurements such as loss and accuracy, for the page and its server. */

import type { FiguresByName, PlottedPoint, ReportedFigures } from '../status/run-content.ts'
import type { TestResult } from '../status/status.ts'
import { joinCsv, metricTitles, spreadsheetText } from './csv.ts'

export type StepEvaluation = TestResult & { readonly step: number; readonly common?: TestResult | undefined }

/** Leaves out values that are absent or not finite. */
export function finiteFigures(values: Readonly<Record<string, number | null | undefined>>): FiguresByName {
  const entries = Object.entries(values)
  return Object.fromEntries(entries.filter((entry): entry is [string, number] => Number.isFinite(entry[1])))
}

/** Ends the name of a figure that a script has reported for its training data. */
export const inTraining = ' in training'

/**
 * Returns the loss, the accuracy and the task's metrics as one record. Leaves out `count`, which is only the number of
 * predictions.
 */
export function figuresOf({
  accuracy,
  loss,
  metrics,
  common,
  fromScript,
  neverEvaluates,
}: StepEvaluation): FiguresByName {
  const figures = finiteFigures({
    ...metrics,
    accuracy,
    loss,
    count: undefined,
    commonAccuracy: common?.accuracy,
    commonLoss: common?.loss,
  })
  if (fromScript !== 'training') return figures
  // Programs read them under both names. The plain ones can mix with no test here.
  return { ...(neverEvaluates && figures), ...markedAsTraining(figures) }
}

/** Adds what medoid has computed from a script's scores. No other site has these, so no table of all sites shows them. */
export function withComputedFigures(measurement: StepEvaluation): FiguresByName {
  return { ...figuresOf(measurement), ...measurement.computed }
}

function markedAsTraining<T>(figures: Readonly<Record<string, T>> = {}): Record<string, T> {
  return Object.fromEntries(Object.entries(figures).map(([name, value]) => [name + inTraining, value]))
}

function without(figures: FiguresByName, names: readonly string[] = []): FiguresByName {
  return Object.fromEntries(Object.entries(figures).filter(([name]) => !names.includes(name)))
}

export function pointOf(curve: string, measurement: StepEvaluation): PlottedPoint {
  const { step, samples, notFinite, fromScript } = measurement
  const isTest = fromScript !== 'training'
  return {
    curve,
    step,
    timeMs: Date.now(),
    figures: withComputedFigures(measurement),
    ...(notFinite && { notFinite: notFinite.map((name) => (isTest ? name : name + inTraining)) }),
    ...(isTest && { samples }),
  }
}

/** Leaves out the plain names under which `figuresOf` repeats the figures of a script that never evaluates. */
export function withoutAliases(figures: FiguresByName): FiguresByName {
  const aliases = Object.keys(figures).filter((name) => name + inTraining in figures)
  return without(figures, aliases)
}

/** Returns the figures of a point that the dashboard and the trackers show: those of tests and of training, each once. */
export function shownFigures({ figures, notFinite = [], samples, training }: PlottedPoint): ReportedFigures {
  const hasTest = samples !== undefined
  return {
    ...Object.fromEntries(notFinite.map((name) => [name, null])),
    ...without(hasTest ? figures : withoutAliases(figures), ['bytesOut']),
    ...markedAsTraining(training),
  }
}

export const figureNames = (all: readonly FiguresByName[]): string[] => [...new Set(all.flatMap(Object.keys))]

export const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length

/** Averages each measured quantity, such as the loss, over the entries that contain it. */
export function meanFigures(all: readonly FiguresByName[]): FiguresByName {
  return Object.fromEntries(
    figureNames(all).map((name) => [name, mean(all.flatMap((one) => one[name] ?? []))]),
  )
}

/**
 * Merges chart points that have the same curve and step. If several of them measure the same quantity, such as the
 * loss, the last value wins.
 */
export function mergePoints(points: readonly PlottedPoint[]): PlottedPoint[] {
  const merged = new Map<string, PlottedPoint>()
  for (const point of points) {
    const key = `${point.step} ${point.curve}`
    const first = merged.get(key) ?? point
    const figures = { ...without(first.figures, point.notFinite), ...point.figures }
    merged.set(key, { ...first, ...point, timeMs: first.timeMs, figures })
  }
  return [...merged.values()]
}

/**
 * Formats chart points as CSV, with one row per point and a column for each measured quantity, such as the loss.
 *
 * @param members the members' names by curve. If there are any, they fill a last column
 */
export function formatCsv(
  points: readonly PlottedPoint[],
  members: ReadonlyMap<string, string> = new Map(),
): string {
  const whole = points.map((point) => ({
    ...point,
    figures: finiteFigures({ ...point.figures, ...markedAsTraining(point.training) }),
  }))
  // The metrics of `send` come last, so that they move no other metric's column.
  const sortedNames = (all: readonly PlottedPoint[]) => figureNames(all.map(({ figures }) => figures)).sort()
  const names = [...new Set([...sortedNames(points), ...sortedNames(whole)])]
  const rows = whole.map(({ curve, step, timeMs, figures }) => [
    ...[spreadsheetText(curve), `${step}`, new Date(timeMs).toISOString()],
    ...names.map((name) => `${figures[name] ?? ''}`),
    ...(members.size > 0 ? [members.get(curve) ?? ''] : []),
  ])
  const [first, last] = [['curve', 'step', 'time'], members.size > 0 ? ['member'] : []]
  const header = [...first, ...metricTitles(names, [...first, 'member']), ...last]
  return joinCsv([header, ...rows])
}
