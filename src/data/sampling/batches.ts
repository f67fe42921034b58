/** Draws the samples of a step. */
import { seededRandom } from '../../util/prng.ts'
import { dataError } from '../errors.ts'
import type { Dataset } from '../samples.ts'

export interface BatchKey {
  readonly seed: number
  /** The member's index in the member list. */
  readonly member: number
  /** The learning step, counted from 1. */
  readonly step: number
}

/**
 * Draws `batch` distinct sample indices from 0 to `samples` - 1. Draws are uniform, and independent between steps, as
 * the convergence proofs assume. The same arguments always give the same batch.
 *
 * @throws DATA_BATCH_TOO_LARGE
 */
export function drawBatch(key: BatchKey, samples: number, batch: number): Uint32Array {
  if (batch > samples) throw dataError({ code: 'DATA_BATCH_TOO_LARGE', batch, samples })
  const random = seededRandom(key.seed, 'batch', key.member, key.step)
  // Floyd's sampling: Bentley and Floyd, "A sample of brilliance", CACM 30 (1987).
  const drawn = new Set<number>()
  for (let last = samples - batch; last < samples; last++) {
    const candidate = random.below(last + 1)
    drawn.add(drawn.has(candidate) ? last : candidate)
  }
  return Uint32Array.from(drawn)
}

/**
 * Like `drawBatch`, but also for fewer samples than a batch: the batch then has every sample as often as possible, and
 * drawn samples fill the rest. So every member's batch has the size for which the model may have been exported.
 *
 * @throws DATA_BATCH_TOO_LARGE if there are no samples
 */
export function drawFullBatch(key: BatchKey, samples: number, batch: number): Uint32Array {
  if (batch <= samples || samples === 0) return drawBatch(key, samples, batch)
  const indices = Uint32Array.from({ length: batch }, (_, i) => i % samples)
  const rest = drawBatch(key, samples, batch % samples)
  indices.set(rest, batch - rest.length)
  return indices
}

/**
 * How samples are drawn.
 *
 * - `uniform`: every sample is equally likely.
 * - `balanced`: every class of the member's data is equally likely. Very small classes are left out (`findOwnClasses`).
 * - `auto`: `balanced` if samples have a class, otherwise `uniform`.
 */
export type DrawKind = 'auto' | 'uniform' | 'balanced'

export function isBalanced(kind: DrawKind | undefined, { target }: Pick<Dataset, 'target'>): boolean {
  return kind === 'balanced' || (kind === 'auto' && target?.classes !== undefined)
}

/** Balanced batches leave out classes with fewer samples than this. */
const minClassSamples = 5

/** Maps each class in a member's training data to the indices of its samples. */
export type OwnClasses = ReadonlyMap<number, Uint32Array>

/** Returns the classes with at least `least` samples. If all classes are smaller, returns the largest class. */
export function findOwnClasses(labels: Uint8Array | Int32Array, least = minClassSamples): OwnClasses {
  const byClass = [...Map.groupBy(labels.keys(), (position) => Number(labels[position]))]
  const large = byClass.filter(([, { length }]) => length >= least).sort(([a], [b]) => a - b)
  const largest = byClass.sort(([, a], [, b]) => b.length - a.length).slice(0, 1)
  // With a single class and no `training.softMask`, the loss masks all other classes, so the member's gradient is 0.
  const own = large.length > 0 ? large : largest
  return new Map(own.map(([label, positions]) => [label, Uint32Array.from(positions)]))
}

/**
 * Draws `batch` sample indices so that all classes are equally likely: each draw picks a class, and then a sample of
 * that class. The same sample can be drawn twice. The same arguments always give the same batch.
 */
export function drawBalancedBatch(key: BatchKey, own: OwnClasses, batch: number): Uint32Array {
  const random = seededRandom(key.seed, 'batch', key.member, key.step)
  const byClass = [...own.values()]
  return Uint32Array.from({ length: batch }, () => {
    const positions = byClass[random.below(byClass.length)] as Uint32Array
    return positions[random.below(positions.length)] as number
  })
}
