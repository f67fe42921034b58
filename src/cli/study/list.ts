/** `medoid study list`: compares the runs of a study, as this site knows them. */

import { writeOutputFile } from '../../daemon/state/output-file.ts'
import { crossValidationsOf } from '../../results/dashboard/study/folds.ts'
import { allMeansOf } from '../../results/dashboard/study/means.ts'
import { formatMeansCsv, meansTable } from '../../results/dashboard/study/means-table.ts'
import { type StudyResults, settingNames, studyMetrics } from '../../results/dashboard/study/results.ts'
import { scoresTable } from '../../results/dashboard/study/scores-table.ts'
import { areTooMany } from '../../results/dashboard/study/short-lists.ts'
import { formatStudyCsv } from '../../results/dashboard/study/study-csv.ts'
import { type StudyTable, withJoinedSettings } from '../../results/dashboard/study/table-layout.ts'
import { foldTable, metricTable, runsTable, summariseStudy } from '../../results/dashboard/study/tables.ts'
import { drawFoldPlot } from '../../study/results/fold-plot.ts'
import { readStudyResults } from '../../study/results/read-results.ts'
import { printable } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { alignColumns } from '../../util/format.ts'

export interface StudyListFlags {
  readonly data: string
  /** The metric of the tables and of the plot. CSV and JSON have all metrics. */
  readonly metric?: string
  /** The settings that only tell repetitions apart, besides `seed`. */
  readonly over?: readonly string[]
  /** Whether even a large study has a column for each site. */
  readonly allSites?: boolean
  readonly csv?: boolean
  readonly meansCsv?: boolean
  readonly json?: boolean
  /** The SVG file for the plot of the folds. */
  readonly plot?: string
}

/** @throws STUDY_NOT_STARTED, STUDY_DAMAGED, COMMAND_BAD_OPTION, COMMAND_NOT_WRITTEN */
export async function listStudy(flags: StudyListFlags, print: (line: string) => void): Promise<void> {
  const study = await readStudyResults(flags.data)
  const metric = chooseMetric(study, flags.metric)
  checkRepetitionKeys(study, flags.over ?? [])
  if (flags.plot !== undefined) await writePlot(flags.plot, study, metric)
  if (flags.json) print(JSON.stringify({ ...study, means: allMeansOf(study, flags.over) }))
  else if (flags.meansCsv) print(formatMeansCsv(study, flags.over).trimEnd())
  else if (flags.csv) print(formatStudyCsv(study).trimEnd())
  else for (const line of studyLines(study, metric, flags)) print(line)
}

function checkRepetitionKeys({ runs }: StudyResults, keys: readonly string[]): void {
  const known = [...new Set(['seed', ...settingNames(runs)])]
  const unknown = keys.find((key) => !known.includes(key))
  if (unknown === undefined || runs.length === 0) return
  const allowed = `one of the varied settings: ${printable(known.join(', '))}`
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--over', value: unknown, allowed })
}

/** Returns undefined while no run has a figure. */
function chooseMetric(study: StudyResults, chosen: string | undefined): string | undefined {
  const metrics = studyMetrics(study)
  if (chosen === undefined || metrics.length === 0) return metrics[0]
  if (metrics.includes(chosen)) return chosen
  const allowed = `one of the reported metrics: ${printable(metrics.join(', '))}`
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--metric', value: chosen, allowed })
}

async function writePlot(file: string, study: StudyResults, metric: string | undefined): Promise<void> {
  const refuse = (allowed: string) =>
    commandError({ code: 'COMMAND_BAD_OPTION', option: '--plot', value: file, allowed })
  if (!/\.svg$/i.test(file)) throw refuse('a file name that ends with .svg')
  if (metric === undefined || crossValidationsOf(study).length === 0)
    throw refuse('left out until there are folds to plot. medoid study add --leave-one-out queues them')
  await writeOutputFile(file, await drawFoldPlot(study, metric))
}

export function studyLines(
  study: StudyResults,
  metric = studyMetrics(study)[0],
  { over, allSites }: Pick<StudyListFlags, 'over' | 'allSites'> = {},
): string[] {
  const tables: (StudyTable | undefined)[] = study.runs.length === 0 ? [] : [runsTable(study)]
  if (metric !== undefined)
    tables.push(
      metricTable(study, metric, allSites),
      ...crossValidationsOf(study).map((folds) => foldTable(study, folds, metric)),
      meansTable(study, metric, over),
    )
  tables.push(scoresTable(study))
  const isCompact = areTooMany(study.sites) && !allSites
  const shown = tables
    .flatMap((table) => table ?? [])
    .map((table) => (isCompact ? withJoinedSettings(table) : table))
  const others = studyMetrics(study).filter((name) => name !== metric)
  const lines = [
    `Study ${study.name}, as ${study.self} knows it. ${summariseStudy(study)}`,
    ...shown.flatMap(tableLines),
    ...(others.length === 0 ? [] : ['', `--metric also shows: ${others.join(', ')}`]),
    ...(study.note === '' ? [] : ['', study.note]),
  ]
  // Scripts and other sites choose the names of metrics and the causes.
  return lines.map((line) => printable(line, line.length))
}

function tableLines({ title, header, rows, notes }: StudyTable): string[] {
  const table = alignColumns([header, ...rows.map(({ cells }) => cells)])
  return ['', title, ...table, ...notes.flatMap((note) => note.split('\n'))]
}
