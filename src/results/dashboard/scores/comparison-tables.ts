/** The tables that compare the global model with training alone, with the personalised models and with the reference. */
import { type Comparisons, comparedModels, type ScoredModel } from '../../scores/comparisons.ts'
import type { PooledScores } from '../../scores/pooled-scores.ts'
import { gainModels, type NamedGain } from '../../scores/site-gain.ts'
import { formatGain } from './gain-text.ts'
import { modelDescriptions, omissionSentences } from './score-sentences.ts'
import {
  calibrationText,
  casesOfClass,
  classLabel,
  countText,
  estimateText,
  figureText,
  leadClasses,
} from './score-text.ts'

export interface ComparisonTable {
  /** The first row has the titles. */
  readonly rows: string[][]
  readonly sentences: string[]
}

/** Returns each model that has results, beginning with the global one. */
export function resultsByModel(
  cohorts: readonly PooledScores[] | undefined,
  comparisons: Comparisons | undefined,
): Map<ScoredModel, PooledScores> {
  const global = cohorts?.find(({ evaluatesOnly }) => !evaluatesOnly)
  const all = [
    ['global', global] as const,
    ...comparedModels.map((model) => [model, comparisons?.[model]] as const),
  ]
  return new Map(all.flatMap(([model, results]) => (results ? [[model, results] as const] : [])))
}

/** Has a row for each model and lead class. Undefined if there is only the global model. */
export function modelTable(models: ReadonlyMap<ScoredModel, PooledScores>): ComparisonTable | undefined {
  if (!comparedModels.some((model) => models.has(model))) return undefined

  const [first] = [...models.values()].filter(({ classes }) => classes.length > 0)
  const entries = (first ? leadClasses(first) : []).flatMap(({ name }) =>
    [...models].flatMap(([model, { classes }]) =>
      classes.filter((one) => one.name === name).map((scores) => ({ model, scores })),
    ),
  )
  const rows = entries.map(({ model, scores }) => [
    ...[model, classLabel(scores.name), casesOfClass(scores)],
    ...[estimateText(scores.auc), estimateText(scores.averagePrecision)],
    ...[
      figureText(scores.sensitivity),
      figureText(scores.specificity),
      calibrationText(scores.calibration, 'brier'),
    ],
  ])
  const head = ['model', 'class', 'among', 'AUC (95 %)', 'AP (95 %)', 'sensitivity', 'specificity', 'Brier']

  const ofGlobal = omissionsOf(models.get('global'))
  const omissions = comparedModels.flatMap((model) =>
    omissionsOf(models.get(model))
      .filter((sentence) => !ofGlobal.includes(sentence))
      .map((sentence) => `${model === 'reference' ? 'Reference' : 'Personalised'}: ${sentence}`),
  )
  const coverages = new Set(Array.from(models.values(), ({ sites }) => JSON.stringify(sites)))
  return {
    rows: rows.length > 0 ? [head, ...rows] : [],
    sentences: [
      ...comparedModels.filter((model) => models.has(model)).map((model) => modelDescriptions[model]),
      ...omissions,
      ...(coverages.size > 1 ? ['The rows cover different sites, so they cannot be compared.'] : []),
    ],
  }
}

const omissionsOf = (results: PooledScores | undefined): string[] =>
  results ? omissionSentences(results) : []

export function gainTable(gains: readonly NamedGain[]): string[][] {
  const titleOf = (model: (typeof gainModels)[number]) => {
    const confidence = gains.find((site) => site[model])?.[model]?.confidence
    return confidence === undefined ? '' : `gain ${model} (${100 * confidence} %)`
  }
  const rows = gains.map((site) => [
    ...[classLabel(site.name), site.cases === 0 ? '' : countText(site.cases), classLabel(site.metric)],
    site.rival === 'alone' ? 'training alone' : 'a constant answer',
    ...gainModels.map((model) => formatGain(site[model])),
  ])
  return [['site', 'cases', 'metric', 'over', ...gainModels.map(titleOf)], ...rows]
}
