/** Describes the logits of a model that predicts several labels, or a class for each pixel. */
import { elementsPerSample } from './samples.ts'

export interface LogitLayout {
  /** Whether the classes exclude each other (softmax). Otherwise each is a label of its own: yes or no (sigmoid). */
  readonly isExclusive: boolean
  /** The name of each class or label, in the order of the outputs. */
  readonly names: readonly string[]
  /** The shape of one sample's output without the axis of classes: [height, width] for a mask, [] for no mask. */
  readonly mask: readonly number[]
  /** The distance between the logits of two neighbouring classes at the same pixel. */
  readonly stride: number
}

export interface LogitShape {
  readonly isExclusive: boolean
  /** The shape of the output for a batch. */
  readonly output: readonly number[]
  /** The number of axes of the model's first input, including the batch. */
  readonly inputRank: number
  /** @default guessed from the shapes */
  readonly classAxis?: number | undefined
  /** The names of the classes. They are used if there is one for each class. */
  readonly names: readonly string[]
}

export function logitLayout(shape: LogitShape): LogitLayout {
  const { isExclusive, output, names, classAxis = guessClassAxis(shape) } = shape
  const axis = classAxis < 0 ? classAxis + output.length : classAxis
  const length = output[axis] ?? 1
  const mask = output.toSpliced(axis, 1).slice(1)
  return {
    isExclusive,
    names:
      names.length === length
        ? names
        : Array.from({ length }, (_, i) => (isExclusive ? `${i}` : `label${i + 1}`)),
    mask: elementsPerSample({ shape: mask }) === 1 ? [] : mask,
    stride: elementsPerSample({ shape: output.slice(axis + 1) }),
  }
}

/** Returns the axis of classes, or the number of axes if the output has none, like a mask of N x H x W. */
function guessClassAxis({ isExclusive, output, inputRank }: LogitShape): number {
  const last = output.length - 1
  if (elementsPerSample({ shape: output.slice(2) }) === 1) return 1
  if (isExclusive && elementsPerSample({ shape: output.slice(1, -1) }) === 1) return last
  if (!isExclusive && output.length < inputRank && output[1] !== 1) return output.length
  if (output.length > inputRank && last === 2) return last
  return (output[last] ?? 0) < (output[1] ?? 0) ? last : 1
}

/** Returns the index of the first class's logit at `pixel`. Pixels are counted through all samples of a batch. */
export function firstLogit({ names, stride }: LogitLayout, pixel: number): number {
  return Math.floor(pixel / stride) * stride * names.length + (pixel % stride)
}

/** Returns the class with the largest logit at `pixel`. */
export function likeliestClass(layout: LogitLayout, logits: Float32Array, pixel: number): number {
  const { names, stride } = layout
  const first = firstLogit(layout, pixel)
  let best = 0
  for (let i = 1; i < names.length; i++)
    if ((logits[first + i * stride] ?? 0) > (logits[first + best * stride] ?? 0)) best = i
  return best
}

/** Returns the label to which the logit at `index` belongs. */
export function labelAt({ names, stride }: LogitLayout, index: number): number {
  return Math.floor(index / stride) % names.length
}
