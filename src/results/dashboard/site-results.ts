/** The table of the members' results, for the end of a run, `medoid status`, the page and the model card. */

import { printable } from '../../util/coded-error.ts'
import type { DaemonReport, DaemonStatus, ResultSummary } from '../status/status.ts'
import { figuresOf, finiteFigures, type StepEvaluation } from './figures.ts'
import { listNames, namesIn } from './member-view.ts'
import { canPool, combineMetric } from './pooling.ts'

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

/** The number of lowest results that a brief table lists, and of highest ones. */
const rowsPerEnd = 2

interface Row {
  readonly title: string
  readonly step: number | undefined
  readonly samples: number
  readonly figures: ReadonlyMap<string, number>
}

interface SiteRow extends Row {
  readonly name: string
  readonly isSelf: boolean
  readonly evaluatesOnly: boolean
  /** Why no summary can include this site. */
  readonly obstacle: string | undefined
}

/** Returns why no summary can include this site. */
export function obstacleToPooling({ measurement, isUnpublished }: SiteResult): string | undefined {
  if (measurement === undefined) return 'no result'
  if (isUnpublished) return 'not published'
  const isCountedTest = measurement.samples > 0 && measurement.fromScript !== 'training'
  return isCountedTest ? undefined : 'no count of test samples'
}

function rowOf(site: SiteResult): SiteRow {
  const { name, measurement, evaluatesOnly = false } = site
  const figures = measurement && figuresOf({ ...measurement, common: undefined, neverEvaluates: false })
  return {
    name,
    isSelf: site.self === true,
    evaluatesOnly,
    title: evaluatesOnly ? `${name} (only evaluates)` : name,
    step: measurement?.step,
    samples: measurement?.samples ?? 0,
    figures: new Map(Object.entries(figures ?? {})),
    obstacle: obstacleToPooling(site),
  }
}

/** Evaluating sites are an external validation, so no figure mixes them with the sites that trained. */
function groupsOf(sites: readonly SiteResult[]): [training: SiteRow[], evaluating: SiteRow[]] {
  const rows = sites.map(rowOf).sort((a, b) => a.title.localeCompare(b.title, 'en', { numeric: true }))
  return [rows.filter((row) => !row.evaluatesOnly), rows.filter((row) => row.evaluatesOnly)]
}

/** Combines a group's latest tests up to `lastStep`. It omits a metric that one site lacks, whose count would differ. */
function summarise(group: readonly SiteRow[], lastStep: number): ResultSummary | undefined {
  const tests = group.filter((row) => row.obstacle === undefined && Number(row.step) <= lastStep)
  const step = Math.max(...tests.map((row) => Number(row.step)))
  const rows = tests.filter((row) => row.step === step)
  const [first] = rows
  if (first === undefined) return undefined
  const combined = Array.from(first.figures.keys(), (metric) => {
    const values = rows.map(({ samples, figures }) => ({ samples, value: figures.get(metric) ?? Number.NaN }))
    return [metric, combineMetric(metric, values)]
  })
  const metrics = finiteFigures(Object.fromEntries(combined))
  return {
    members: rows.length,
    step,
    samples: rows.reduce((sum, row) => sum + row.samples, 0),
    metrics,
    meansOfSites: Object.keys(metrics).filter((metric) => !canPool(metric)),
    leftOut: group
      .filter((row) => !rows.includes(row))
      .map((row) => `${row.name} (${row.obstacle ?? `round ${row.step}`})`),
    ...(first.evaluatesOnly && { evaluatesOnly: true }),
  }
}

/** Returns the report's field `pooled`, which needs the results of two members. */
export function pool(sites: readonly SiteResult[], lastStep: number): DaemonReport['pooled'] {
  const [training, evaluators] = groupsOf(sites).map((group) => summarise(group, lastStep))
  if (training && evaluators) return { ...training, evaluators }
  const only = training ?? evaluators
  return only && only.members > 1 ? only : undefined
}

/** Pooled figures and means of sites get a row each, so that no reader takes one for the other. */
function summaryRows(summary: ResultSummary): Row[] {
  const { members, step, samples, metrics, leftOut = [], evaluatesOnly } = summary
  const count = leftOut.length > 0 ? `${members} of ${members + leftOut.length}` : `${members}`
  const sites = `${count} ${evaluatesOnly ? 'evaluating sites' : 'sites'}`
  const row = (title: string, isPooled: boolean): Row => {
    const figures = Object.entries(metrics).filter(([metric]) => canPool(metric) === isPooled)
    return { title, step, samples, figures: new Map(figures) }
  }
  const rows = [row(`pooled over ${sites}`, true), row(`mean of ${sites}`, false)]
  return rows.filter(({ figures }) => figures.size > 0)
}

function explain(summaries: readonly ResultSummary[], lastStep: number, isBrief: boolean): string[] {
  if (summaries.length === 0)
    return [
      'Nothing is pooled: that needs two training sites that publish their test samples at the same round.',
    ]
  const sentences: string[] = []
  for (const { leftOut = [], step, evaluatesOnly } of summaries) {
    const subject = evaluatesOnly ? "The evaluating sites' summary" : 'The summary'
    if (leftOut.length > 0)
      sentences.push(`${subject} leaves out ${isBrief ? listNames(leftOut) : leftOut.join(', ')}.`)
    if (step < lastStep) sentences.push(`${subject} is of round ${step}, not ${lastStep}.`)
  }
  const metrics = summaries.flatMap((summary) => Object.keys(summary.metrics))
  if (metrics.some(canPool))
    sentences.push('A pooled figure is that of all samples together, if each site averages over its samples.')
  if (!metrics.every(canPool))
    sentences.push(
      'A mean of sites is weighted by their samples. It is not the figure of all samples together.',
    )
  return sentences
}

/** Returns the lead metric first, and then those that most sites report. */
function columnsOf(rows: readonly Row[], leadMetric: string | undefined): string[] {
  const names = rows.flatMap(({ figures }) => [...figures.keys()])
  const uses = Map.groupBy(names, String)
  const rank = (metric: string) => (metric === leadMetric ? rows.length + 1 : (uses.get(metric)?.length ?? 0))
  return [...uses.keys()].sort((a, b) => rank(b) - rank(a)).slice(0, maxColumns)
}

type FigureFormat = (metric: string, value: number | undefined) => string

const withFourDigits: FigureFormat = (_, value) =>
  value === undefined ? '-' : `${Number(value.toPrecision(4))}`

function cellsOf(
  { title, step, samples, figures }: Row,
  metrics: readonly string[],
  format: FigureFormat,
): string[] {
  return [
    title,
    `${step ?? '-'}`,
    `${samples || '-'}`,
    ...metrics.map((metric) => format(metric, figures.get(metric))),
  ]
}

/** Returns this peer's row, and those at both ends of `metric`, because its name does not tell which end is worse. */
function extremesOf(group: readonly SiteRow[], metric: string): SiteRow[] {
  const figureOf = ({ figures }: SiteRow) => figures.get(metric) ?? 0
  const ranked = group.filter(({ figures }) => figures.has(metric)).sort((a, b) => figureOf(a) - figureOf(b))
  const shown = ranked.filter(({ isSelf }, i) => isSelf || i < rowsPerEnd || i >= ranked.length - rowsPerEnd)
  return [...shown, ...group.filter((row) => row.isSelf && !shown.includes(row))]
}

interface Progress extends Pick<DaemonStatus, 'step' | 'leadMetric'> {
  readonly swarm?: { readonly steps: number }
}

/**
 * The first row is the header. Returns undefined unless another member's result is known.
 *
 * @param isBrief whether to list only this peer and the sites with the lowest and the highest results
 */
export function resultsTable(
  sites: readonly SiteResult[],
  { step, leadMetric, swarm }: Progress,
  isBrief = false,
  format = withFourDigits,
): { readonly table: string[][]; readonly sentences: string[] } | undefined {
  if (!sites.some((site) => !site.self && rowOf(site).figures.size > 0)) return undefined
  const groups = groupsOf(sites)
  const metrics = columnsOf(groups.flat(), leadMetric)
  const [lead = ''] = metrics
  const rows: Row[] = []
  const summaries: ResultSummary[] = []
  for (const group of groups) {
    rows.push(...(isBrief ? extremesOf(group, lead) : group))
    const summary = summarise(group, step)
    if (summary === undefined || summary.members < 2) continue
    summaries.push(summary)
    rows.push(...summaryRows(summary))
  }
  const header = ['member', 'round', 'samples', ...metrics.map((metric) => printable(metric))]
  const planned = swarm?.steps ?? step
  const isRepeated = planned > 0 && step > planned && rows.some((row) => row.step === step)
  return {
    table: [header, ...rows.map((row) => cellsOf(row, metrics, format))],
    sentences: [
      ...(isBrief
        ? [`Of the other sites, those with the lowest and highest ${printable(lead)} are listed.`]
        : []),
      ...(isRepeated ? [`Round ${step} is a repetition of the last round, ${planned}.`] : []),
      ...explain(summaries, step, isBrief),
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
