/** The table of the members' results, for the end of a run, `medoid status`, the page and the model card. */
import type { DaemonStatus } from '../daemon/status/status.ts'
import { printable } from '../util/coded-error.ts'
import { figuresOf, type StepEvaluation } from './figures.ts'
import { namesIn } from './member-view.ts'

export interface SiteResult {
  readonly name: string
  readonly measurement?: StepEvaluation | undefined
  readonly self?: boolean
  readonly evaluatesOnly?: boolean | undefined
}

/** Members choose their own names for metrics, so there could be thousands of columns. */
const maxColumns = 40

/** These metrics are functions of a mean over samples: from the metric to that mean, and back. */
const transforms = new Map<string, readonly [(value: number) => number, (mean: number) => number]>([
  ['perplexity', [Math.log, Math.exp]],
  ['rootMeanSquaredError', [(value) => value ** 2, Math.sqrt]],
])

function rowOf({ name, measurement, evaluatesOnly }: SiteResult) {
  const figures = measurement && figuresOf({ ...measurement, common: undefined, neverEvaluates: false })
  return {
    name: evaluatesOnly ? `${name} (only evaluates)` : name,
    step: measurement?.step,
    samples: measurement?.samples ?? 0,
    figures: new Map(Object.entries(figures ?? {})),
  }
}
type Row = ReturnType<typeof rowOf>

/** A metric that one of the rows lacks becomes NaN, because the sum of the samples would not be its count. */
function pool(rows: readonly Row[], metrics: readonly string[]): Row {
  const samples = rows.reduce((sum, row) => sum + row.samples, 0)
  const meanOf = (metric: string) => {
    const [to, back] = transforms.get(metric) ?? [Number, Number]
    const partOf = (row: Row) => (row.samples / samples) * to(row.figures.get(metric) ?? Number.NaN)
    return back(rows.reduce((sum, row) => sum + partOf(row), 0))
  }
  const figures = new Map(metrics.map((metric) => [metric, meanOf(metric)]))
  return { name: `pooled over ${rows.length}`, step: rows[0]?.step, samples, figures }
}

/** The first row is the header. Returns undefined unless another member's result is known. */
export function resultsTable(
  sites: readonly SiteResult[],
  { step, leadMetric = '' }: Pick<DaemonStatus, 'step' | 'leadMetric'>,
): { readonly table: string[][]; readonly sentences: string[] } | undefined {
  if (!sites.some((site) => !site.self && rowOf(site).figures.size > 0)) return undefined
  const rows = sites.map(rowOf).sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
  const uses = Map.groupBy(
    rows.flatMap(({ figures }) => [...figures.keys()]),
    String,
  )
  const rank = (metric: string) => (metric === leadMetric ? rows.length + 1 : (uses.get(metric)?.length ?? 0))
  const metrics = [...uses.keys()].sort((a, b) => rank(b) - rank(a)).slice(0, maxColumns)
  const counted = rows.filter((row) => row.samples > 0 && Number(row.step) <= step)
  const latest = Math.max(...counted.map((row) => Number(row.step)))
  const pooled = counted.filter((row) => row.step === latest)
  if (pooled.length > 1) rows.push(pool(pooled, metrics))
  const shown = (value = Number.NaN) => (Number.isFinite(value) ? `${Number(value.toPrecision(4))}` : '-')
  return {
    table: [
      ['member', 'step', 'samples', ...metrics.map((metric) => printable(metric))],
      ...rows.map(({ name, step, samples, figures }) => [
        ...[name, `${step ?? '-'}`, `${samples || '-'}`],
        ...metrics.map((metric) => shown(figures.get(metric))),
      ]),
    ],
    sentences: [
      pooled.length > 1
        ? 'Pooled is the mean by samples, over the members with a count at that step. For AUC, F1, sensitivity and the like, it is not the figure of all samples together.'
        : 'Nothing is pooled: that needs two members that report their samples at the same step.',
      'Nobody can check the figures that others publish.',
    ],
  }
}

export function sitesIn(status: DaemonStatus): SiteResult[] {
  return status.members.map((member) => ({
    ...member,
    name: namesIn(status)(member.peer),
    measurement: member.self ? status.evaluation : member.published,
  }))
}
