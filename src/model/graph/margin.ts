/**
 * A smoothed error rate, which attacks maximise. A prediction's *margin* is the logit of the right answer minus the
 * log-sum-exp of the other logits. The objective is the mean of sigmoid(-margin / temperature). Unlike the loss, it is
 * flat where a prediction is clearly wrong.
 */
import { axesOf, type Builder } from './builder.ts'
import { defaultIgnore, type Loss, lossOf, meanOverLabels } from './losses.ts'
import { requireFirst } from './recorder.ts'
import { normaliseAxis, type Value } from './shapes.ts'

const temperature = 2

/** Subtracted from the right class's logit, so that a softmax covers only the other classes. */
const excluded = 10_000

/** Like `lossOf`, but adds the smoothed error rate. A model without classes gets its loss. */
export const smoothedErrorOf: typeof lossOf = (b, loss, output, addTarget) => {
  if (loss.kind === 'cross-entropy') return amongClasses(b, loss, output, addTarget)
  if (loss.kind !== 'bce-logits') return lossOf(b, loss, output, addTarget)
  const target = addTarget(output.type, output.shape)
  const wrongSign = b.sub(1, b.mul(target, 2))
  const errors = b.sigmoid(b.mul(output, b.div(wrongSign, temperature)))
  return meanOverLabels(b, errors, target)
}

function amongClasses(
  b: Builder,
  { classAxis = -1, ignore = defaultIgnore }: Extract<Loss, { kind: 'cross-entropy' }>,
  output: Value,
  addTarget: Parameters<typeof lossOf>[3],
): Value {
  const axes = axesOf(output.shape.length)
  const axis = normaliseAxis(classAxis, axes.length)
  const classes = output.shape[axis] ?? 0
  const column = output.shape.with(axis, 1)
  const target = b.reshape(addTarget('int32', output.shape.toSpliced(axis, 1)), column)
  const counts = b.where(b.equal(target, ignore), b.numbers('float32', [0], []), 1)
  const shares = b.div(counts, b.max(b.sum(counts, axes), 1))
  const numbers = b.reshape(
    b.range(classes, 'int32'),
    axes.map((other) => (other === axis ? classes : 1)),
  )
  const oneHot = b.cast(b.equal(target, numbers), output.type)
  const logits = { ...output, trained: false }
  const logShares = b.logSoftmax(b.sub(logits, b.mul(oneHot, excluded)), axis)
  const rivals = b.exp(logShares)
  // For every other class, its logit minus its log share is the log-sum-exp. The shares add up to 1.
  const terms = b.sub(b.mul(rivals, b.sub(logits, logShares)), b.mul(oneHot, logits))
  const errors = b.sigmoid(b.div(b.reshape(b.sum(terms, [axis]), column), temperature))
  const result = b.withGradient(
    [output],
    () => [b.reshape(b.sum(b.mul(errors, shares), axes), [])],
    (g) => {
      const slopes = b.div(b.mul(b.mul(errors, b.sub(1, errors)), shares), temperature)
      return [b.mul(b.sub(rivals, oneHot), b.mul(slopes, g ?? 1))]
    },
  )
  return requireFirst(result)
}
