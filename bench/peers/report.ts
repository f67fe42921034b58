/** Turns results into Markdown tables and a plot. */
import { availableParallelism } from 'node:os'
import { parse, View } from 'vega'
import { compile } from 'vega-lite'
import { medianOf, type Result } from './results.ts'

export const short = (value: number): number => Number(value.toPrecision(3))

/** @param medoid the result of this checkout with the same sites, parameters and link */
type Column = (result: Result, medoid: Result | undefined) => string | number

function withRatio(figureOf: (result: Result) => number): Column {
  return (result, medoid) => {
    const figure = figureOf(result)
    if (medoid === undefined || medoid === result) return short(figure)
    return `${short(figure)} (${(figureOf(medoid) / figure).toFixed(2)})`
  }
}

function rangeOf({ samples }: Result, key: 'seconds' | 'cpuSeconds', factor = 1): string {
  const figures = samples.map((sample) => factor * sample[key])
  return `${short(Math.min(...figures))} to ${short(Math.max(...figures))}`
}

/** The busier resource, if it is busy for half of the round. Otherwise the sites wait for round trips or timers. */
function bottleneckOf(result: Result): string {
  const coreSeconds = medianOf(result, 'cpuSeconds') / availableParallelism()
  const linkSeconds = medianOf(result, 'linkSeconds')
  if (Math.max(linkSeconds, coreSeconds) < medianOf(result, 'seconds') / 2) return 'waiting'
  return linkSeconds > coreSeconds ? 'link' : 'CPU'
}

const sizeOf = ({ sites, parameters }: Result) => `${sites} x ${parameters / 1e6} M`
const linkOf = ({ line }: Result) => (line ? `${line.mbit} Mbit/s, ${line.roundTripMs} ms` : 'loopback')
const frameworkOf = ({ name }: Result) => (name === 'medoid' ? '**medoid**' : name)
const megabytes = withRatio((result) => medianOf(result, 'bytes') / 1e6)

const errorColumns: Record<string, Column> = {
  'error of a round': ({ errors }) => errors.ofRound.toFixed(3),
  'accumulated error': ({ errors }) => `${errors.accumulated.toFixed(3)} in ${errors.rounds} rounds`,
}

const linkColumns: Record<string, Column> = {
  'sites x parameters': sizeOf,
  link: linkOf,
  framework: frameworkOf,
  'seconds per round': withRatio((result) => medianOf(result, 'seconds')),
  range: (result) => rangeOf(result, 'seconds'),
  ...errorColumns,
  'MB on the busiest link': megabytes,
  bottleneck: bottleneckOf,
}

const loopbackColumns: Record<string, Column> = {
  'sites x parameters': sizeOf,
  framework: frameworkOf,
  'CPU ms per site': withRatio((result) => (1e3 * medianOf(result, 'cpuSeconds')) / result.sites),
  range: (result) => rangeOf(result, 'cpuSeconds', 1e3 / result.sites),
  ...errorColumns,
  'peak MB per site': withRatio(({ peakBytes = 0, sites }) => peakBytes / sites / 1e6),
  'MB sent per site': megabytes,
}

function formatTable(columns: Record<string, Column>, results: readonly Result[]): string {
  if (results.length === 0) return ''
  const sorted = results.toSorted((a, b) => a.sites - b.sites)
  const groups = Map.groupBy(sorted, (result) => `${sizeOf(result)} ${linkOf(result)}`)
  const rows = [...groups.values()].flatMap((group) => {
    const medoid = group.find(({ name }) => name === 'medoid')
    return group.map((result) => Object.values(columns).map((cell) => cell(result, medoid)))
  })
  const head = Object.keys(columns)
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('')
}

/** Returns the table of the links and the table of loopback. */
export function formatTables(results: readonly Result[]): string {
  const { links = [], loopback = [] } = Object.groupBy(results, ({ line }) => (line ? 'links' : 'loopback'))
  return [formatTable(linkColumns, links), formatTable(loopbackColumns, loopback)].join('\n')
}

/** Plots a round's time by the number of sites as SVG, for the first link and model size that has several numbers. */
export async function plotRoundTimes(results: readonly Result[]): Promise<string | undefined> {
  const groups = Map.groupBy(
    results.filter(({ line }) => line),
    (result) => `${result.parameters / 1e6} million parameters; links of ${linkOf(result)}`,
  )
  for (const [setting, group] of groups) {
    const counts = [...new Set(group.map(({ sites }) => sites))]
    if (counts.length < 2) continue
    const series = { field: 'name', sort: null, title: null, legend: { labelLimit: 0 } }
    const { spec } = compile({
      title: {
        text: 'Time of a round, without training',
        subtitle: `${setting}; all sites share ${availableParallelism()} cores`,
        anchor: 'start',
      },
      width: 400,
      height: 280,
      data: { values: group.map((result) => ({ ...result, seconds: medianOf(result, 'seconds') })) },
      encoding: {
        x: {
          field: 'sites',
          type: 'quantitative',
          scale: { zero: false, padding: 20 },
          axis: { values: counts },
        },
        y: { field: 'seconds', type: 'quantitative', title: 'seconds per round' },
        color: series,
        shape: series,
      },
      mark: { type: 'line', point: { size: 70 } },
    })
    return new View(parse(spec), { renderer: 'none' }).toSVG()
  }
  return undefined
}
