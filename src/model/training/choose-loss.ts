/**
 * Chooses the loss that fits a model's output and the targets.
 *
 * | output | targets | loss |
 * |---|---|---|
 * | N x C | a class for each sample | cross-entropy |
 * | N x 1 | one of two classes | bce-logits |
 * | N x C x H x W | class numbers, N x H x W or N x 1 x H x W | cross-entropy along the axis C |
 * | any | 0 and 1, in the shape of the output | bce-logits |
 * | any | quantities, in the shape of the output | mse |
 */
import type { DataSettings } from '../../data/data-settings.ts'
import { type LogitLayout, logitLayout } from '../../data/logit-layout.ts'
import { isFirstReading } from '../../data/reading.ts'
import type { Samples, TargetSpec, ValueRange } from '../../data/samples.ts'
import { graphError } from '../graph/errors.ts'
import { sizeOf } from '../graph/graph.ts'
import type { Loss } from '../graph/losses.ts'

export interface LossTask {
  /** The loss that the user chose. */
  readonly given: Loss | undefined
  /** A batch. */
  readonly samples: Samples
  /** The shape of the model's output for this batch. */
  readonly output: readonly number[]
  /** The operation that turns the model's logits into probabilities, if it has one. */
  readonly activation: string | undefined
  readonly target: TargetSpec
  readonly settings: DataSettings
}

/** @throws MODEL_LOSS_MISMATCH if the targets have values that the loss cannot use */
export function chooseLoss(task: LossTask): Loss {
  const { given, output, samples, target } = task
  const isAlike = sizeOf(output) === samples.size * sizeOf(target.shape)
  if (target.classes) {
    const { length } = target.classes
    const loss = given ?? { kind: isAlike && length === 2 ? 'bce-logits' : 'cross-entropy' }
    // A single output tells two classes apart.
    const places = Math.max(2, sizeOf(output) / samples.size)
    if (length <= places || loss.kind === 'output' || isFirstReading(task.settings)) return loss
    const remedy = `The data have ${length} classes. Give the model one output for each class and choose cross-entropy, or set data.predict to number`
    throw mismatch(loss, task, remedy)
  }
  const loss: Loss = given ?? { kind: automaticKind(task, target, isAlike) }
  if (loss.kind === 'cross-entropy') return withClassAxis(loss, target, task)
  if (loss.kind === 'bce-logits' && isAlike) requireLabels(loss, target, task)
  return loss
}

/** Returns the layout of the logits on which `loss` works; undefined unless the model has logits for each sample. */
export function layoutFor(
  loss: Loss,
  { output, samples, settings }: Pick<LossTask, 'output' | 'samples' | 'settings'>,
): LogitLayout | undefined {
  if (loss.kind !== 'cross-entropy' && loss.kind !== 'bce-logits') return undefined
  if (output[0] !== samples.size) return undefined
  const isExclusive = loss.kind === 'cross-entropy'
  return logitLayout({
    ...{ isExclusive, output, names: settings.classes },
    inputRank: samples.inputs[0]?.shape.length ?? 0,
    classAxis: isExclusive ? loss.classAxis : undefined,
  })
}

/** Returns how many outputs a built-in model needs: one for each class, token, label or quantity. */
export function outputsFor(target: TargetSpec | undefined): number {
  const { classes, cardinalities, shape = [] } = target ?? {}
  return classes?.length ?? cardinalities?.[0] ?? (shape.length === 1 ? sizeOf(shape) : 1)
}

const mismatch = ({ kind }: Loss, { output }: LossTask, remedy: string) =>
  graphError({ code: 'MODEL_LOSS_MISMATCH', loss: kind, shape: output, remedy })

const spanOf = ({ lowest, highest, isSecret }: ValueRange) =>
  isSecret ? 'have other values' : `go from ${lowest} to ${highest}`

function automaticKind(
  { settings, activation }: LossTask,
  { range }: TargetSpec,
  isAlike: boolean,
): Loss['kind'] {
  if (settings.predict === 'number' || !range?.isWhole) return 'mse'
  if (!isAlike) return 'cross-entropy'
  if (isFirstReading(settings) || activation === 'Softmax') return 'mse'
  return activation === 'Sigmoid' || (range.lowest >= 0 && range.highest <= 1) ? 'bce-logits' : 'mse'
}

const withoutOnes = (shape: readonly number[]) => shape.filter((size) => size !== 1)

const isSameShape = (a: readonly number[], b: readonly number[]) =>
  `${withoutOnes(a)}` === `${withoutOnes(b)}`

function withClassAxis(
  loss: Extract<Loss, { kind: 'cross-entropy' }>,
  { shape, range }: TargetSpec,
  task: LossTask,
): Loss {
  const { output } = task
  const batch = task.samples.size
  const last = output.length - 1
  // Both axes fit if their sizes are equal. Models of pictures have the classes first, models of tokens last.
  const candidates = output.length > 3 ? [1, last] : [last, 1]
  const classAxis =
    loss.classAxis ??
    candidates.find((axis) => isSameShape(output.toSpliced(axis, 1), [batch, ...shape])) ??
    last
  const classes = output.at(classAxis) ?? 0
  if (sizeOf(output) !== classes * batch * sizeOf(shape)) {
    const remedy = `The targets have the shape [${[batch, ...shape]}]. They must be class numbers, in the shape of the output without its axis of classes`
    throw mismatch(loss, task, remedy)
  }
  if (range?.isWhole === false) {
    const remedy = 'The targets have fractions. Store class numbers, or set data.predict to number'
    throw mismatch(loss, task, remedy)
  }
  if (range && loss.ignore === undefined && (range.lowest < 0 || range.highest >= classes)) {
    const remedy = `The targets ${spanOf(range)}, and the model has the classes 0 to ${classes - 1}. Renumber them, and store -100 where the class is unknown`
    throw mismatch(loss, task, remedy)
  }
  return { ...loss, classAxis }
}

function requireLabels(loss: Loss, { shape, range }: TargetSpec, task: LossTask): void {
  const { output, samples, settings } = task
  if (isFirstReading(settings)) return
  const targets = [samples.size, ...shape]
  if (withoutOnes(output).length === withoutOnes(targets).length && !isSameShape(output, targets))
    throw mismatch(
      loss,
      task,
      `The targets have the shape [${targets}]. Put their axes in the order of the output`,
    )
  if (range && (range.lowest < 0 || range.highest > 1)) {
    const remedy = `The targets ${spanOf(range)}. Store labels and masks as 0 and 1, or -100 if unknown. For quantities, set data.predict to number`
    throw mismatch(loss, task, remedy)
  }
}
