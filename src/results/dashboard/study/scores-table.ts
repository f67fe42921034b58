/** The table of a study's pooled scores, with a row for each run and class. */
import type { ClassScores, PooledScores } from '../../scores/pooled-scores.ts'
import { omissionSentences } from '../scores/score-sentences.ts'
import { casesOfClass, classLabel, estimateText, leadClasses, rangeText } from '../scores/score-text.ts'
import type { ComparedRun, StudyResults } from './results.ts'
import { type StudyTable, tabulate } from './table-layout.ts'

interface Row {
  readonly run: ComparedRun
  readonly results: PooledScores
  readonly scores: ClassScores
}

/** Returns undefined if no run has pooled scores. */
export function scoresTable(study: StudyResults): StudyTable | undefined {
  const cohorts = study.runs.flatMap((run) => (run.pooledScores ?? []).map((results) => ({ run, results })))
  const rows = cohorts.flatMap((one) => leadClasses(one.results).map((scores): Row => ({ ...one, scores })))
  if (rows.length === 0) return undefined

  const omissions = cohorts.flatMap(({ run, results }) =>
    omissionSentences(results).map((sentence) => ({ run: run.number, sentence })),
  )
  const notes = Array.from(
    Map.groupBy(omissions, ({ sentence }) => sentence),
    ([sentence, all]) => `Run ${[...new Set(all.map(({ run }) => run))].join(', ')}: ${sentence}`,
  )
  return tabulate(study, {
    title: `All sites' cases together${cohorts.every(({ results }) => results.source === 'cases') ? '' : ', from grouped scores'}`,
    columns: [
      ['run', ({ run }) => run.number],
      ['pooled', ({ results, scores }) => casesOfClass(scores, results.evaluatesOnly)],
      ['class', ({ scores }) => classLabel(scores.name)],
      ['AUC (95 %)', ({ scores }) => estimateText(scores.auc)],
      ['without f sites', ({ results, scores }) => (results.f === 0 ? '' : rangeText(scores.auc?.range))],
    ],
    rows,
    runOf: ({ run }) => run,
    notes: [
      ...notes,
      'For the tables and figures of run 1: medoid status --data DIR/runs/001/state --export results',
    ],
  })
}
