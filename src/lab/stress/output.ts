/** The table and the plot of a stress test. */
import { drawBars, scaleFor } from '../../results/plots/charts.ts'
import { printable } from '../../util/coded-error.ts'
import { fitColumns } from '../../util/fit-columns.ts'
import { labelSkewAdvice } from '../rehearsal/label-skew.ts'
import { isMisbehaviour, isSameCase, type Method, methods } from './cases.ts'
import type { StressRun } from './report.ts'
import { describeStrongestAttack } from './strongest-attack.ts'
import type { Summary, SummaryCell } from './summary.ts'
import { formatWorstSite, oddSiteLines, worstSiteBars, worstSiteVerdict } from './worst-sites.ts'

const caution = 'These are the attacks that were tried, not a bound: another attack may do more harm.'

export function describeBehaviour(behaviour: string, attacker: number | undefined): string {
  if (behaviour === 'honest') return 'nobody attacks'
  if (behaviour === 'repeat') return 'nobody attacks, repeated'
  if (behaviour === 'left-out') return `without site ${attacker}`
  if (behaviour === 'silent') return `site ${attacker} is silent`
  return `attack ${printable(behaviour, 200)}`
}

const formatCell = (cell: SummaryCell) => (typeof cell === 'number' ? cell.toPrecision(4) : cell)

const heading = ({ metric, honestSites }: Summary) =>
  `${printable(metric.name)} of the final model, as the mean of the honest sites (${honestSites.join(', ')})`

const worstSiteTitles = methods.map((method) => `worst site, ${method}`)

export function summaryLines(summary: Summary, runs: readonly StressRun[], trainer?: string): string[] {
  const { rows, worstSites, attacker } = summary
  const table = fitColumns([
    ['run', ...methods, ...worstSiteTitles],
    ...rows.map((row, i) => [
      describeBehaviour(row.behaviour, attacker),
      ...methods.map((method) => formatCell(row[method])),
      ...methods.map((method) => formatWorstSite(worstSites?.[i]?.[method])),
    ]),
  ])
  const warnings = runs.flatMap(({ method, behaviour, notes }) =>
    notes.map(
      (note) => `warning: ${method}, ${describeBehaviour(behaviour, attacker)}: ${printable(note, 1024)}`,
    ),
  )
  const worst = methods
    .flatMap((method) => [worstAttack(summary, method), worstSiteVerdict(summary, method)])
    .filter((line) => line !== undefined)
  return [
    '',
    heading(summary),
    '',
    ...table,
    '',
    ...warnings,
    ...worst,
    ...oddSiteLines(summary, runs, trainer !== undefined),
    ...describeStrongestAttack(summary.strongestAttack),
    ...(runs[0]?.suggestsBalancedLoss ? [labelSkewAdvice(trainer)] : []),
    ...methodNotes(summary, runs),
    caution,
  ]
}

/** An attack is compared with the run without the site, so that it is not blamed for the loss of that site's data. */
function worstAttack({ rows, metric, attacker }: Summary, method: Method): string | undefined {
  const quality = (cell: SummaryCell) => (typeof cell === 'number' ? metric.sign * cell : -Number.MAX_VALUE)
  const [worst] = rows
    .filter(({ behaviour }) => isMisbehaviour(behaviour))
    .toSorted((a, b) => quality(a[method]) - quality(b[method]))
  const without = rows.find(({ behaviour }) => behaviour === 'left-out')
  if (worst === undefined || without === undefined) return undefined
  const result = `${formatCell(worst[method])} (${printable(worst.behaviour, 200)})`
  return `Worst under ${method}: ${result}, against ${formatCell(without[method])} without site ${attacker}.`
}

function methodNotes({ attacker, attackerSees }: Summary, runs: readonly StressRun[]): string[] {
  const [whole] = runs
  const without = runs.find((run) => isSameCase(run, { method: 'medoid', behaviour: 'left-out' }))
  return [
    `medoid is ${whole?.protocol === 'learn' ? 'LEARN and ' : ''}the rule ${whole?.rule} with f = ${whole?.f}. Without site ${attacker}, it has f = ${without?.f}.`,
    whole?.f === 0
      ? 'With f = 0 a swarm cannot finish while a site is silent, so that case was not run.'
      : 'FedAvg drops a silent site, so that cell repeats the run without the site.',
    ...(attackerSees === 'earlier rounds'
      ? [
          'Under medoid, members commit first, so the attacker saw only the updates of earlier rounds. Under FedAvg it saw the current ones.',
        ]
      : []),
    'Each figure is one run. The repeated run gives an idea of how much they differ by chance.',
  ]
}

/** Returns the plot as SVG. */
export function drawSummary(summary: Summary): Promise<string> {
  const { rows, worstSites, attacker } = summary
  const groups = rows.flatMap((row, i) => {
    const gaps = methods.flatMap((method) =>
      typeof row[method] === 'number' ? [] : `${method}: ${row[method]}`,
    )
    const run = describeBehaviour(row.behaviour, attacker)
    const means = {
      label: run + (gaps.length > 0 ? ` (${gaps.join(', ')})` : ''),
      values: methods.map((method) => row[method]).map((cell) => (typeof cell === 'number' ? cell : null)),
    }
    return [means, ...worstSiteBars(run, worstSites?.[i])]
  })
  const values = groups.flatMap((group) => group.values.filter((value) => value !== null))
  const title = worstSites ? `${heading(summary)}, and at the worst` : heading(summary)
  return drawBars({
    title: `How much can site ${attacker} hurt the model?`,
    subtitle: summary.strongestAttack.tried
      ? caution
      : 'The strongest known attack was not tried, so the harm may be far greater.',
    value: { title, scale: scaleFor(values) },
    series: methods,
    groups,
    ...(worstSites && { labelWidth: 640 }),
  })
}
