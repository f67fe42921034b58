/** Shows the learning curves of a run, one for each peer or arm. A second run can be overlaid for comparison. */
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { PlottedPoint, RunContent } from '../../status/run-content.ts'
import { groupCoinciding } from '../coinciding-curves.ts'
import { finiteFigures, formatCsv, inTraining, meanFigures, shownFigures } from '../figures.ts'
import { listNames, shownLabel } from '../member-view.ts'
import { rangeOfSites } from '../site-curves.ts'
import { formatFigure, labelOf, metricsOf } from './format.ts'
import { Card, Disclosure } from './parts.tsx'
import { type Curve, drawPlot, heightsIn, type PlotContent, pictureOf, pixelSizeOf } from './plot.ts'

/** The number of curve colours in page.css. Further curves reuse the colours, and are drawn dotted. */
const colours = 8

/** The number of curves that are shown by default. The user can switch on the others. */
const maxShown = 2 * colours

export interface CurvesProps {
  readonly points: readonly PlottedPoint[]
  /** The members' names, by curve. */
  readonly names: ReadonlyMap<string, string>
  readonly compared?: RunContent | undefined
  /** The name of the compared run. */
  readonly comparedName?: string
  readonly steps?: number
  /** Whether the y-axis fits the trained models. The untrained one of round 0 is then not drawn. */
  readonly isZoomed?: boolean
  /** The metric that is shown first. */
  readonly lead?: string | undefined
  /** The label of this peer's curve. If it is given, a summary stands for the curves of many members. */
  readonly own?: string
  readonly width?: 'wide'
  readonly title?: string
  /** Why there may be no curve. */
  readonly emptyNote?: string
  /** Further controls beside the title. */
  readonly children?: ComponentChildren
}

export function Curves(props: CurvesProps) {
  const { names, compared, comparedName = '', steps = 0, lead, width, children } = props
  const { title = 'Is the model getting better?', isZoomed, own } = props
  const [chosen, setChosen] = useState('')
  const [switched, setSwitched] = useState<ReadonlyMap<string, boolean>>(new Map())
  const [cursor, setCursor] = useState<number>()
  const points = useMemo(() => props.points.map(asDrawn), [props.points])
  const metrics = useMemo(
    () =>
      metricsOf(
        points.map(({ figures }) => figures),
        lead,
      ),
    [points, lead],
  )
  const metric = metrics.includes(chosen) ? chosen : (metrics[0] ?? 'accuracy')
  const { listed, folded, content } = useMemo(() => {
    const drawn = isZoomed ? points.filter(({ step }) => step > 0) : points
    const named = drawn.map((point) => ({
      ...point,
      curve: names.get(point.curve) ?? shownLabel(point.curve),
    }))
    const all = curvesOf(named, metric)
    const isSummary = own !== undefined && all.length > maxShown
    const folded = isSummary ? all.filter(({ label }) => label !== own) : []
    const ownCurves = all.flatMap((curve) =>
      curve.label === own ? { ...curve, colour: '--curve-1', dash: [] } : [],
    )
    const separate = isSummary ? [...summaryCurves(named, metric, all.length), ...ownCurves] : all
    // Members share one model, so their curves often coincide. The arms of a sweep keep their own entries.
    const tested = own === undefined ? separate : mergeCoinciding(separate, metric)
    const ownTested = tested
      .flatMap((curve) => (curve.merged ?? [curve]).map((one) => ({ ...one, colour: curve.colour })))
      .filter(({ label }) => label === own)
    const groups = [
      tested,
      trainingCurves(named, metric, ownTested),
      compared ? comparedCurves(compared, comparedName, metric) : [],
    ]
    const curves = [
      ...groups.flatMap((group) => group.filter(({ label }, i) => switched.get(label) ?? i < maxShown)),
      ...folded.filter(({ label }) => switched.get(label)),
    ]
    return { listed: groups.flat(), folded, content: { curves, metric, steps, isZoomed } }
  }, [points, names, compared, comparedName, metric, steps, isZoomed, own, switched])
  const frame = usePlot(content, setCursor)
  const savePicture = () => {
    const canvas = frame.current?.querySelector('canvas')
    if (canvas) download(`medoid-${metric}.png`, pictureOf(canvas, content))
  }
  const saveTable = () =>
    download('medoid-run.csv', URL.createObjectURL(new Blob([formatCsv(props.points, names)])))
  const buttons = (
    <>
      <select
        aria-label="Metric"
        value={metric}
        onChange={({ currentTarget }) => setChosen(currentTarget.value)}
      >
        {metrics.map((name) => (
          <option key={name} value={name}>
            {labelOf(name)}
          </option>
        ))}
      </select>
      <button type="button" aria-label="Save as PNG" onClick={savePicture}>
        PNG
      </button>
      <button type="button" aria-label="Save as CSV" onClick={saveTable}>
        CSV
      </button>
    </>
  )
  const controls = (
    <div class="buttons">
      {children}
      {metrics.length > 0 && buttons}
    </div>
  )
  const legendOf = (all: readonly Curve[]) => (
    <ul class="legend">
      {all.map((curve) => {
        const { label, colour, dash } = curve
        const isShown = content.curves.includes(curve)
        return (
          <li key={label}>
            <button
              type="button"
              aria-pressed={isShown}
              title={curve.merged?.map((one) => one.label).join(', ')}
              onClick={() => setSwitched(new Map(switched).set(label, !isShown))}
            >
              <svg class="mark" viewBox="0 0 14 14" aria-hidden="true">
                <path
                  d="M0,7h14"
                  stroke={`var(${colour})`}
                  stroke-width="3"
                  stroke-dasharray={dash.join(' ')}
                />
              </svg>
              {label} <span class="muted">{latestText(curve, metric, cursor)}</span>
            </button>
          </li>
        )
      })}
    </ul>
  )
  return (
    <Card title={title} width={width} aside={controls}>
      <div
        class="plot"
        ref={frame}
        role="img"
        aria-label={`${labelOf(metric)} by round. The legend has the last values.`}
      />
      {legendOf(listed)}
      {folded.length > 0 && (
        <Disclosure title={`The curves of ${folded.length} other sites`}>{legendOf(folded)}</Disclosure>
      )}
      {metrics.every((name) => name === 'spread') && (
        <p class="note">
          {props.emptyNote ??
            'The model has not been measured yet. The setting evaluation.everySteps says how often it is.'}
        </p>
      )}
    </Card>
  )
}

/**
 * Returns a ref for the element that holds the plot. Redraws the plot when the content, the size or the colour scheme
 * changes.
 */
function usePlot(content: PlotContent, onCursor: (step: number | undefined) => void) {
  const frame = useRef<HTMLDivElement>(null)
  useEffect(() => {
    const element = frame.current
    if (element === null) return
    let plot = drawPlot(element, content, onCursor)
    const scheme = matchMedia('(prefers-color-scheme: dark)')
    scheme.onchange = () => {
      plot.destroy()
      plot = drawPlot(element, content, onCursor)
    }
    const resized = new ResizeObserver(() => plot.setSize(pixelSizeOf(element)))
    resized.observe(element)
    return () => {
      scheme.onchange = null
      resized.disconnect()
      plot.destroy()
    }
  }, [content, onCursor])
  return frame
}

/** Replaces curves that would hide each other by one, which has the points and the names of all. */
function mergeCoinciding(curves: readonly Curve[], metric: string): Curve[] {
  return groupCoinciding(curves, metric, heightsIn(curves, metric)).map((merged) => {
    if (merged.length === 1) return merged[0]
    const byStep = new Map(merged.toReversed().flatMap(({ points }) => points.map((one) => [one.step, one])))
    const points = [...byStep.values()].sort((a, b) => a.step - b.step)
    return { ...merged[0], label: listNames(merged.map(({ label }) => label)), points, merged }
  })
}

/** Formats a curve's last value up to `lastStep`, or the range of these values if it stands for several curves. */
function latestText(curve: Curve, metric: string, lastStep: number | undefined): string {
  const step = curve.points.findLast((point) => point.step <= (lastStep ?? point.step))?.step
  const current = (curve.merged ?? []).filter(({ points }) => points.some((point) => point.step === step))
  const values = [curve, ...current].flatMap((one) => latestValue(one, metric, lastStep) ?? [])
  if (values.length === 0) return formatFigure(metric, undefined)
  const ends = [Math.min(...values), Math.max(...values)].map((value) => formatFigure(metric, value))
  return [...new Set(ends)].join(' to ')
}

/** Returns a curve's last value up to `lastStep`. It is NaN if the metric has not been finite since. */
function latestValue(
  { points, notFiniteSteps = [] }: Curve,
  metric: string,
  lastStep = Number.POSITIVE_INFINITY,
) {
  const point = points.findLast(({ step }) => step <= lastStep)
  const isOutdated = notFiniteSteps.some((step) => step <= lastStep && step > (point?.step ?? -1))
  return isOutdated ? Number.NaN : point?.figures[metric]
}

function asDrawn(point: PlottedPoint): PlottedPoint {
  const shown = shownFigures(point)
  return {
    ...point,
    figures: finiteFigures(shown),
    notFinite: Object.keys(shown).filter((name) => shown[name] === null),
  }
}

/** Returns a dotted curve of the same metric in training for each of the `tested` curves that has one. */
function trainingCurves(points: readonly PlottedPoint[], metric: string, tested: readonly Curve[]): Curve[] {
  return curvesOf(points, metric + inTraining).flatMap(({ label, points: trained, notFiniteSteps }) => {
    const points = trained.map(({ step, figures }) => ({
      step,
      figures: finiteFigures({ [metric]: figures[metric + inTraining] }),
    }))
    const colour = tested.find((curve) => curve.label === label)?.colour
    return colour === undefined
      ? []
      : { label: label + inTraining, points, notFiniteSteps, colour, dash: [2, 3] }
  })
}

function curvesOf(points: readonly PlottedPoint[], metric: string): Curve[] {
  return [...Map.groupBy(points, ({ curve }) => curve)]
    .sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
    .map(([label, own], i) => ({
      label,
      points: own.filter(({ figures }) => metric in figures).sort((a, b) => a.step - b.step),
      notFiniteSteps: own.flatMap(({ step, notFinite }) => (notFinite?.includes(metric) ? step : [])),
      colour: `--curve-${i % colours}`,
      dash: i < colours ? [] : [2, 2],
    }))
    .filter(({ points }) => points.length > 0)
}

function summaryCurves(points: readonly PlottedPoint[], metric: string, sites: number): Curve[] {
  const { lowest, median, highest } = rangeOfSites(points, metric)
  return [
    { label: `median of ${sites} sites`, points: median, colour: '--curve-0', dash: [] },
    { label: 'highest site', points: highest, colour: '--curve-6', dash: [2, 2] },
    { label: 'lowest site', points: lowest, colour: '--curve-6', dash: [2, 2] },
  ]
}

/**
 * Returns the dashed curves of a run that is shown for comparison. A sweep has one curve for each arm. A swarm has a
 * single curve: the mean over the peers that ran on this machine.
 */
function comparedCurves({ state, points }: RunContent, name: string, metric: string): Curve[] {
  const dash = [5, 4]
  if (state.kind === 'sweep')
    return curvesOf(points, metric).map((curve) => ({ ...curve, label: `${name}: ${curve.label}`, dash }))
  const own = points.filter(({ curve }) => state.peers.some((peer) => peer.name === curve))
  const means = [...Map.groupBy(own, ({ step }) => step)].map(([step, all]) => ({
    curve: name,
    step,
    timeMs: 0,
    figures: meanFigures(all.map((point) => asDrawn(point).figures)),
  }))
  return curvesOf(means, metric).map((curve) => ({ ...curve, colour: '--text', dash }))
}

function download(name: string, href: string): void {
  Object.assign(document.createElement('a'), { download: name, href }).click()
}
