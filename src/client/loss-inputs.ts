/** Checks the inputs of the balanced loss. No message quotes a count or a label, because messages go into the log. */
import { badValueError, clientError } from './errors.ts'
import { isReadable, isTfTensor, type TfTensor } from './tf-engine.ts'

export type BatchValues = TfTensor | ArrayLike<number> | readonly ArrayLike<number>[]

const counting = 'Pass the number of training samples of each class, with 0 for a class that this site lacks'

/** The rounding error of a softmax's sum in float32. */
const sumTolerance = 1e-5

/** Fewer rows of logits may look like probabilities by chance. */
const minTellingRows = 4

const isList = (value: unknown): value is ArrayLike<unknown> =>
  Array.isArray(value) || ArrayBuffer.isView(value)

export function checkedCounts(counts: ArrayLike<number> | TfTensor): number[] {
  if (isTfTensor(counts) && !isReadable(counts)) {
    const remedy = 'Pass `await counts.data()` to balancedLoss'
    throw clientError({
      code: 'CLIENT_UNSUPPORTED',
      feature: 'a tensor of counts that only the GPU holds',
      remedy,
    })
  }
  const list = isTfTensor(counts) ? counts.dataSync() : counts
  const sizes = isList(list) ? Array.from(list) : []
  if (sizes.length < 2 || !sizes.every((size) => Number.isInteger(size) && size >= 0))
    throw badValueError(
      'The counts of balancedLoss are no list of two or more whole numbers from 0',
      counting,
    )
  // A site that only evaluates has no training samples, and runs the same script.
  return sizes.some((size) => size > 0) ? sizes : sizes.fill(1)
}

export function shapeOfBatch(values: BatchValues): readonly number[] {
  if (isTfTensor(values)) return Reflect.get(values, 'shape')
  if (!isList(values))
    throw badValueError('The logits are no tensor and no list', "Pass the model's output for a batch")
  return isList(values[0]) ? [values.length, values[0].length] : [values.length]
}

/** Returns a logit for each sample and class. If the model has one logit, `width` is 1, and class 0 gets the logit 0. */
export function logitRows(logits: BatchValues, classes: number): { rows: number[][]; width: number } {
  const width = widthOf(logits, classes)
  const rows = isTfTensor(logits)
    ? inRows(logits, width)
    : Array.from<number | ArrayLike<number>, number[]>(logits, (row) =>
        typeof row === 'number' ? [row] : Array.from(row),
      )
  if (rows.some((row) => row.length !== width))
    throw badValueError('The rows of the logits differ in length', 'Pass a logit for each sample and class')
  if (width === 1) return { rows: rows.map((row) => [0, ...row]), width }
  if (rows.length >= minTellingRows && rows.every(isDistribution))
    throw badValueError(
      'The balanced loss needs logits, and got probabilities',
      "Remove the last layer's softmax",
    )
  return { rows, width }
}

/** Checks all that needs no values, and returns the number of logits for each sample. */
export function checkedWidth(labels: TfTensor, logits: TfTensor, classes: number): number {
  if (!isTfTensor(labels) || !isTfTensor(logits))
    throw badValueError(
      'The balanced loss takes two tensors',
      'Without TensorFlow.js, apply its weights and offsets',
    )
  const width = widthOf(logits, classes)
  if (![sizeOf(logits), sizeOf(logits) / width].includes(sizeOf(labels))) throw unfitLabels(classes)
  return width
}

/** Returns each sample's label as a distribution over the classes. */
export function targetRows(labels: TfTensor, logits: TfTensor, classes: number): number[][] {
  const width = checkedWidth(labels, logits, classes)
  const samples = sizeOf(logits) / width
  const rowOf = (label: number) =>
    width === 1 ? [1 - label, label] : Array.from({ length: classes }, (_, i) => Number(i === label))
  const values = labels.dataSync()
  const rows = values.length === samples ? Array.from(values, rowOf) : inRows(labels, width)
  if (rows.some((row) => row.filter((value) => value === 1).length > 1))
    throw badValueError(
      'A sample has several labels, but the balanced loss needs one class for each',
      'Use a binary cross-entropy, or one balancedLoss([negatives, positives]) for each logit',
    )
  if (!rows.every(isDistribution)) throw unfitLabels(classes)
  return rows
}

const unfitLabels = (classes: number) =>
  badValueError(
    'The labels do not fit the logits',
    `Call loss(labels, logits), with a one-hot row or a class number from 0 to ${classes - 1} for each sample`,
  )

const sizeOf = (tensor: TfTensor) => shapeOfBatch(tensor).reduce((size, length) => size * length, 1)

export function widthOf(logits: BatchValues, classes: number): number {
  const width = shapeOfBatch(logits).slice(1).at(-1) ?? 1
  if (Math.max(width, 2) === classes) return width
  throw badValueError(
    `balancedLoss has ${classes} counts, but the logits have ${width} for each sample`,
    `${counting}. One logit needs two counts, and a single sample needs a batch axis. The loss takes the labels first`,
  )
}

function inRows(tensor: TfTensor, width: number): number[][] {
  const values = Array.from(tensor.dataSync())
  return Array.from({ length: Math.ceil(values.length / width) }, (_, i) =>
    values.slice(i * width, (i + 1) * width),
  )
}

function isDistribution(row: readonly number[]): boolean {
  const total = row.reduce((sum, value) => sum + value, 0)
  return row.every((value) => value >= 0) && Math.abs(total - 1) < sumTolerance
}
