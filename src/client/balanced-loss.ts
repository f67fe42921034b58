/**
 * A loss for sites whose class frequencies differ. python/medoid/_balanced_loss.py has the same formulas.
 * Class weights remove half of a site's imbalance, and logit adjustment (Menon et al., ICLR 2021) removes the rest.
 */

import { LabelTally } from './label-tally.ts'
import { LateCheck } from './late-check.ts'
import {
  type BatchValues,
  checkedCounts,
  checkedWidth,
  logitRows,
  shapeOfBatch,
  targetRows,
  widthOf,
} from './loss-inputs.ts'
import { type ClassTerms, LossKernels } from './loss-kernels.ts'
import { isTfTensor, needsDownload, requireTfEngine, type TfTensor } from './tf-engine.ts'

/** Logits have the samples on their first axis, and the classes on their last. One logit needs no axis of classes. */
export interface BalancedLoss {
  /** Returns the mean loss of a batch. Labels are class numbers or one-hot rows. */
  <Tensor extends TfTensor>(labels: TfTensor, logits: Tensor): Tensor
  /** The factor of a sample's cross-entropy, by its class. Its mean over the training samples is 1. */
  readonly weights: readonly number[]
  /** The loss adds these to the logits. One logit gets `offsets[1] - offsets[0]`. */
  readonly offsets: readonly number[]
  /** Returns probabilities for this site's class frequencies, in the shape of `logits`. One logit gives that of class 1. */
  probabilities<Tensor extends TfTensor>(logits: Tensor): Tensor
  probabilities(logits: ArrayLike<number>): number[]
  probabilities(logits: readonly ArrayLike<number>[]): number[][]
}

/** A site must still resist when an attacker confuses its classes with one that it lacks. */
const lowestOffset = -4

/** A probe recognises the loss by the name of its scope. */
export const balancedLossScope = 'balancedLoss'

let isUsed = false

export const usesBalancedLoss = (): boolean => isUsed

/**
 * Returns a cross-entropy for sites whose class frequencies differ. Use it at all sites, on a last layer without
 * activation. The model then predicts as if all classes were equally frequent.
 *
 * With several logits, `model.fit` needs one-hot labels. The loss reads each batch in JavaScript, so it is slow for
 * masks. On WebGPU, wrong values get a warning once they have been read, and the next call throws.
 *
 * @param counts this site's number of training samples of each class, with 0 for a class that it lacks. For one logit,
 *   pass `[negatives, positives]`. medoid does not send them.
 * @throws CLIENT_BAD_VALUE
 */
export function balancedLoss(counts: ArrayLike<number> | TfTensor): BalancedLoss {
  const sizes = checkedCounts(counts)
  const roots = sizes.map(Math.sqrt)
  const scale = sum(sizes) / sum(roots)
  const largest = max(roots)
  const terms = {
    weights: roots.map((root) => scale / Math.max(root, 1)),
    offsets: roots.map((root) => Math.max(Math.log(root / largest), lowestOffset)),
  }
  isUsed = true
  const tally = new LabelTally(sizes)
  const late = new LateCheck()
  const loss = (labels: TfTensor, logits: TfTensor) =>
    needsDownload()
      ? lossOnGpu(terms, tally, late, [labels, logits])
      : lossTensor(terms, tally, labels, logits)
  const probabilities = (logits: BatchValues): unknown =>
    isTfTensor(logits) && needsDownload()
      ? probabilitiesOnGpu(terms, late, logits)
      : siteProbabilities(terms, logits)
  return Object.assign(loss, terms, { probabilities }) as BalancedLoss
}

/** The client has no TensorFlow.js of its own, so it computes the loss and its gradient from plain numbers. */
function lossTensor(terms: ClassTerms, tally: LabelTally, labels: TfTensor, logits: TfTensor): TfTensor {
  const classes = terms.weights.length
  const targets = targetRows(labels, logits, classes)
  const engine = requireTfEngine()
  let isCounted = false

  // A probe runs this again, with other values in both tensors.
  const forward = (labelsCopy: TfTensor) => {
    const wanted = targetRows(labelsCopy, logits, classes)
    const { rows, width } = logitRows(logits, classes)
    const samples = rows.map((row, i) => sampleLoss(terms, row, wanted[i] as number[]))
    const mean = sum(samples.map(({ loss }) => loss)) / samples.length
    const slopes = samples.flatMap(({ gradient }) => gradient.slice(-width))

    const gradFunc = (upstream: TfTensor) => {
      // Only training asks for a gradient. Test data may have other frequencies.
      if (!isCounted) tally.add(targets, shapeOfBatch(logits)[0] ?? 1)
      isCounted = true

      const factor = Number(upstream.dataSync()[0]) / samples.length
      const values = Float32Array.from(slopes, (slope) => slope * factor)
      const gradient = engine.makeTensor(values, shapeOfBatch(logits), 'float32')
      // Each input must get a tensor, but nothing reads that of the copied labels.
      return [gradient, gradient]
    }
    return { value: engine.makeTensor(Float32Array.of(mean), [], 'float32'), gradFunc }
  }

  return engine.tidy(balancedLossScope, () => {
    const width = widthOf(logits, classes)
    const values = Float32Array.from(targets.flatMap((row) => row.slice(-width)))
    const labelsCopy = engine.makeTensor(values, [targets.length, width], 'float32')
    return engine.customGrad(() => forward(labelsCopy))(labelsCopy, logits)
  })
}

function lossOnGpu(
  terms: ClassTerms,
  tally: LabelTally,
  late: LateCheck,
  batch: readonly [labels: TfTensor, logits: TfTensor],
): TfTensor {
  const classes = terms.weights.length
  const width = checkedWidth(...batch, classes)
  const engine = requireTfEngine()
  const isTraining = engine.state.gradientDepth > 0

  late.add(engine, batch, (labels, logits) => {
    const targets = targetRows(labels, logits, classes)
    logitRows(logits, classes)
    if (isTraining) tally.add(targets, shapeOfBatch(logits)[0] ?? 1)
  })
  const [labels, logits] = batch
  return engine.tidy('lossKernels', () => new LossKernels(engine, logits, width).meanLoss(terms, labels))
}

function probabilitiesOnGpu(terms: ClassTerms, late: LateCheck, logits: TfTensor): TfTensor {
  const classes = terms.weights.length
  const engine = requireTfEngine()
  const kernels = new LossKernels(engine, logits, widthOf(logits, classes))

  late.add(engine, [logits], (copy) => logitRows(copy, classes))
  return engine.tidy('lossKernels', () => kernels.probabilities(siteShifts(terms)))
}

function sampleLoss({ weights, offsets }: ClassTerms, logits: readonly number[], target: readonly number[]) {
  const logarithms = logSoftmax(logits, offsets)
  const weighted = target.map((share, i) => share * (weights[i] as number))
  const weight = sum(weighted)
  return {
    loss: -sum(logarithms.map((logarithm, i) => logarithm * (weighted[i] as number))),
    gradient: logarithms.map((logarithm, i) => weight * Math.exp(logarithm) - (weighted[i] as number)),
  }
}

/** These undo the loss. Above the lowest offset, they add the logarithms of the counts. */
function siteShifts({ weights, offsets }: ClassTerms): number[] {
  return offsets.map((offset, i) => offset - Math.log(weights[i] as number))
}

function siteProbabilities(terms: ClassTerms, logits: BatchValues): BatchValues {
  const shifts = siteShifts(terms)
  const { rows, width } = logitRows(logits, shifts.length)
  const result = rows.map((row) => logSoftmax(row, shifts).slice(-width).map(Math.exp))
  const shape = shapeOfBatch(logits)
  if (isTfTensor(logits))
    return requireTfEngine().makeTensor(Float32Array.from(result.flat()), shape, 'float32')
  return shape.length > 1 ? result : result.flat()
}

function logSoftmax(logits: readonly number[], shifts: readonly number[]): number[] {
  const shifted = logits.map((logit, i) => logit + (shifts[i] as number))
  const largest = max(shifted)
  const total = largest + Math.log(sum(shifted.map((one) => Math.exp(one - largest))))
  return shifted.map((one) => one - total)
}

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)

const max = (values: readonly number[]) => values.reduce((largest, value) => Math.max(largest, value))
