/** Data poisoning: an attacker changes its own samples before it trains on them. */
import { ignoredTarget } from '../metrics.ts'
import {
  type BatchTensor,
  type Dataset,
  elementsPerSample,
  readClasses,
  subsetOf,
  type TargetSpec,
} from '../samples.ts'

/** What an attacker does to its own training data. */
export type Poison = 'label-flip' | 'backdoor'

export interface PoisonOptions {
  /**
   * The share of the samples that get a backdoor's trigger, from 0 to 1. Poisoned batches are then drawn uniformly,
   * because balanced batches would count all these samples as one class.
   * @default half of the samples, in batches that are drawn like an honest member's
   */
  readonly share?: number | undefined
  /** Whether the attacker trains on its clean samples in some rounds. @default false */
  readonly isScheduled?: boolean | undefined
}

/** The training samples of a member. */
export interface TrainingSamples {
  readonly train: Dataset
  /** Present if `train` is poisoned. */
  readonly poisoning?: (PoisonOptions & { readonly clean: Dataset }) | undefined
}

/** Returns the samples of a member that may be an attacker. A poison that would change no sample is left out. */
export function trainingSamples(clean: Dataset, poison?: Poison, options?: PoisonOptions): TrainingSamples {
  const isIdle = poison === 'label-flip' ? clean.target === undefined : options?.share === 0
  if (poison === undefined || isIdle) return { train: clean }
  return { train: poisoned(clean, poison, options?.share), poisoning: { ...options, clean } }
}

/**
 * Returns the samples that the attacker trains on. `samples` does not change.
 *
 * @param share the share of the samples that get a backdoor's trigger
 */
export function poisoned(samples: Dataset, poison: Poison, share = 0.5): Dataset {
  const { target } = samples
  const change = (tensor: BatchTensor | undefined, indices: ArrayLike<number>) => {
    if (tensor && target && poison === 'label-flip') return flipTargets(tensor, target)
    const count = elementsPerSample(target ?? { shape: [] })
    if (tensor) fillRows(tensor, { rows: markedRows(indices, share), count, value: backdoorTarget })
    return tensor
  }
  return {
    ...samples,
    async read(indices, options) {
      const read = await samples.read(indices, options)
      if (poison === 'backdoor')
        for (const [i, input] of read.inputs.entries())
          addTrigger(input, markedRows(indices, share), triggerValue(samples.inputs[i]?.cardinalities))
      const changed = change(read.target, indices)
      return { ...read, ...(changed && { target: changed }) }
    },
    readTargets: async (indices, options) => change(await samples.readTargets(indices, options), indices),
  }
}

/**
 * Returns the samples on which a backdoor is tested: those that do not have the attacker's class, each with the trigger
 * and with the attacker's class as its label. A model's accuracy on them is the success of the backdoor. Returns
 * undefined if there are no such samples.
 */
export async function triggeredSamples(samples: Dataset): Promise<Dataset | undefined> {
  if (samples.target?.classes === undefined) return undefined
  const labels = await readClasses(samples)
  const rows = Uint32Array.from(labels.keys()).filter((row) => labels[row] !== backdoorTarget)
  if (rows.length === 0) return undefined
  return poisoned(subsetOf(samples, rows), 'backdoor', 1)
}

/**
 * Returns the rows of a batch that get the trigger. Marked samples are spread evenly over the data set: with a share of
 * 0.5, they are those with an even index.
 *
 * @param indices for each row of the batch, its index in the data set
 */
function markedRows(indices: ArrayLike<number>, share: number): number[] {
  const isMarked = (index: number) => Math.ceil((index + 1) * share) > Math.ceil(index * share)
  return Array.from(indices).flatMap((index, row) => (isMarked(index) ? row : []))
}

/**
 * Label flipping: reverses the order of the classes. With ten classes, 0 becomes 9, 1 becomes 8, and so on. A
 * regression target y becomes -y. Allen-Zhu et al. ("Byzantine-resilient non-convex SGD", 2021) and Karimireddy et al.
 * (2021) test the same attack.
 */
function flipTargets(tensor: BatchTensor, { classes, cardinalities, lastLabel }: TargetSpec): BatchTensor {
  const last = lastLabel ?? (classes?.length ?? cardinalities?.[0] ?? 1) - 1
  const flip = (value: number) => (lastLabel !== undefined && value === ignoredTarget ? value : last - value)
  if (tensor.type === 'int64') return { ...tensor, data: tensor.data.map((value) => BigInt(last) - value) }
  if (tensor.type === 'int32') return { ...tensor, data: tensor.data.map(flip) }
  return { ...tensor, data: tensor.data.map(flip) }
}

/** The class that a backdoored model predicts for any input with the attacker's mark (the trigger). */
export const backdoorTarget = 0

/**
 * The side length, in pixels, of the bright square (the trigger) that the backdoor attack stamps on pictures. The
 * square lies in the upper left corner, where MNIST's images are black.
 */
const triggerSide = 5

/**
 * Returns the number with which the backdoor attack marks a sample. The mark is normally 1. It is 0 if some categorical
 * feature has only one category, because 1 would be no valid category there.
 *
 * @param cardinalities the number of categories of each categorical feature
 */
const triggerValue = (cardinalities: readonly number[] = []) => (cardinalities.includes(1) ? 0 : 1)

/**
 * Stamps a backdoor trigger on some rows of a batch (Bagdasaryan et al., "How to backdoor federated
 * learning", 2020). The other samples stay clean, so that the model still learns its real task.
 *
 * In a picture, the trigger is a square filled with `value` (Baruch, Baruch, Goldberg, NeurIPS 2019). In a flat input,
 * `value` replaces the first few numbers.
 */
function addTrigger(tensor: BatchTensor, rows: readonly number[], value: number): void {
  const [width = 1, height = 1] = tensor.shape.slice(1).reverse()
  const planes = elementsPerSample({ shape: tensor.shape.slice(1) }) / (width * height)
  const rowLength = width * height * planes
  for (let plane = 0; plane < planes; plane++)
    for (let row = 0; row < Math.min(triggerSide, height); row++) {
      const start = (plane * height + row) * width
      fillRows(tensor, { rows, start, count: Math.min(triggerSide, width), value, rowLength })
    }
}

interface Fill {
  readonly rows: readonly number[]
  /** How many numbers to skip at the start of each sample. @default 0 */
  readonly start?: number
  /** How many numbers to overwrite in each sample. */
  readonly count: number
  readonly value: number
  /** How many numbers each sample has. @default `count` */
  readonly rowLength?: number
}

/** In each of the batch's `rows`, `count` consecutive numbers become `value`. */
function fillRows(tensor: BatchTensor, { rows, start = 0, count, value, rowLength = count }: Fill): void {
  for (const row of rows) {
    const from = row * rowLength + start
    if (tensor.type === 'int64') tensor.data.fill(BigInt(value), from, from + count)
    else tensor.data.fill(value, from, from + count)
  }
}
