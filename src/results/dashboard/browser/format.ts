/** Names and formats of the figures on the page. */

import type { FiguresByName } from '../../status/run-content.ts'
import { figureNames, inTraining } from '../figures.ts'

/** The displayed name of each metric, the most informative metric first. */
const labels = new Map([
  ['perplexity', 'Perplexity'],
  ['meanAbsoluteError', 'Mean absolute error'],
  ['dice', 'Dice'],
  ['accuracy', 'Accuracy'],
  ['auc', 'AUC'],
  ['loss', 'Loss'],
  ['balancedAccuracy', 'Balanced accuracy'],
  ['f1', 'F1 score'],
  ['rootMeanSquaredError', 'Root mean squared error'],
  ['commonAccuracy', 'Accuracy, common test'],
  ['commonLoss', 'Loss, common test'],
  ['spread', 'Spread among members'],
])

export function labelOf(name: string): string {
  if (name.endsWith(inTraining)) return labelOf(name.slice(0, -inTraining.length)) + inTraining
  return labels.get(name) ?? name
}

/**
 * Returns the names of the metrics that can be plotted, the user's choice `lead` first, and then the most
 * informative. All metrics of tests come before those of training, and the spread is last.
 */
export function metricsOf(all: readonly FiguresByName[], lead = ''): string[] {
  const names = figureNames(all).filter((name) => name !== 'bytesOut')
  const known = [lead, ...labels.keys()].flatMap((name) => [name, name + inTraining])
  const rank = (name: string) => (name === 'spread' ? 2 : Number(name.endsWith(inTraining)))
  return [...new Set([...known, ...names])]
    .filter((name) => names.includes(name))
    .sort((a, b) => rank(a) - rank(b))
}

export const isShare = (name: string): boolean => /accuracy(?: in training)?$/i.test(name)

export const percent = (share: number, digits = 0): string => `${(100 * share).toFixed(digits)}\u202f%`

/** An accuracy is a fraction, as in the terminal and in the verdicts that the page quotes. */
export function formatFigure(name: string, value: number | null | undefined, digits = 3): string {
  if (value === undefined || value === null) return '–'
  if (isShare(name)) return value.toFixed(digits)
  const size = Math.abs(value)
  return size >= 1e6 || (size > 0 && size < 1e-3) ? value.toExponential(1) : `${Number(value.toPrecision(3))}`
}
