/** The table of the members' results, for the end of a run, `medoid status`, the page and the model card. */
import type { DaemonReport, DaemonStatus } from '../daemon/status/status.ts'
import { printable } from '../util/coded-error.ts'
import { figuresOf, finiteFigures, type StepEvaluation } from './figures.ts'
import { namesIn } from './member-view.ts'

export interface SiteResult {
  readonly name: string
  readonly measurement?: StepEvaluation | undefined
  readonly self?: boolean
  readonly evaluatesOnly?: boolean | undefined
  /** The others lack this result. It is not pooled, so that all members show the same figure. */
  readonly isUnpublished?: boolean | undefined
}

/** Members choose their own names for metrics, so there could be thousands of columns. */
const maxColumns = 40

/** These metrics are functions of a mean over samples: from the metric to that mean, and back. */
const transforms = new Map<string, readonly [(value: number) => number, (mean: number) => number]>([
  ['perplexity', [Math.log, Math.exp]],
  ['rootMeanSquaredError', [(value) => value ** 2, Math.sqrt]],
])

function rowOf({ name, measurement, evaluatesOnly, isUnpublished }: SiteResult) {
  const { step, samples = 0, fromScript } = measurement ?? {}
  const figures = measurement && figuresOf({ ...measurement, common: undefined, neverEvaluates: false })
  const title = evaluatesOnly ? `${name} (only evaluates)` : name
  const isTest = samples > 0 && fromScript !== 'training'
  const lack = !measurement
    ? 'no result'
    : isUnpublished
      ? 'not published'
      : !isTest && 'no count of test samples'
  return { name, title, step, samples, lack, figures: new Map(Object.entries(figures ?? {})) }
}

const rowsOf = (sites: readonly SiteResult[]) =>
  sites.map(rowOf).sort((a, b) => a.title.localeCompare(b.title, 'en', { numeric: true }))

/** Pools the latest tests up to `lastStep`. It leaves out a metric that one lacks, whose count would be another. */
export function pool(sites: readonly SiteResult[], lastStep: number): DaemonReport['pooled'] {
  const all = rowsOf(sites)
  const tests = all.filter((row) => !row.lack)
  const step = Math.max(...tests.map((row) => Number(row.step)).filter((one) => one <= lastStep))
  const rows = tests.filter((row) => row.step === step)
  const samples = rows.reduce((sum, row) => sum + row.samples, 0)
  const means = Array.from(rows[0]?.figures.keys() ?? [], (metric) => {
    const [to, back] = transforms.get(metric) ?? [Number, Number]
    const parts = rows.map((row) => (row.samples / samples) * to(row.figures.get(metric) ?? Number.NaN))
    return [metric, back(parts.reduce((sum, part) => sum + part))]
  })
  const metrics = finiteFigures(Object.fromEntries(means))
  const leftOut = all.flatMap((row) =>
    rows.includes(row) ? [] : `${row.name} (${row.lack || `step ${row.step}`})`,
  )
  return rows.length > 1 ? { members: rows.length, step, samples, metrics, leftOut } : undefined
}

/** The first row is the header. Returns undefined unless another member's result is known. */
export function resultsTable(
  sites: readonly SiteResult[],
  { step, leadMetric = '' }: Pick<DaemonStatus, 'step' | 'leadMetric'>,
): { readonly table: string[][]; readonly sentences: string[] } | undefined {
  if (!sites.some((site) => !site.self && rowOf(site).figures.size > 0)) return undefined
  const rows = rowsOf(sites)
  const names = rows.flatMap(({ figures }) => [...figures.keys()])
  const uses = Map.groupBy(names, String)
  const rank = (metric: string) => (metric === leadMetric ? rows.length + 1 : (uses.get(metric)?.length ?? 0))
  const metrics = [...uses.keys()].sort((a, b) => rank(b) - rank(a)).slice(0, maxColumns)
  const pooled = pool(sites, step)
  const shown = (value = Number.NaN) => (Number.isFinite(value) ? `${Number(value.toPrecision(4))}` : '-')
  const figures = new Map(Object.entries(pooled?.metrics ?? {}))
  const leftOut = pooled?.leftOut?.join(', ')
  const title = `pooled over ${pooled?.members}${leftOut ? ` of ${rows.length}` : ''}`
  const all = pooled ? [...rows, { ...pooled, title, figures }] : rows
  return {
    table: [
      ['member', 'step', 'samples', ...metrics.map((metric) => printable(metric))],
      ...all.map(({ title, step, samples, figures }) => [
        ...[title, `${step ?? '-'}`, `${samples || '-'}`],
        ...metrics.map((metric) => shown(figures.get(metric))),
      ]),
    ],
    sentences: [
      ...(leftOut ? [`The pooled row leaves out ${leftOut}.`] : []),
      ...(pooled && pooled.step < step ? [`The pooled row is of step ${pooled.step}, not ${step}.`] : []),
      pooled
        ? 'Pooled is the mean by samples, over the members with a count at that step. For AUC, F1, sensitivity and the like, it is not the figure of all samples together.'
        : 'Nothing is pooled: that needs two members that publish their test samples at the same step.',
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
