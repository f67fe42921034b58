/** Pairs the labels of `evaluate` with its scores. No message quotes a value, because messages go into the log. */
import { isList, type NumberList, readNumbers, UnusableList } from './number-list.ts'

export interface Predictions {
  /** A class number for each record: a sample, a pixel or a token. A negative one is unknown. */
  readonly labels: Float64Array
  /** For each record in turn, `width` scores. */
  readonly scores: Float64Array
  /** 1 if a single score stands for the second of two classes. */
  readonly width: number
  /** The number of labels that are not negative. */
  readonly known: number
  /** Whether a sample has several labels, as a mask or a text has. */
  readonly isMask: boolean
}

/** @param samples 0 if it is unknown @throws UnusableList */
export function readPredictions(givenLabels: unknown, givenScores: unknown, samples: number): Predictions {
  if (givenLabels === undefined) throw new UnusableList('labels is missing. Return both')
  const labelList = readNumbers('labels', givenLabels)
  const scoreList = readNumbers('scores', givenScores)
  const scores = scoreList.values

  const decoded = labelList.values.length === scores.length ? fromOneHot(labelList, samples) : undefined
  const labels = decoded ?? labelList.values
  if (!labels.every(Number.isInteger))
    throw new UnusableList('labels has entries that are no class numbers. Number the classes from 0')

  const width = scores.length / labels.length
  if (!Number.isInteger(width) || !hasRowsOf(width, scoreList, labelList, decoded !== undefined))
    throw new UnusableList(
      `the shape of its ${scores.length} scores does not fit its ${labels.length} labels. Give each label one score, or a row with a score for each class`,
    )
  const classCount = Math.max(2, width)
  if (labels.some((label) => label >= classCount))
    throw new UnusableList(
      `a label has no score. Number the classes from 0 to ${classCount - 1}, and give a sample without a class the label -100`,
    )

  const known = labels.reduce((count, label) => count + Number(label >= 0), 0)
  const labelAxes = labelList.tensorRank - (decoded ? 1 : 0)
  const isMask = samples === 0 ? labelAxes > 1 : labels.length > samples && known !== samples
  return { labels, scores, width, known, isMask }
}

/** Returns the names of the classes, or undefined unless `given` is a list of `count` texts or numbers. */
export function classNamesOf(given: unknown, count: number): string[] | undefined {
  if (!isList(given) || given.length !== count) return undefined
  const names = Array.from(given)
  const areNames = names.every((name) => ['string', 'number', 'boolean'].includes(typeof name))
  return areNames ? names.map((name) => `${name}`.slice(0, 64)) : undefined
}

/** Returns the class of each row, or undefined unless the labels are one-hot rows. */
function fromOneHot(
  { values, rowLengths, tensorRank }: NumberList,
  samples: number,
): Float64Array | undefined {
  // Batches of two classes can look like such rows.
  if (values.length === samples) return undefined

  const [first = 0] = rowLengths
  const hasRows = (rowLengths.length > 1 || tensorRank > 1) && rowLengths.every((length) => length === first)
  // `dataSync` gives the rows without their shape.
  return (hasRows ? hotColumns(values, first) : undefined) ?? hotColumns(values, values.length / samples)
}

function hotColumns(values: Float64Array, width: number): Float64Array | undefined {
  if (!Number.isInteger(width) || width < 2) return undefined

  const columns = new Float64Array(values.length / width)
  for (let i = 0; i < columns.length; i++) {
    const row = values.subarray(i * width, (i + 1) * width)
    const hot = row.indexOf(1)
    if (hot < 0 || row.some((value, column) => column !== hot && value !== 0)) return undefined
    columns[i] = hot
  }
  return columns
}

/** Whether the scores come record by record. A list for each class has as many numbers, in another order. */
function hasRowsOf(width: number, scores: NumberList, labels: NumberList, isOneHot: boolean): boolean {
  const { rowLengths, tensorRank } = scores
  if (width === 1 || rowLengths.every((length) => length === width)) return true
  if (tensorRank > 1) return false
  if (rowLengths.length === 1) return true

  // Each batch is a flat list.
  const perLabel = isOneHot ? 1 : width
  return rowLengths.every((length, batch) => length === perLabel * Number(labels.rowLengths[batch]))
}
