/**
 * Opens the threads that compute the rules. The threads read received vectors directly from the memory into
 * which the network writes them.
 */
import { combineStored } from '../../agreement/combine-stored.ts'
import type { Combine } from '../../agreement/rule.ts'
import { type AggregatorOptions, createAggregator } from '../../gar/threads/aggregator.ts'
import { heapMemory, type PayloadMemory } from '../../peer/pull/payload.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { InfluenceObserver } from '../status/influence.ts'

export interface OpenedAggregator {
  readonly combine: Combine
  /** Records how much each member's vector influences the aggregate. */
  readonly influences: InfluenceObserver
  /** The memory for received payloads. The threads read it without copying. */
  readonly memory: PayloadMemory
}

/**
 * @throws AGGREGATOR_BAD_THREADS
 * @throws GAR_NO_SIMD if SIMD kernels were chosen and this machine does not support them
 */
export function openAggregator(options: AggregatorOptions, cleanup: Cleanup): OpenedAggregator {
  const aggregator = createAggregator(options)
  cleanup.add(() => aggregator.close())
  const influences = new InfluenceObserver()
  const vectors = new Map<Uint8Array, Float32Array>()
  const combine: Combine = ({ prepare, aggregate }, ...call) =>
    prepare === undefined
      ? aggregate(...call)
      : influences.observe(
          prepare,
          call[0],
          (prepare) =>
            aggregator.run({ prepare }, ...call).catch((error: unknown) => {
              // Vectors outside the threads' memory are first copied into it. If there is no room, compute the
              // rule on this thread.
              if (isCodedError(error, 'AGGREGATOR_MEMORY_FULL')) return aggregate(...call)
              throw error
            }),
          call[1],
        )
  combine.stored = (rule, stored, f, extra) =>
    influences.observePlan(
      stored,
      (watch) => combineStored(rule, stored, f, { ...extra, kernels: options.kernels, watch }),
      f,
    )
  return {
    influences,
    combine,
    memory: {
      allocate(byteLength) {
        if (byteLength === 0) return heapMemory.allocate(byteLength)
        try {
          const [vector] = aggregator.allocate(1, Math.ceil(byteLength / Float32Array.BYTES_PER_ELEMENT))
          if (vector === undefined) return heapMemory.allocate(byteLength)
          const payload = new Uint8Array(vector.buffer, vector.byteOffset, byteLength)
          vectors.set(payload, vector)
          return payload
        } catch (error) {
          // If the memory is full, store the payload on the heap. Rules on such payloads are slower.
          if (isCodedError(error, 'AGGREGATOR_MEMORY_FULL')) return heapMemory.allocate(byteLength)
          throw error
        }
      },
      release(payload) {
        const vector = vectors.get(payload)
        vectors.delete(payload)
        if (vector !== undefined) aggregator.release([vector])
      },
    },
  }
}
