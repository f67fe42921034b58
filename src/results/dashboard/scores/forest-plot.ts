/** Draws each site's gain over training alone as a forest plot. */
import { gainModels, type ModelGain, type NamedGain } from '../../scores/site-gain.ts'
import { formatGain } from './gain-text.ts'
import { classLabel, plural } from './score-text.ts'
import { colours, escaped, lineHeight, svgDocument, wrapped } from './svg.ts'

type Model = (typeof gainModels)[number]

const title = "Each site's gain over training alone"
const margin = 12
/** The room for a gain with its interval, to the right of the axis. */
const figuresWidth = 168
/** The mean width of a character, with some to spare. */
const characterWidth = 6.7

/** One figure while it is drawn, from top to bottom. */
class Sheet {
  readonly elements: string[] = []
  readonly width: number
  /** The baseline of the next line. */
  y = 24

  constructor(width: number) {
    this.width = width
  }

  write(text: string, attributes = '', x = margin): void {
    for (const line of wrapped(text, Math.floor((this.width - margin - x) / characterWidth))) {
      this.elements.push(`<text x="${x}" y="${this.y}" ${attributes}>${escaped(line)}</text>`)
      this.y += lineHeight
    }
  }

  /** Draws a model's symbol on the next line. The shapes tell the models apart without colour. */
  mark(model: Model, x: number, [from, to]: readonly [number, number]): void {
    const [y, colour] = [this.y - 4, colours[gainModels.indexOf(model)]]
    const shape = model === 'global' ? 'm-4 -4h8v8h-8z' : 'm0 -6l6 6l-6 6l-6 -6z'
    this.elements.push(
      `<path d="M${from} ${y}H${to}" stroke="${colour}" stroke-width="2"/>`,
      `<path class="${model}" d="M${x} ${y}${shape}" fill="${colour}"/>`,
    )
  }

  /** Shows on the next line that an interval goes on beyond the axis. */
  arrow(model: Model, x: number, direction: 1 | -1): void {
    const colour = colours[gainModels.indexOf(model)]
    this.elements.push(
      `<path class="arrow" d="M${x} ${this.y - 8}l${7 * direction} 4l${-7 * direction} 4z" fill="${colour}"/>`,
    )
  }
}

/**
 * Returns the SVG. Sites that are judged by different metrics get separate axes.
 *
 * @param width in pixels, at least 320. The text has 12 pixels at any width
 * @param absent the sites that have published no gain
 */
export function drawGains(sites: readonly NamedGain[], width = 560, absent: readonly string[] = []): string {
  const sheet = new Sheet(width)
  sheet.write(title, 'font-size="14" font-weight="bold"')
  for (const [metric, ofMetric] of Map.groupBy(sites, (site) => site.metric))
    drawPanel(sheet, metric, ofMetric)

  for (const model of gainModels) {
    const confidence = sites.find((site) => site[model])?.[model]?.confidence
    if (confidence === undefined) continue
    sheet.mark(model, margin + 12, [margin, margin + 24])
    sheet.write(`The ${model} model, with its ${100 * confidence} % interval`, '', margin + 32)
  }
  for (const note of notesOf(sites, absent)) sheet.write(note, 'fill="#555"')
  return svgDocument(title, width, sheet.y, sheet.elements)
}

const gainsOf = (sites: readonly NamedGain[]): ModelGain[] =>
  sites.flatMap((site) => gainModels.flatMap((model) => site[model] ?? []))

function drawPanel(sheet: Sheet, metric: string, sites: readonly NamedGain[]): void {
  const [left, right] = [margin + 16, sheet.width - margin - figuresWidth - 8]
  const { low, high, ticks } = axisOf(shownValues(gainsOf(sites)), Math.floor((right - left) / 50))
  const xOf = (gain: number) => Number((left + ((right - left) * (gain - low)) / (high - low)).toFixed(1))

  sheet.y += 6
  for (const site of sites) {
    sheet.write(headingOf(site))
    for (const model of gainModels) {
      const found = site[model]
      if (found === null) continue
      const [from, to] = found.interval ?? [found.gain, found.gain]
      sheet.elements.push(`<path d="M${xOf(0)} ${sheet.y - 13}v${lineHeight}" stroke="#333"/>`)
      sheet.mark(model, xOf(found.gain), [xOf(Math.max(low, from)), xOf(Math.min(high, to))])
      if (from < low) sheet.arrow(model, left, -1)
      if (to > high) sheet.arrow(model, right, 1)
      sheet.elements.push(
        `<text x="${sheet.width - margin}" y="${sheet.y}" text-anchor="end">${escaped(formatGain(found))}</text>`,
      )
      sheet.y += lineHeight
    }
    sheet.y += 4
  }

  const axis = sheet.y - 10
  sheet.elements.push(
    `<path d="M${left} ${axis}H${right}" stroke="#333"/>`,
    ...ticks.flatMap((tick) => [
      `<path d="M${xOf(tick)} ${axis}v5" stroke="#333"/>`,
      `<text x="${xOf(tick)}" y="${axis + lineHeight}" text-anchor="middle">${tick}</text>`,
    ]),
  )
  sheet.y = axis + 2 * lineHeight
  sheet.write(`Gain in ${classLabel(metric)}. Right of 0, the swarm has helped.`, 'font-weight="bold"')
  sheet.y += 6
}

/** An interval is cut at this many times the usual length. That of a site with two cases of a class would hide all others. */
const maxRelativeReach = 4

function shownValues(gains: readonly ModelGain[]): number[] {
  const reaches = gains
    .flatMap(({ gain, interval }) => (interval ? interval[1] - gain : []))
    .filter((reach) => reach > 0)
  const limit = maxRelativeReach * (reaches.sort((a, b) => a - b)[Math.floor((reaches.length - 1) / 2)] ?? 0)
  return gains.flatMap(({ gain, interval }) => [
    gain,
    ...(interval ? [Math.max(interval[0], gain - limit), Math.min(interval[1], gain + limit)] : []),
  ])
}

function headingOf(site: NamedGain): string {
  const { name, cases, rival } = site
  const [found] = gainsOf([site])
  const rivalName = rival === 'alone' ? 'alone' : 'by a constant answer'
  const facts = [
    ...(cases > 0 ? [plural(cases, 'case')] : []),
    found ? `${found.values[1].toPrecision(3)} ${rivalName}` : 'a model has no finite result',
  ]
  return `${classLabel(name)}: ${facts.join(', ')}`
}

function notesOf(sites: readonly NamedGain[], absent: readonly string[]): string[] {
  const personalised = sites.filter((site) => site.personalised !== null).length
  return [
    ...(absent.length > 0 ? [`Not included: ${absent.map(classLabel).join(', ')}.`] : []),
    ...(personalised > 0 && personalised < sites.length
      ? ['Only a personalised model that is fine-tuned from the global one is shown.']
      : []),
    "The intervals cover the choice of a site's test cases, but not the seed.",
    ...(gainsOf(sites).some(({ interval }) => interval === null)
      ? ['A gain without an interval may be chance.']
      : []),
    ...(sites.some(({ rival }) => rival === 'mostFrequent')
      ? ['A constant answer replaces a worse model that was trained alone.']
      : []),
  ]
}

/** Returns an axis that has 0 and all values, with at most `mostSteps` + 1 round ticks. */
function axisOf(
  values: readonly number[],
  mostSteps: number,
): { low: number; high: number; ticks: number[] } {
  const [least, most] = [Math.min(0, ...values), Math.max(0, ...values)]
  const [low, high] = most - least < 1e-12 ? [-0.01, 0.01] : [least, most]
  const smallest = (high - low) / Math.max(2, mostSteps)
  const power = 10 ** Math.floor(Math.log10(smallest))
  const step = power * ([1, 2, 5].find((factor) => factor * power >= smallest) ?? 10)
  const [first, last] = [Math.ceil(low / step), Math.floor(high / step)]
  const ticks = Array.from({ length: last - first + 1 }, (_, i) =>
    Number(((first + i) * step).toPrecision(6)),
  )
  return { low, high, ticks }
}
