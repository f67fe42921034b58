/** Keeps a script's first training batches, and draws batches from them. python/medoid/_replay_store.py is alike. */
import { isDeepStrictEqual } from 'node:util'
import type { Random } from '../../util/prng.ts'
import { type Classifier, classesInBatch } from './margin.ts'
import type { Input, Tape } from './tape.ts'

/** The store ends with the batch that reaches one of these limits. That is enough for twenty probes without a repeat. */
export const maxStoredBytes = 128 * 2 ** 20
const maxSamples = 4096
const maxBatches = 256

export interface KeptBatch {
  readonly tape: Tape
  readonly inputs: readonly Input[]
  readonly size: number
  readonly classifier: Classifier | undefined
}

interface Sample {
  readonly batch: KeptBatch
  readonly row: number
}

/** Batches that differ only in their samples. */
export interface BatchGroup {
  readonly first: KeptBatch
  /** Empty unless the loss is a cross-entropy with one label for each sample. */
  readonly samplesByClass: Map<number, Sample[]>
  /** Whether the rows of the inputs are samples, which may form new batches. Undefined until that is tested. */
  mayMix?: boolean
}

export class BatchStore {
  readonly groups: BatchGroup[] = []
  readonly #batches: { readonly batch: KeptBatch; readonly group: BatchGroup }[] = []
  #samples = 0
  #bytes = 0

  get isFull(): boolean {
    return this.#samples >= maxSamples || this.#bytes >= maxStoredBytes || this.#batches.length >= maxBatches
  }

  add(batch: KeptBatch): void {
    const form = withoutSamples(batch)
    const known = this.groups.find(({ first }) => isDeepStrictEqual(withoutSamples(first), form))
    const group: BatchGroup = known ?? { first: batch, samplesByClass: new Map() }
    if (known === undefined) this.groups.push(group)

    const classes = batch.classifier ? classesInBatch(batch.classifier, batch.inputs) : []
    if (classes.length === batch.size)
      for (const [row, label] of classes.entries()) {
        const samples = group.samplesByClass.get(label) ?? []
        samples.push({ batch, row })
        group.samplesByClass.set(label, samples)
      }

    this.#batches.push({ batch, group })
    this.#samples += batch.size
    for (const { values } of batch.inputs) this.#bytes += values.byteLength
  }

  /**
   * Yields about `samples` samples, and all classes equally often, which makes attacks strongest. A request for more than
   * the store can hold gets all batches as they were trained.
   */
  *draw(random: Random, samples: number): Generator<KeptBatch> {
    if (samples >= Math.max(this.#samples, maxSamples)) return yield* this.#batches.map(({ batch }) => batch)

    let count = 0
    for (const { batch, group } of shuffledForever(this.#batches, random)) {
      if (count > 0 && count + batch.size / 2 > samples) return
      count += batch.size

      if (group.mayMix) {
        const classes = shuffledForever([...group.samplesByClass.values()], random).take(batch.size)
        yield withSamples(
          batch,
          Array.from(classes, (all) => all[random.below(all.length)] as Sample),
        )
      } else {
        yield batch
        if (count >= this.#samples) return
      }
    }
  }
}

/** Replaces the samples of `batch` by as many from its group. */
export function withSamples(batch: KeptBatch, samples: readonly Sample[]): KeptBatch {
  const inputs = batch.inputs.map((input, position) => {
    if (input.shape[0] !== batch.size) return input

    const values = input.values.slice()
    const width = values.length / batch.size
    for (const [i, { batch: other, row }] of samples.entries())
      values.set((other.inputs[position] as Input).values.subarray(row * width, (row + 1) * width), i * width)
    return { ...input, values }
  })
  return { ...batch, inputs }
}

function withoutSamples({ tape, inputs, size }: KeptBatch): object {
  return {
    steps: tape.steps.map(({ name, sources }) => ({ name, sources })),
    inputs: inputs.map((input) => (input.shape[0] === size ? [input.dtype, input.shape.slice(1)] : input)),
  }
}

function* shuffledForever<T>(items: readonly T[], random: Random): Generator<T> {
  while (items.length > 0) {
    const remaining = [...items]
    while (remaining.length > 0) yield* remaining.splice(random.below(remaining.length), 1)
  }
}
