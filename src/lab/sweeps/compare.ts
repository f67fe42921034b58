/** `medoid compare`: runs a scenario and compares its protocols: accuracy under attack, and cost. */

import { printable } from '../../util/coded-error.ts'
import { fitColumns } from '../../util/fit-columns.ts'
import { formatBytes } from '../../util/format.ts'
import {
  type ComparedSystem,
  type ComparisonCell,
  type ComparisonPoint,
  compareSystems,
  referenceAttack,
} from '../report/comparison.ts'
import { drawComparison } from '../report/comparison-pictures.ts'
import { metricTables } from '../report/script-metrics.ts'
import { curvesCsv, summarise, summaryCsv, tableNotes } from '../report/summary.ts'
import { columnNotes } from './column-notes.ts'
import { readScenarioFile } from './scenario-file.ts'
import { type Presentation, type SimulateContext, type SimulateFlags, simulateScenario } from './simulate.ts'
import { siteFileNames, siteFiles } from './sites/site-files.ts'
import { siteNoteLines } from './sites/site-notes.ts'
import { siteTableLines, siteTables } from './sites/site-tables.ts'
import { sitesByArm } from './sites/sweep-sites.ts'

export type CompareFlags = Omit<SimulateFlags, 'trace'>

/**
 * Runs a scenario as `medoid simulate` does, and prints a table for each value of f. A table has a column for each
 * attack and a row for each system. A system is a group of arms that differ only in their attack.
 *
 * @throws SCENARIO_*, COMMAND_RUNS_FAILED
 */
export async function compare(flags: CompareFlags, surroundings: SimulateContext): Promise<void> {
  await simulateScenario(await readScenarioFile(flags.file), flags, surroundings, comparisonPresentation)
}

export const comparisonPresentation: Presentation = {
  lines(scenario, results) {
    const tables = comparisonLines(compareSystems(scenario, results))
    const sites = sitesByArm(scenario.arms, results)
    const bySite = siteTableLines(sites)
    const headers = [...tables, ...bySite].filter((line) => /^(?: {2}system|arm) /.test(line))
    const metrics = metricTables(summarise(scenario, results))
    return [
      // The comparison ends with an empty line, and each further table begins with one.
      ...(metrics.length + bySite.length > 0 ? tables.slice(0, -1) : tables),
      ...metrics,
      ...bySite,
      ...columnNotes(headers),
      ...tableNotes(scenario, results),
      ...siteNoteLines(sites),
    ]
  },
  async files(scenario, results) {
    const points = compareSystems(scenario, results)
    const sites = sitesByArm(scenario.arms, results)
    const bySite = siteTables(sites).map((rows) => markdownTable(rows).join('\n'))
    const paragraphs = [...bySite, ...tableNotes(scenario, results), ...siteNoteLines(sites)].map(
      (text) => `\n${text}\n`,
    )
    const pictures = await drawComparison(scenario, points)
    return {
      files: [
        { name: 'comparison.md', content: comparisonMarkdown(points) + paragraphs.join('') },
        { name: 'summary.csv', content: summaryCsv(summarise(scenario, results)) },
        { name: 'curves.csv', content: curvesCsv(scenario, results) },
        ...pictures.map(({ name, svg }) => ({ name: `${name}.svg`, content: svg })),
        ...(await siteFiles(scenario, results)),
      ],
      stale: siteFileNames,
    }
  },
  json: (scenario, results) => ({ name: scenario.name, points: compareSystems(scenario, results) }),
}

/** Formats the comparison as tables for the terminal. */
export function comparisonLines(points: readonly ComparisonPoint[]): string[] {
  return points.flatMap((point) => [
    `f = ${point.f}`,
    ...fitColumns([headOf(point), ...point.systems.map(rowOf)], { indent: 2 }).map(
      (line) => line && `  ${line}`,
    ),
    ...[`virtual time: ${linksOf(point)}`, ...notesOf(point), ...refusalsOf(point)].map(
      (line) => `  ${line}`,
    ),
    '',
  ])
}

/** Formats the comparison as Markdown tables, with the reasons why nothing is proven for some systems. */
export function comparisonMarkdown(points: readonly ComparisonPoint[]): string {
  const list = (items: readonly string[]) =>
    items.length === 0 ? [] : ['', ...items.map((item) => `- ${item}`)]
  const tables = points.map((point) => {
    return [
      `### f = ${point.f}`,
      '',
      `Virtual time: ${linksOf(point)}.`,
      '',
      ...markdownTable([headOf(point), ...point.systems.map(rowOf)]),
      ...list([...notesOf(point), ...refusalsOf(point)]),
      ...list(reasonsOf(point)),
      '',
    ].join('\n')
  })
  return `${tables.join('\n')}`
}

function markdownTable([head = [], ...rows]: readonly (readonly string[])[]): string[] {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.map(plain).join(' | ')} |`)
}

/** Escapes `|`, which would end a cell of a Markdown table. */
function plain(cell: string): string {
  return cell.replaceAll('|', '\\|')
}

function headOf({ attacks }: ComparisonPoint): string[] {
  const names = attacks.map((attack) => (attack === 'none' ? 'nobody attacks' : attack))
  return [
    'system',
    'members',
    'standing',
    ...names,
    'rounds',
    'gradients',
    ...perMember,
    'virtual time',
    'spread',
  ]
}

const perMember = ['messages per member', 'bytes per member', 'by the busiest']

function linksOf({ links }: ComparisonPoint): string {
  return links ?? 'under the network that the system names, or else the one of the scenario'
}

function rowOf(row: ComparedSystem): string[] {
  const { system, n, members, cells } = row
  const cast = members === n ? `${n}` : `${n} + ${members - n}`
  return [system, cast, standingOf(row), ...cells.map(cellText), ...costsOf(row)]
}

function standingOf({ standing, hasOwnRule, unprovenRounds, fallbackRounds }: ComparedSystem): string {
  if (standing === 'refused') return standing
  const rounds = [
    ...(standing === 'proven' && unprovenRounds > 0 ? [`except for ${unprovenRounds} exchanges`] : []),
    ...(fallbackRounds > 0 ? [`${fallbackRounds} exchanges by trimmed mean instead`] : []),
  ]
  const proven = hasOwnRule ? 'proven for models only' : 'proven'
  return [standing === 'proven' ? proven : 'outside the proof', ...rounds].join(', ')
}

function cellText(cell: ComparisonCell | undefined): string {
  if (cell === undefined) return ''
  if (cell.kind === 'refused') return 'refused'
  if (cell.kind === 'lost') return lostText(cell)
  const { accuracy, loss, deviation, backdoorSuccess } = cell
  const figure = accuracy ?? loss
  if (figure === null)
    return cell.metric ? `${printable(cell.metric.name)} ${brief(cell.metric.mean)}` : 'no figure'
  const format = accuracy === null ? brief : (value: number) => value.toFixed(3)
  return [
    accuracy === null ? 'loss ' : '',
    format(figure),
    deviation === undefined ? '' : ` ± ${format(deviation)}`,
    backdoorSuccess === undefined ? '' : `, backdoor ${backdoorSuccess.toFixed(3)}`,
    cell.unusedAttacks === undefined ? '' : `, ${cell.unusedAttacks.join(' and ')} unused`,
  ].join('')
}

/** Returns the table cell for runs that ended early: "diverged at 12" (the step), or "2 of 3 diverged". */
function lostText({ outcome, lost, runs, steps }: Extract<ComparisonCell, { kind: 'lost' }>): string {
  return runs === 1 ? `${outcome} at ${steps + 1}` : `${lost} of ${runs} ${outcome}`
}

const uncosted = { work: null, virtualMs: null, spread: null, steps: 0 } as const

function costsOf({ steps, cost }: ComparedSystem): string[] {
  const { work, virtualMs, spread, steps: taken } = cost?.summary ?? uncosted
  if (work === null) return ['0', '', '', '', '', '', '']
  return [
    taken === steps ? `${steps}` : `${taken} of ${steps}`,
    `${Math.round(work.gradients)}`,
    `${Math.round(work.messages)}`,
    formatBytes(work.bytes),
    formatBytes(work.mostBytes),
    virtualMs === null ? '' : `${brief(virtualMs / 1000)} s`,
    spread === null ? '' : brief(spread.mean),
  ]
}

/**
 * Returns the footnotes of the table. A row gets a footnote in two cases:
 * - Its protocol skipped the model update in some steps.
 * - Its traffic and time had to be measured under a different attack than in the other rows.
 */
function notesOf({ attacks, systems }: ComparisonPoint): string[] {
  return systems.flatMap(({ system, cells, cost, steps }) => {
    const refused = cells.flatMap((cell, i) =>
      cell?.kind === 'done' && cell.refusedSteps > 0
        ? [
            `${system}, ${underAttack(attacks[i])}: ${brief(cell.refusedSteps)} of ${steps} rounds refused, which left the model unchanged`,
          ]
        : [],
    )
    const isUsual = cost === undefined || cost.attack === referenceAttack(attacks)
    return [
      ...refused,
      ...(isUsual ? [] : [`${system}: rounds and costs are those ${underAttack(cost.attack)}`]),
    ]
  })
}

function underAttack(attack: string | undefined): string {
  return attack === 'none' ? 'nobody attacking' : `under ${attack}`
}

/** Returns a line for each reason why medoid refused to run one of the compared configurations. */
function refusalsOf({ systems }: ComparisonPoint): string[] {
  return systems.flatMap(({ system, cells }) => {
    const sentences = cells.flatMap((cell) => (cell?.kind === 'refused' ? [cell.sentence] : []))
    return [...new Set(sentences)].map((sentence) => `${system}: refused: ${sentence}`)
  })
}

function reasonsOf({ systems }: ComparisonPoint): string[] {
  return systems.flatMap(({ system, standing, reason }) =>
    standing === 'outside-proof' && reason !== null ? [`${system}: outside the proof: ${reason}`] : [],
  )
}

function brief(value: number): string {
  return Number(value.toPrecision(3)).toString()
}
