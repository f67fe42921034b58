/** The tables of the pooled scores, for the terminal, the dashboard and the model card. */

import { printable } from '../../../util/coded-error.ts'
import type { ClassScores, Estimate, Interval, PooledScores } from '../../scores/pooled-scores.ts'
import { explanations, omissionSentences } from './score-sentences.ts'
import {
  calibrationText,
  casesOfClass,
  classLabel,
  countText,
  describeCases,
  estimateText,
  figureText,
  isRough,
  leadClasses,
  rangeText,
  rangeTitle,
  threeDigits,
} from './score-text.ts'

type Table = string[][]

export interface ScoreTables {
  /** Such as `1,200 cases of 5 sites`. */
  readonly subject: string
  /** Each class's AUC, average precision and calibration. All tables are empty if no site is pooled. */
  readonly ranking: Table
  /** Each class's sensitivity and specificity. */
  readonly decisions: Table
  readonly sites: Table
  readonly sentences: readonly string[]
}

export function scoreTables(results: PooledScores): ScoreTables {
  const isEmpty = results.classes.length === 0
  return {
    subject: describeCases(results),
    ranking: isEmpty ? [] : rankingTable(results),
    decisions: isEmpty ? [] : decisionTable(results),
    sites: isEmpty ? [] : siteTable(results),
    sentences: [...omissionSentences(results), ...(isEmpty ? [] : explanations(results))],
  }
}

/** With f = 0, the range is the figure itself. */
const ifRanged = (f: number, cell: string): string[] => (f === 0 ? [] : [cell])

function rankingTable(results: PooledScores): Table {
  const { classes, macroAuc, f } = results
  const isUneven = classes.some(({ sites }) => sites.length < results.sites.length)
  const ifUneven = (cell: string) => (isUneven ? [cell] : [])
  const head = [
    'class',
    'cases',
    ...ifUneven('among'),
    'AUC (95 %)',
    ...ifRanged(f, rangeTitle(f)),
    'AP (95 %)',
    ...ifRanged(f, rangeTitle(f)),
    'predicted',
    'observed',
    'Brier',
  ]
  const rows = classes.map((one) => [
    classLabel(one.name),
    countText(one.positives),
    ...ifUneven(casesOfClass(one)),
    estimateText(one.auc),
    ...ifRanged(f, rangeText(one.auc?.range)),
    estimateText(one.averagePrecision),
    ...ifRanged(f, rangeText(one.averagePrecision?.range)),
    calibrationText(one.calibration, 'predicted'),
    threeDigits(one.calibration?.observed),
    calibrationText(one.calibration, 'brier'),
  ])
  if (macroAuc === null) return [head, ...rows]
  const range = ifRanged(f, rangeText(macroAuc.range))
  const mean = ['mean of classes', '', ...ifUneven(''), figureText(macroAuc), ...range]
  return [head, ...rows, head.map((_, column) => mean[column] ?? '')]
}

function decisionTable({ classes, threshold, f }: PooledScores): Table {
  const range = ifRanged(f, rangeTitle(f))
  const cells = (share: Estimate | null) => [estimateText(share), ...ifRanged(f, rangeText(share?.range))]
  return [
    [`threshold ${threshold}`, 'sensitivity (95 %)', ...range, 'specificity (95 %)', ...range],
    ...classes.map((one) => [classLabel(one.name), ...cells(one.sensitivity), ...cells(one.specificity)]),
  ]
}

function siteTable(results: PooledScores): Table {
  const shown = leadClasses(results)
  const titlesOf = ({ name }: ClassScores) => {
    const label = classLabel(name)
    return shown.length === 1
      ? [`of class ${label}`, 'AUC', 'sensitivity', 'specificity']
      : [`AUC of ${label}`]
  }
  const cellsOf = ({ sites }: ClassScores, name: string) => {
    const site = sites.find((one) => one.name === name)
    const textOf = (figure: 'auc' | 'sensitivity' | 'specificity') =>
      siteFigureText(site?.[figure], site?.grouping[figure])
    if (shown.length > 1) return [textOf('auc')]
    return [
      site ? countText(site.positives) : '-',
      textOf('auc'),
      textOf('sensitivity'),
      textOf('specificity'),
    ]
  }
  const entries = results.classes.flatMap(({ sites }) => sites)
  const rows = results.sites.map((name) => {
    const { positives = 0, negatives = 0 } = entries.find((one) => one.name === name) ?? {}
    return [printable(name), countText(positives + negatives), ...shown.flatMap((one) => cellsOf(one, name))]
  })
  return [['site', 'cases', ...shown.flatMap(titlesOf)], ...rows]
}

/** A site's figure has no interval, so its bounds replace a rough one. */
function siteFigureText(value: number | null | undefined, grouping: Interval | undefined): string {
  if (value === null || value === undefined) return '-'
  if (grouping === undefined) return `~${threeDigits(value)}`
  return isRough({ value, grouping }) ? rangeText(grouping) : threeDigits(value)
}
