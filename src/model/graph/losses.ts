/**
 * Losses. A loss measures the difference between a model's outputs and the targets, averaged over all
 * predictions.
 */
import { axesOf, type Builder } from './builder.ts'
import { graphError } from './errors.ts'
import { type ElementType, sizeOf } from './graph.ts'
import { requireFirst } from './recorder.ts'
import { normaliseAxis, type Value } from './shapes.ts'

export type Loss =
  | {
      /** The model chooses one of several classes. Targets are class numbers, as int32. */
      readonly kind: 'cross-entropy'
      /**
       * The axis of the output along which the classes lie. In a typical model, this is 1 for images and -1 for
       * tokens.
       * @default -1
       */
      readonly classAxis?: number
      /**
       * A target value that the loss skips, for example the label of padding tokens.
       * @default -100, as in PyTorch
       */
      readonly ignore?: number
    }
  /** Mean squared error. Targets have the shape of the output. */
  | { readonly kind: 'mse' }
  /** Binary cross-entropy with logits. Targets are 0, 1, or -100 if unknown, in the shape of the output. */
  | { readonly kind: 'bce-logits' }
  /** The output of the model is the loss itself. The targets are inputs of the model. */
  | { readonly kind: 'output' }

export const defaultIgnore = -100

/**
 * Adds the loss to the graph and returns it as a scalar value.
 *
 * @param addTarget creates the graph input that receives the targets, such as class labels
 * @throws MODEL_LOSS_MISMATCH
 */
export function lossOf(
  b: Builder,
  loss: Loss,
  output: Value,
  addTarget: (type: ElementType, shape: readonly number[]) => Value,
): Value {
  if (loss.kind === 'cross-entropy') return crossEntropy(b, loss, output, addTarget)
  if (loss.kind === 'mse') {
    const error = b.sub(output, addTarget(output.type, output.shape))
    const squares = b.one('ReduceSumSquare', [error], { keepdims: { int: 0 } })
    return b.mul(squares, 1 / sizeOf(output.shape))
  }
  // With the output z and the target t, the loss is -log σ(z) for t = 1 and -log(1 - σ(z)) for t = 0. Both cases are
  // log(1 + e^z) - z t.
  if (loss.kind === 'bce-logits') {
    const target = addTarget(output.type, output.shape)
    return meanOverLabels(b, b.sub(b.softplus(output), b.mul(output, target)), target)
  }
  if (sizeOf(output.shape) === 1) return b.reshape(output, [])
  throw graphError({
    code: 'MODEL_LOSS_MISMATCH',
    loss: 'output',
    shape: output.shape,
    remedy: 'Return one number from the model, or choose cross-entropy, mse or bce-logits',
  })
}

/** Returns the mean of one term for each binary label. The term of an unknown label counts as 0. */
export function meanOverLabels(b: Builder, terms: Value, target: Value): Value {
  const counts = b.where(b.equal(target, defaultIgnore), b.numbers(terms.type, [0], []), 1)
  return b.mean(b.mul(terms, counts), axesOf(terms.shape.length), false)
}

/**
 * Returns the mean of -log p, where p is the probability that softmax gives to the right class. Let t be the target as
 * a one-hot vector. Then the gradient of the output is (softmax - t) / m, where m is the number of predictions whose
 * target is not `ignore`.
 */
function crossEntropy(
  b: Builder,
  { classAxis = -1, ignore = defaultIgnore }: Extract<Loss, { kind: 'cross-entropy' }>,
  output: Value,
  addTarget: (type: ElementType, shape: readonly number[]) => Value,
): Value {
  const rank = output.shape.length
  const axis = normaliseAxis(classAxis, rank)
  const classes = output.shape[axis]
  if (classes === undefined || classes < 2)
    throw graphError({
      code: 'MODEL_LOSS_MISMATCH',
      loss: 'cross-entropy',
      shape: output.shape,
      remedy:
        'This loss needs an axis with one number for each of two or more classes. For a single number, choose bce-logits',
    })
  const target = b.reshape(addTarget('int32', output.shape.toSpliced(axis, 1)), output.shape.with(axis, 1))
  const ignored = b.equal(target, ignore)
  const counts = b.where(ignored, b.numbers('float32', [0], []), 1)
  const count = b.max(b.sum(counts, axesOf(rank)), 1)
  const right = b.where(ignored, b.numbers('int32', [0], []), target)
  const fixed = { ...output, trained: false }
  const logarithms = b.logSoftmax(fixed, axis)

  const losses = b.withGradient(
    [output],
    () => {
      const chosen = b.one('GatherElements', [logarithms, right], { axis: { int: axis } })
      return [b.neg(b.reshape(b.div(b.sum(b.mul(chosen, counts), axesOf(rank)), count), []))]
    },
    (g = count) => {
      const column = axesOf(rank).map((other) => (other === axis ? classes : 1))
      const numbers = b.reshape(b.range(classes, 'int32'), column)
      const oneHot = b.cast(b.equal(target, numbers), output.type)
      return [b.mul(b.sub(b.exp(logarithms), oneHot), b.mul(b.div(counts, count), g))]
    },
  )
  return requireFirst(losses)
}
