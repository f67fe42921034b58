/** Draws curves in the unit square as SVG. */
import { colours, escaped, lineHeight, svgDocument, wrapped } from './svg.ts'

export type UnitPoint = readonly [x: number, y: number]

export interface UnitSeries {
  readonly label: string
  readonly line: readonly UnitPoint[]
  /** Points that get a dot. */
  readonly marks: readonly UnitPoint[]
}

export interface UnitPlot {
  readonly title: string
  readonly xTitle: string
  readonly yTitle: string
  readonly series: readonly UnitSeries[]
  /** Where both axes end. @default 1 */
  readonly end?: number
  /** A dashed line for comparison, in shares of the axes. @default the diagonal */
  readonly guide?: readonly UnitPoint[]
  /** Lines below the legend. */
  readonly notes: readonly string[]
}

/** Further series repeat the colours with other dashes. */
const dashes = ['none', '7 3', '2 3', '9 3 2 3']

/** The margins around the square. */
const [left, top, right] = [64, 40, 36]
/** The width of an exported figure, which is also the largest. */
const fullWidth = 500
/** The mean width of a character of a legend or a note, with some to spare. */
const characterWidth = 6.4
const ticks = [0, 0.2, 0.4, 0.6, 0.8, 1]

function squareIn(width: number) {
  const side = width - left - right
  const xOf = (x: number): string => (left + side * x).toFixed(1)
  const yOf = (y: number): string => (top + side * (1 - y)).toFixed(1)
  const pointsOf = (line: readonly UnitPoint[]): string =>
    line.map(([x, y]) => `${xOf(x)},${yOf(y)}`).join(' ')
  return { side, xOf, yOf, pointsOf }
}

const diagonal: readonly UnitPoint[] = [
  [0, 0],
  [1, 1],
]

function axes({ title, xTitle, yTitle, guide = diagonal, end = 1 }: UnitPlot, width: number): string[] {
  const { side, xOf, yOf, pointsOf } = squareIn(width)
  const labelOf = (tick: number) => (tick * end).toFixed(end < 0.5 ? 2 : 1)
  const grid = ticks.flatMap((tick) => [
    `<path d="M${xOf(tick)} ${yOf(0)}V${yOf(1)}M${xOf(0)} ${yOf(tick)}H${xOf(1)}" stroke="#e6e6e6"/>`,
    `<text x="${xOf(tick)}" y="${top + side + 18}" text-anchor="middle">${labelOf(tick)}</text>`,
    `<text x="${left - 8}" y="${yOf(tick - 0.01)}" text-anchor="end">${labelOf(tick)}</text>`,
  ])
  const centred = 'text-anchor="middle" font-size="14"'
  return [
    ...grid,
    ...(guide.length > 0 ? [`<path d="M${pointsOf(guide)}" stroke="#999" stroke-dasharray="4 4"/>`] : []),
    `<rect x="${left}" y="${top}" width="${side}" height="${side}" fill="none" stroke="#333"/>`,
    `<text x="${xOf(0.5)}" y="${top - 16}" ${centred} font-weight="bold">${escaped(title)}</text>`,
    `<text x="${xOf(0.5)}" y="${top + side + 40}" ${centred}>${escaped(xTitle)}</text>`,
    `<text transform="translate(${left - 42} ${yOf(0.5)}) rotate(-90)" ${centred}>${escaped(yTitle)}</text>`,
  ]
}

/** @param room the available width in pixels, at least 320. The text has 12 pixels at any width */
export function drawUnitPlot(plot: UnitPlot, room = fullWidth): string {
  const width = Math.min(room, fullWidth)
  const { side, xOf, yOf, pointsOf } = squareIn(width)
  const lineLength = Math.floor((width - left) / characterWidth)
  const { end = 1 } = plot
  const scaled = (points: readonly UnitPoint[]) => points.map(([x, y]): UnitPoint => [x / end, y / end])
  const elements = axes(plot, width)
  let y = top + side + 66
  const write = (text: string, x: number, colour: string) => {
    for (const line of wrapped(text, lineLength)) {
      elements.push(`<text x="${x}" y="${y}" fill="${colour}">${escaped(line)}</text>`)
      y += lineHeight
    }
  }

  for (const [i, { label, line, marks }] of plot.series.entries()) {
    const colour = colours[i % colours.length]
    const dash = dashes[Math.floor(i / colours.length) % dashes.length]
    const stroke = `fill="none" stroke="${colour}" stroke-width="2" stroke-dasharray="${dash}"`
    elements.push(
      `<polyline points="${pointsOf(scaled(line))}" ${stroke} stroke-linejoin="round"/>`,
      ...scaled(marks).map(([x, y]) => `<circle cx="${xOf(x)}" cy="${yOf(y)}" r="3.5" fill="${colour}"/>`),
      `<path d="M${left - 30} ${y - 4}h24" ${stroke}/>`,
    )
    write(label, left, '#000')
  }
  for (const note of plot.notes) write(note, left, '#555')

  return svgDocument(plot.title, width, y, elements)
}
