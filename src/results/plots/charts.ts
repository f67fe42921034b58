/**
 * Draws charts as SVG text: lines, heatmaps, bars and dots. Vega-Lite describes the charts, and Vega renders them
 * without a browser. The output is deterministic. Charts adapt to the viewer's light or dark colour scheme.
 */
import type { TopLevelSpec } from 'vega-lite'
import { type Colour, seriesColours, stylesOf } from './series-styles.ts'

declare module 'vega' {
  /** Exported by Vega, but absent from its types. */
  const textMetrics: { width: (item: { readonly fontSize?: number }, text: unknown) => number }
}

/** Text above a chart. */
export interface Heading {
  readonly title: string
  /** The settings behind the data: model, n, f, attack. */
  readonly subtitle?: string
}

export interface Axis {
  readonly title: string
  /** @default 'linear' */
  readonly scale?: 'linear' | 'log'
  /** Both ends of the axis. @default round numbers around the data */
  readonly range?: readonly [number, number]
}

export interface LinesChart extends Heading {
  readonly x: Axis
  readonly y: Axis
  readonly panels: readonly Panel[]
  /** Vertical lines with a text. */
  readonly guides?: readonly { readonly x: number; readonly text: string }[]
}

export interface Panel {
  /** Unique among the panels. */
  readonly title: string
  readonly series: readonly Series[]
}

/**
 * A line with a band. The line is the mean over the seeds. The band reaches from the minimum to the maximum over the
 * seeds.
 */
export interface Series {
  /** Series with the same name have the same colour in all panels. */
  readonly name: string
  readonly x: readonly number[]
  /** One list for each seed, with one value for each x. A value is null where nothing was measured. */
  readonly seeds: readonly (readonly (number | null)[])[]
  /** Texts beside the line for events such as `diverged`. */
  readonly marks?: readonly { readonly x: number; readonly text: string }[]
}

export interface HeatmapChart extends Heading {
  readonly rows: Labels
  readonly columns: Labels
  /** One list for each row, with one cell for each column. A cell is null where nothing was measured. */
  readonly cells: readonly (readonly (HeatmapCell | null)[])[]
}

export interface Labels {
  readonly title: string
  readonly labels: readonly string[]
}

export interface HeatmapCell {
  readonly text: string
  /** The value that decides the colour, from 0 to 1; absent for a cell without colour. */
  readonly value?: number
  /** A second line of text, in a smaller font. */
  readonly note?: string
  /** Why the cell has no value. The subtitle lists all reasons. */
  readonly reason?: string
}

export interface BarsChart extends Heading {
  readonly value: Axis
  /** Names of the bars. Every group has one bar for each name. */
  readonly series: readonly string[]
  readonly groups: readonly Group[]
  /** The value at which bars begin on a log axis, such as 1 for ratios. @default the beginning of the axis */
  readonly start?: number
  /** The width in pixels at which a group's label is cut. @default 320 */
  readonly labelWidth?: number
}

export interface Group {
  readonly label: string
  /** One value for each series; null where nothing was measured. */
  readonly values: readonly (number | null)[]
}

export interface DotsChart extends Heading {
  readonly value: Axis
  /** Names of the dots. Every group has one dot for each name. */
  readonly series: readonly string[]
  readonly groups: readonly DotsGroup[]
}

export interface DotsGroup extends Group {
  /** The value with which the dots are compared, drawn as a vertical bar; null for no bar. */
  readonly reference: number | null
  /** A text beside each dot; empty for none. */
  readonly notes: readonly string[]
}

export interface ForestChart extends Heading {
  /** The title of the axis, which need not begin at zero. */
  readonly value: string
  /** The name of the dots, and that of the diamonds with which they are compared. */
  readonly series: readonly [string, string]
  readonly groups: readonly ForestGroup[]
}

export interface ForestGroup extends Group {
  /** A text at the right end of the line. */
  readonly remark: string
}

const surface: Colour = ['#ffffff', '#12161c']
const ink: Colour = ['#1c2128', '#e6ebf1']
const muted: Colour = ['#57606a', '#9ba6b2']
const grid: Colour = ['#e6e9ed', '#262d36']

const blues = [
  '#ffffd9',
  '#edf8b1',
  '#c7e9b4',
  '#7fcdbb',
  '#41b6c4',
  '#1d91c0',
  '#225ea8',
  '#253494',
  '#081d58',
]
/**
 * The nine background colours of heatmap cells, from the smallest value to the largest. The dark scheme reverses the
 * order of the blues, so in both schemes small values look most like the chart's background.
 */
const cellColours = blues.map((light, i): Colour => [light, blues.at(-1 - i) ?? light])
/**
 * The text colours for heatmap cells: one entry for low values, one for middle values and one for high values. Each
 * entry has a colour for the light scheme and one for the dark scheme.
 */
const cellInks: readonly Colour[] = [
  ['#010101', '#ffffff'],
  ['#000000', '#000000'],
  ['#fefefe', '#000000'],
]

/** Draws line charts in panels side by side. All panels have the same axes. */
export function drawLines({ x, y, panels, guides = [], ...heading }: LinesChart): Promise<string> {
  const names = [...new Set(panels.flatMap(({ series }) => series.map(({ name }) => name)))]
  const points = panels.flatMap(({ title, series }) =>
    series.flatMap((one) => pointsOf(one).map((point) => ({ panel: title, ...point }))),
  )
  const vertical = quantitative(
    y,
    points.flatMap(({ low, high }) => [low, high]),
  )
  // A log axis cannot show 0. Such values are replaced by a value below the axis, so the line leaves the chart there.
  const floor = y.scale === 'log' ? (vertical.scale.domain?.[0] ?? 0) / 1000 : Number.NEGATIVE_INFINITY
  const ceiling = y.range?.[1] ?? Number.POSITIVE_INFINITY
  const drawn = (value: number | null) => (value === null ? null : Math.min(Math.max(value, floor), ceiling))
  const values = points.map((point) => {
    const { low, mean, high } = point
    return { ...point, low: drawn(low), mean: drawn(mean), high: drawn(high) }
  })
  const columns = panels.length === 4 ? 2 : Math.min(panels.length, 3)
  const seeds = Math.max(...panels.flatMap(({ series }) => series.map((one) => one.seeds.length)))
  const band = seeds > 1 ? `Line: mean over ${seeds} seeds. Band: minimum to maximum.` : ''
  const isCut = points.some(({ high }) => high !== null && high > ceiling)
  const cut = isCut ? `Values above ${ceiling} are drawn at the top edge.` : ''
  return render(withSentence(withSentence(heading, band), cut), {
    data: { values },
    facet: { field: 'panel', type: 'nominal', title: null, sort: panels.map(({ title }) => title) },
    columns,
    spec: {
      width: [640, 400, 320][columns - 1] ?? 320,
      height: panels.length === 1 ? 300 : 210,
      encoding: {
        x: {
          field: 'x',
          type: 'quantitative',
          title: x.title,
          scale: { zero: false, nice: false },
          axis: { grid: false, tickCount: 6, format: ',~r' },
          ...(x.scale === 'log' &&
            quantitative(
              x,
              [...points, ...guides].map((point) => point.x),
            )),
        },
      },
      layer: [
        {
          mark: { type: 'area', opacity: 0.15, clip: true },
          encoding: {
            y: { field: 'low', ...vertical },
            y2: { field: 'high' },
            fill: colourOf(names, 'stroke'),
          },
        },
        {
          mark: { type: 'line', clip: true, strokeCap: 'round' },
          encoding: {
            y: { field: 'mean', ...vertical },
            stroke: colourOf(names, 'stroke'),
            strokeDash: dashOf(names),
          },
        },
        {
          mark: { type: 'text', dy: -8 },
          transform: [{ filter: "datum.mark !== ''" }],
          encoding: {
            y: { field: 'mean', ...vertical },
            text: { field: 'mark' },
            fill: colourOf(names, 'stroke'),
          },
        },
        ...(guides.length === 0 ? [] : guideMarks).map((layer) => ({ ...layer, data: { values: guides } })),
      ],
    },
  })
}

const guideMarks = [
  { mark: { type: 'rule', color: muted[0], strokeDash: [2, 3] } },
  {
    mark: { type: 'text', color: muted[0], align: 'left', dx: 4, dy: 14 },
    encoding: { y: { value: 0 }, text: { field: 'text' } },
  },
]

/**
 * Returns the mean, minimum and maximum over the seeds at each x, for drawing a line with a band. They are null where
 * any seed lacks a value, so that every plotted point covers all seeds.
 */
export function pointsOf({ name, x, seeds, marks = [] }: Series) {
  const points = x.map((place, i) => {
    const values = seeds.flatMap((seed) => seed[i] ?? [])
    const isWhole = values.length === seeds.length
    return {
      series: name,
      x: place,
      low: isWhole ? Math.min(...values) : null,
      mean: isWhole ? values.reduce((sum, value) => sum + value, 0) / values.length : null,
      high: isWhole ? Math.max(...values) : null,
    }
  })
  const marked = marks.map((mark) => ({
    text: mark.text,
    point: points.findLast((point) => point.x <= mark.x && point.mean !== null),
  }))
  return points.map((point) => ({
    ...point,
    mark: marked.find((mark) => mark.point === point)?.text ?? '',
  }))
}

/** Draws a heatmap: a table whose cells are coloured by their values and labelled with their texts. */
export function drawHeatmap({ rows, columns, cells, ...heading }: HeatmapChart): Promise<string> {
  const values = cells.flatMap((row, i) =>
    row.map((cell, j) => {
      const { text, value, note = '' } = cell ?? { text: '\u2013' }
      const step = value === undefined ? -1 : Math.min(Math.floor(value * blues.length), blues.length - 1)
      return {
        row: rows.labels[i],
        column: columns.labels[j],
        text,
        note,
        fill: cellColours[step]?.[0] ?? surface[0],
        ink: step < 0 ? muted[0] : cellInks[step < 4 ? 0 : step < 6 ? 1 : 2]?.[0],
      }
    }),
  )
  const reasons = [...new Set(cells.flat().flatMap((cell) => cell?.reason ?? []))]
  const refusal = reasons.length === 0 ? '' : `Refused: ${reasons.join('; ')}.`
  const texts = [...columns.labels, ...values.flatMap(({ text, note }) => [text, note])]
  const labels = { type: 'nominal', sort: null, axis: { domain: false, ticks: false } } as const
  const inked = { field: 'ink', type: 'nominal', scale: null } as const
  return render(withSentence(heading, refusal), {
    data: { values },
    width: { step: Math.max(56, 7 * longest(texts) + 12) },
    height: { step: 36 },
    encoding: {
      x: {
        field: 'column',
        title: columns.title,
        ...labels,
        axis: { ...labels.axis, orient: 'top', labelAngle: 0 },
      },
      y: { field: 'row', title: rows.title, ...labels },
    },
    layer: [
      {
        mark: { type: 'rect', stroke: surface[0], strokeWidth: 2, cornerRadius: 4 },
        encoding: { fill: { field: 'fill', type: 'nominal', scale: null } },
      },
      {
        mark: { type: 'text', dy: { expr: "datum.note === '' ? 0 : -6" } },
        encoding: { text: { field: 'text' }, color: inked },
      },
      { mark: { type: 'text', dy: 8, fontSize: 10 }, encoding: { text: { field: 'note' }, color: inked } },
    ],
  })
}

/**
 * Returns `linear`, or `log` if the shortest bar would be invisible on a linear axis. A linear axis is preferred,
 * because it keeps bars proportional to their values.
 */
export function scaleFor(values: readonly number[]): 'linear' | 'log' {
  const least = Math.min(...values)
  return least > 0 && Math.max(...values) > 100 * least ? 'log' : 'linear'
}

/** Draws horizontal bars with their values at the ends. */
export function drawBars({
  value,
  series,
  groups,
  start,
  labelWidth,
  ...heading
}: BarsChart): Promise<string> {
  const values = valuesOf(series, groups)
  const horizontal = quantitative(value, [start ?? null, ...values.map((one) => one.value)])
  const from = value.scale === 'log' ? (start ?? horizontal.scale.domain?.[0]) : 0
  return render(heading, {
    data: { values },
    width: 480,
    height: { step: 16, for: 'offset' },
    encoding: groupEncoding(horizontal, labelWidth),
    layer: [
      {
        mark: 'bar',
        encoding: { x2: { datum: from }, fill: colourOf(series, 'square') },
      },
      {
        mark: { type: 'text', align: 'left', dx: 5, color: ink[0], aria: false },
        encoding: { text: { field: 'value', type: 'quantitative', format: ',.3~r' } },
      },
    ],
  })
}

/**
 * Draws a dot chart in which each group has one row per series. A line joins each dot to a tick at the group's
 * reference value.
 */
export function drawDots({ value, series, groups, ...heading }: DotsChart): Promise<string> {
  const values = valuesOf(series, groups)
  const horizontal = quantitative(value, [
    ...values.map((one) => one.value),
    ...groups.map(({ reference }) => reference),
  ])
  return render(heading, {
    data: { values },
    width: 480,
    height: { step: 9, for: 'offset' },
    encoding: groupEncoding(horizontal),
    layer: [
      {
        mark: { type: 'tick', thickness: 3, color: muted[0], size: 9, aria: false },
        encoding: { x: { field: 'reference', type: 'quantitative' } },
      },
      {
        mark: { type: 'rule', aria: false },
        encoding: { x2: { field: 'reference' }, stroke: colourOf(series, 'square') },
      },
      { mark: { type: 'circle', size: 45, opacity: 1 }, encoding: { fill: colourOf(series, 'square') } },
      {
        mark: { type: 'text', align: 'left', dx: 7, color: ink[0], aria: false },
        transform: [{ filter: "datum.note !== ''" }],
        encoding: { text: { field: 'note' } },
      },
    ],
  })
}

/** Draws a line for each group, as in a forest plot. A group without values keeps its label and its remark. */
export function drawForest({ value, series, groups, ...heading }: ForestChart): Promise<string> {
  const width = 640
  const { y } = groupEncoding({})
  const bySeries = (range: readonly unknown[]) => ({
    field: 'series',
    type: 'nominal',
    title: null,
    scale: { domain: series, range },
  })
  return render(heading, {
    width,
    height: { step: 24 },
    encoding: {
      y: {
        ...y,
        scale: { domain: groups.map(({ label }) => label) },
        axis: { ...y.axis, grid: true, labelLimit: 0 },
      },
    },
    layer: [
      {
        data: { values: valuesOf(series, groups).reverse() },
        mark: { type: 'point', filled: true, size: 90, opacity: 1 },
        encoding: {
          x: { field: 'value', type: 'quantitative', title: value, scale: { zero: false, padding: 20 } },
          color: bySeries([seriesColours[1]?.[0], muted[0]]),
          shape: bySeries(['circle', 'diamond']),
        },
      },
      {
        data: { values: groups.map(({ label, remark }) => ({ group: label, remark })) },
        mark: { type: 'text', align: 'left', x: width + 12, fontSize: 12, color: ink[0] },
        encoding: { text: { field: 'remark' } },
      },
    ],
  })
}

function valuesOf(series: readonly string[], groups: readonly (Group & Partial<DotsGroup>)[]) {
  return groups.flatMap(({ label, values, reference, notes }) =>
    values.map((value, i) => ({ group: label, series: series[i], value, reference, note: notes?.[i] ?? '' })),
  )
}

function groupEncoding(horizontal: object, labelLimit = 320) {
  return {
    y: {
      field: 'group',
      type: 'nominal',
      sort: null,
      title: null,
      scale: { paddingInner: 0.25 },
      axis: { domain: false, ticks: false, labelColor: ink[0], labelFontSize: 12, labelLimit },
    },
    yOffset: { field: 'series', type: 'nominal', sort: null },
    x: { field: 'value', ...horizontal },
  }
}

function colourOf(names: readonly string[], symbolType: 'stroke' | 'square') {
  const range = stylesOf(names).map(({ colour }) => colour)
  const columns = Math.max(1, Math.floor(640 / (7 * longest(names) + 40)))
  const legend = names.length < 2 ? null : { symbolType, columns }
  return { field: 'series', type: 'nominal', title: null, scale: { domain: names, range }, legend }
}

function dashOf(names: readonly string[]) {
  const range = stylesOf(names).map(({ dash }) => dash)
  return { field: 'series', type: 'nominal', title: null, scale: { domain: names, range } }
}

/** An axis with larger values is labelled with powers of ten, such as 1e+20. */
const maxPlainLabel = 1e7

/** Returns the Vega-Lite description of a numeric axis for `values`. */
function quantitative({ title, scale = 'linear', range }: Axis, values: readonly (number | null)[]) {
  const type = 'quantitative'
  if (scale === 'linear') {
    if (range !== undefined) return { type, title, scale: { domain: range } }
    const isHuge = values.some((value) => value !== null && value > maxPlainLabel)
    return { type, title, scale: { zero: true }, ...(isHuge && { axis: { format: '~e' } }) }
  }
  const positive = values.flatMap((value) => (value !== null && value > 0 ? [value] : []))
  const [low, high] = range ?? [0.9 * Math.min(...positive), 1.1 * Math.max(...positive)]
  return { type, title, scale: { type: scale, domain: [low, high] }, axis: logAxis(low, high) }
}

/**
 * Returns the ticks of a log axis and their number format. The ticks are at 1, 2 and 5 times each power of ten. A wide
 * range has ticks only at some powers of ten.
 */
function logAxis(low: number, high: number) {
  const [first, last] = [Math.floor(Math.log10(low)), Math.ceil(Math.log10(high))]
  const isWide = last - first > 4
  const every = isWide ? Math.ceil((last - first) / 6) : 1
  const powers = Array.from({ length: last - first + 1 }, (_, i) => first + i).filter(
    (power) => power % every === 0,
  )
  const values = powers.flatMap((power) =>
    (isWide ? [1] : [1, 2, 5]).map((digit) => Number(`${digit}e${power}`)),
  )
  return { values, format: low < 1e-4 || high > maxPlainLabel ? '.0e' : ',~r' }
}

function longest(texts: readonly string[]): number {
  return Math.max(...texts.map(({ length }) => length))
}

function withSentence({ title, subtitle = '' }: Heading, sentence: string): Heading {
  return { title, subtitle: `${subtitle} ${sentence}`.trim() }
}

export async function render({ title, subtitle = '' }: Heading, chart: object): Promise<string> {
  // Vega is loaded here, so that commands without charts do not wait for it.
  const [{ compile }, { parse, textMetrics, View }] = await Promise.all([import('vega-lite'), import('vega')])
  // Estimates the width of a text, so that charts do not depend on the fonts of a machine.
  textMetrics.width = ({ fontSize = 11 }, text) => 0.6 * fontSize * String(text).length
  const heading = { text: title, subtitle: wrapped(subtitle, 100), anchor: 'start', frame: 'bounds' }
  const { spec } = compile({ ...chart, title: heading, config } as unknown as TopLevelSpec)
  const view = new View(parse(spec), { renderer: 'none' })
  const svg = await view.toSVG()
  view.finalize()
  return `${withStableBytes(svg).replace('class="marks"', 'class="medoid-chart"').replace('>', `>${style}`)}\n`
}

/**
 * Normalises an SVG, so that the same chart always has the same bytes:
 * - Vega numbers clip paths across all charts that a process draws. They are renumbered from 0.
 * - The last bits of coordinates can differ between versions of Node.js. Coordinates are rounded.
 */
function withStableBytes(svg: string): string {
  const clips = [...new Set(svg.match(/(?<=#|id=")clip\d+/g))]
  return svg
    .replace(/(?<=#|id=")clip\d+/g, (id) => `clip${clips.indexOf(id)}`)
    .replace(/(?<=[A-Za-z,("-])\d+\.\d{3,}/g, (number) => `${Number(Number(number).toFixed(2))}`)
}

const config = {
  background: surface[0],
  padding: 20,
  font: 'sans-serif',
  title: {
    color: ink[0],
    subtitleColor: muted[0],
    fontSize: 16,
    subtitleFontSize: 12,
    subtitlePadding: 6,
    offset: 14,
  },
  view: { stroke: null },
  axis: {
    gridColor: grid[0],
    domainColor: muted[0],
    tickColor: muted[0],
    labelColor: muted[0],
    titleColor: muted[0],
    titleFontWeight: 'normal',
  },
  legend: { orient: 'top', symbolOpacity: 1, labelColor: ink[0], labelFontSize: 12, labelLimit: 0 },
  header: { labelColor: ink[0], labelAnchor: 'start', labelFontSize: 13, labelFontWeight: 'bold' },
  text: { fontSize: 12 },
}

/** CSS rules that replace the colours of the SVG if the reader prefers a dark scheme. */
const darkRules = [surface, ink, muted, grid, ...seriesColours, ...cellColours, ...cellInks]
  .flatMap(([light, dark]) =>
    ['fill', 'stroke'].map((paint) => `.medoid-chart [${paint}="${light}"]{${paint}:${dark}}`),
  )
  .join('')
const fonts = 'system-ui,-apple-system,"Segoe UI",Roboto,"Helvetica Neue","Noto Sans",Arial,sans-serif'
const style = `<style>.medoid-chart{max-width:100%;height:auto}.medoid-chart text{font-family:${fonts}}@media(prefers-color-scheme:dark){${darkRules}}</style>`

/** Splits `text` into lines of at most `length` characters. A longer word has a line of its own. */
function wrapped(text: string, length: number): string[] {
  const lines = ['']
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`.trim()
    if (longer.length <= length) lines[lines.length - 1] = longer
    else lines.push(word)
  }
  return lines
}
