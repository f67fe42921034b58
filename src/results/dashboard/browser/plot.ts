/** Draws learning curves with uPlot, on the page and as a picture to save. */
import uPlot from 'uplot'
import type { PlottedPoint } from '../../status/run-content.ts'
import { formatFigure, isShare, labelOf } from './format.ts'

export interface Curve {
  readonly label: string
  /** The points of the curve, sorted by step. Each has a value for the plotted metric. */
  readonly points: readonly Pick<PlottedPoint, 'step' | 'figures'>[]
  /** The name of the CSS variable that holds the curve's colour. */
  readonly colour: string
  /** Lengths of dashes and gaps, in pixels. */
  readonly dash: readonly number[]
  /** The steps at which the metric was NaN or infinite. They are not drawn. */
  readonly notFiniteSteps?: readonly number[] | undefined
  /** The curves for which this one stands, because they lie on top of each other. */
  readonly merged?: readonly Curve[]
}

export interface PlotContent {
  readonly curves: readonly Curve[]
  readonly metric: string
  /** The x-axis extends at least to this step. */
  readonly steps: number
  /** Whether the y-axis spans only the values, so that close curves can be told apart. */
  readonly isZoomed?: boolean | undefined
}

const cssValue = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(name).trim()

export const pixelSizeOf = ({ clientWidth, clientHeight }: HTMLElement) => ({
  width: clientWidth,
  height: clientHeight,
})

const wholeSteps = Array.from({ length: 9 }, (_, power) =>
  [1, 2, 5].map((first) => first * 10 ** power),
).flat()

/** @param onCursor called with the step under the pointer */
export function drawPlot(
  element: HTMLElement,
  { curves, metric, steps, isZoomed }: PlotContent,
  onCursor: (step: number | undefined) => void,
): uPlot {
  const font = `12px ${cssValue('font-family')}`
  const axis = {
    font,
    stroke: cssValue('--muted'),
    ticks: { show: false },
    grid: { stroke: cssValue('--line'), width: 1 },
  }
  const tables = curves.map(({ points }): [number[], number[]] => [
    points.map(({ step }) => step),
    points.map(({ figures }) => figures[metric] ?? 0),
  ])
  return new uPlot(
    {
      ...pixelSizeOf(element),
      padding: [10, 12, 0, 0],
      scales: {
        x: { time: false, range: (_, __, last) => [0, Math.max(1, steps, last)] },
        y: scaleOf(
          metric,
          tables.flatMap(([, values]) => values),
          isZoomed,
        ),
      },
      axes: [
        {
          ...axis,
          grid: { show: false },
          incrs: wholeSteps,
          size: 24,
          label: 'round',
          labelFont: font,
          labelSize: 16,
        },
        {
          ...axis,
          size: isZoomed ? 64 : 52,
          space: 44,
          values: (_, ticks) =>
            ticks.map((tick) => (tick === null ? '' : formatFigure(metric, tick, isZoomed ? 3 : 1))),
        },
      ],
      series: [
        {},
        ...curves.map(({ colour, dash, points }) => ({
          stroke: cssValue(colour),
          width: 2,
          spanGaps: true,
          dash: dash.map((length) => length * devicePixelRatio),
          points: { show: points.length === 1, size: 7, fill: cssValue(colour) },
        })),
      ],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false } },
      hooks: { setCursor: [({ cursor, data }) => onCursor(data[0][cursor.idx ?? -1])] },
    },
    tables.length === 0 ? [[]] : uPlot.join(tables),
    element,
  )
}

/** Returns the scale of the y-axis. It is logarithmic if a diverging curve would otherwise flatten all others. */
function scaleOf(metric: string, values: readonly number[], isZoomed = false): uPlot.Scale {
  if (isShare(metric) && !isZoomed) return { range: [0, 1] }
  const sorted = values.toSorted((a, b) => a - b)
  const [least = 0, most = 0] = [sorted[0], sorted.at(-1)]
  // A member may publish any number, and uPlot cannot divide every range into ticks.
  const clamp = (value: number) => Math.max(-1e12, Math.min(1e12, value))
  if (least > 1e-12 && clamp(most) > 1000 * least)
    return { distr: 3, range: () => uPlot.rangeLog(least, clamp(most), 10, true) }
  if (isZoomed) {
    // Labels have three digits, so a narrower range would repeat them.
    const margin = Math.max(0.05 * (clamp(most) - clamp(least)), 0.02 * Math.abs(clamp(most)), 1e-9)
    return { range: [clamp(least) - margin, clamp(most) + margin] }
  }
  return { range: [clamp(Math.min(0, least)), clamp(Math.max(1e-9, 1.05 * most))] }
}

/** Returns a function that gives the height at which a plot of `curves` draws a value, from 0 to about 1. */
export function heightsIn(curves: readonly Curve[], metric: string): (value: number) => number {
  const values = curves.flatMap(({ points }) => points.map(({ figures }) => figures[metric] ?? 0))
  const { range } = scaleOf(metric, values)
  if (Array.isArray(range)) return (value) => value / (Number(range[1]) - Number(range[0]))
  const [least, most] = [values.reduce((a, b) => Math.min(a, b)), values.reduce((a, b) => Math.max(a, b))]
  return (value) => Math.log(value / least) / Math.log(most / least)
}

/** Returns a PNG of the plot with background, title and legend, as a data URL. */
export function pictureOf(plot: HTMLCanvasElement, { curves, metric }: PlotContent): string {
  const [margin, lineHeight] = [16, 20]
  const [width, height] = [plot.clientWidth, plot.clientHeight]
  const canvas = document.createElement('canvas')
  canvas.width = (width + 2 * margin) * devicePixelRatio
  canvas.height = (height + 2 * margin + (curves.length + 1) * lineHeight) * devicePixelRatio
  const pen = canvas.getContext('2d')
  if (pen === null) return plot.toDataURL()
  pen.fillStyle = cssValue('--surface')
  pen.fillRect(0, 0, canvas.width, canvas.height)
  pen.scale(devicePixelRatio, devicePixelRatio)
  pen.translate(margin, margin)
  Object.assign(pen, {
    fillStyle: cssValue('--text'),
    font: `13px ${cssValue('font-family')}`,
    textBaseline: 'middle',
    lineWidth: 2,
  })
  pen.fillText(labelOf(metric), 0, lineHeight / 4)
  pen.drawImage(plot, 0, lineHeight, width, height)
  for (const [i, { label, colour, dash }] of curves.entries()) {
    const y = height + (i + 1.5) * lineHeight
    pen.strokeStyle = cssValue(colour)
    pen.setLineDash(dash)
    pen.stroke(new Path2D(`M0,${y}h24`))
    pen.fillText(label, 32, y)
  }
  return canvas.toDataURL()
}
