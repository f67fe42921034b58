/** Runs rules on a pool of worker threads. Vectors can be allocated in the memory that the threads share. */
import { availableParallelism } from 'node:os'
import { type AggregateOptions, extraInputsOf, parseRuleOptions } from '../aggregate.ts'
import type { AggregateFunction } from '../gar.ts'
import { defaultKernels, kernelsByName } from '../kernels/default-kernels.ts'
import type { Kernels } from '../kernels/kernels.ts'
import type { Pipeline } from '../pipeline.ts'
import { runPlan } from '../run.ts'
import { Arena, alignment } from './arena.ts'
import { aggregatorError } from './errors.ts'
import type { ThreadSetup } from './job.ts'
import { runOnThreads } from './run-on-threads.ts'
import { WorkerPool } from './worker-pool.ts'

export const maxThreads = 64

/**
 * The smallest input for which worker threads are used, counted as vectors times coordinates. Smaller inputs run on the
 * calling thread.
 *
 * Waking the workers costs 0.05 ms each time. The measured break-even point is 0.3 million values for `nnm>trmean`, and
 * 1 million for the median.
 */
export const minValuesForThreads = 2 ** 20

/**
 * WebAssembly pages (256 MiB) that vectors may not occupy, so that the kernels have room for temporary data. A kernel
 * that runs out of memory would stop all threads.
 */
const sparePages = 2 ** 12

export interface AggregatorOptions {
  /** Number of worker threads. @default one for each processor, at most 64 */
  readonly threads?: number
  /** The implementation of the rules' inner loops. @default the fastest that this machine has */
  readonly kernels?: Kernels['name']
}

/** The options of `aggregate`, plus an optional vector that receives the result. */
export type ThreadedOptions = AggregateOptions & {
  /**
   * The vector that receives the result and is returned. It must come from this aggregator's `allocate`.
   * @default a new ordinary array
   */
  readonly into?: Float32Array | undefined
}

/**
 * Computes the same results as `aggregate`, to the bit, without blocking the calling thread.
 *
 * Only the searches of `mda`, `mva` and `smea`, and the iterations of `caf`, always run on the calling thread.
 */
export interface Aggregator extends AsyncDisposable {
  readonly threads: number
  /**
   * Allocates n vectors of d coordinates in memory that all threads can read, so these vectors are never copied. Their
   * values are not set to 0. They stay allocated until `release`.
   *
   * @throws AGGREGATOR_BAD_SIZE, AGGREGATOR_MEMORY_FULL, AGGREGATOR_CLOSED
   */
  allocate(n: number, d: number): Float32Array[]
  /**
   * Frees vectors. If a call in progress uses a vector, the vector is freed when the call ends.
   *
   * @throws AGGREGATOR_NOT_ALLOCATED if a vector was not allocated here; in this case no vector is freed
   */
  release(vectors: readonly Float32Array[]): void
  /**
   * Aggregates n vectors of length d into one. Vectors can come from `allocate`, or be ordinary arrays, which are
   * copied while the threads work. Do not write to the vectors before the promise settles. Calls run one after the
   * other, in the order in which they were made. The exception is a small call, with n * d below 2^20: it runs
   * immediately, on the calling thread.
   *
   * Rejects with the errors of `aggregate`, and with:
   * - AGGREGATOR_NOT_ALLOCATED if an input is in the shared memory but is not an allocated vector;
   * - AGGREGATOR_BAD_RESULT if `into` is not an allocated vector of length d, or is an input;
   * - AGGREGATOR_MEMORY_FULL if there is no room for copies;
   * - AGGREGATOR_WORKER_DIED or AGGREGATOR_CLOSED.
   */
  aggregate(vectors: readonly Float32Array[], options: ThreadedOptions): Promise<Float32Array>
  /** Like `aggregate`, for a rule that is already parsed. */
  run(rule: Pick<Pipeline, 'prepare'>, ...call: Parameters<AggregateFunction>): Promise<Float32Array>
  /** Ends all threads, and rejects pending calls with AGGREGATOR_CLOSED. Further calls of `close` have no effect. */
  close(): Promise<void>
}

/**
 * Creates an aggregator whose threads share at most 4 GiB of memory. The threads start at the first call that needs
 * them, and do not keep the process alive.
 *
 * @throws AGGREGATOR_BAD_THREADS; GAR_NO_SIMD if SIMD kernels are requested but unavailable
 */
export function createAggregator({
  threads = Math.min(availableParallelism(), maxThreads),
  kernels = defaultKernels().name,
}: AggregatorOptions = {}): Aggregator {
  if (!Number.isSafeInteger(threads) || threads < 1 || threads > maxThreads)
    throw aggregatorError({ code: 'AGGREGATOR_BAD_THREADS', threads, maxThreads })
  return new ThreadedAggregator(threads, kernels)
}

class ThreadedAggregator implements Aggregator {
  readonly threads: number
  readonly #arena = new Arena({ sparePages })
  readonly #setup: ThreadSetup
  #pool: WorkerPool | undefined
  readonly #kernels: Kernels
  /**
   * Settles when the latest call has ended. The next call waits for it, so only one call uses the threads. Never
   * rejects.
   */
  #last: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(threads: number, kernels: Kernels['name']) {
    const { memory } = this.#arena
    this.#kernels = kernelsByName(kernels, memory)
    this.#setup = { memory, kernels }
    this.threads = threads
  }

  allocate(n: number, d: number): Float32Array[] {
    this.#checkOpen()
    if (!(Number.isSafeInteger(n) && n > 0 && Number.isSafeInteger(d) && d > 0))
      throw aggregatorError({ code: 'AGGREGATOR_BAD_SIZE', n, d })
    const addresses: number[] = []
    try {
      while (addresses.length < n) addresses.push(this.#arena.allocate(staggeredBytes(d)))
    } catch (error) {
      for (const address of addresses) this.#arena.release(address)
      throw error
    }
    return addresses.map((address) => this.#arena.floats(address, d))
  }

  release(vectors: readonly Float32Array[]): void {
    const addresses = new Set(vectors.map((vector, position) => this.#addressOf(vector, position)))
    for (const address of addresses) this.#arena.release(address)
  }

  async aggregate(vectors: readonly Float32Array[], options: ThreadedOptions): Promise<Float32Array> {
    return this.run(parseRuleOptions(options), vectors, options.f, extraInputsOf(options), options.into)
  }

  async run(
    rule: Pick<Pipeline, 'prepare'>,
    ...[vectors, f, extra, into]: Parameters<AggregateFunction>
  ): Promise<Float32Array> {
    this.#checkOpen()
    const prepared = rule.prepare(vectors, f, extra)
    const endUse = this.#beginUse(
      [...prepared.inputs.vectors, ...(prepared.inputs.start ? [prepared.inputs.start] : [])],
      into,
    )
    try {
      const [first] = vectors
      if (vectors.length * (first?.length ?? 0) >= minValuesForThreads)
        return await this.#inTurn(() =>
          runOnThreads({ ...prepared, arena: this.#arena, pool: this.#startPool(), into }),
        )
      const result = runPlan(prepared.plan, { ...prepared.inputs, kernels: this.#kernels })
      into?.set(result)
      return into ?? result
    } finally {
      endUse()
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#pool?.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Starts the threads at the first call that needs them. */
  #startPool(): WorkerPool {
    this.#checkOpen()
    this.#pool ??= new WorkerPool(this.threads, this.#setup)
    return this.#pool
  }

  #checkOpen(): void {
    if (this.#isClosed) throw aggregatorError({ code: 'AGGREGATOR_CLOSED' })
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work)
    this.#last = result.catch(() => {})
    return result
  }

  /** Marks a call's vectors as in use. Their shared memory is not freed until the returned function is called. */
  #beginUse(inputs: readonly Float32Array[], into: Float32Array | undefined): () => void {
    const addresses = inputs.flatMap((vector, position) =>
      this.#arena.contains(vector) ? [this.#addressOf(vector, position)] : [],
    )
    if (into !== undefined) {
      const expected = inputs[0]?.length ?? 0
      const address = this.#arena.blockOf(into)
      if (address === undefined || into.length !== expected || addresses.includes(address))
        throw aggregatorError({ code: 'AGGREGATOR_BAD_RESULT', length: into.length, expected })
      addresses.push(address)
    }
    for (const address of addresses) this.#arena.beginUse(address)
    return () => {
      for (const address of addresses) this.#arena.endUse(address)
    }
  }

  #addressOf(vector: Float32Array, position: number): number {
    const address = this.#arena.blockOf(vector)
    if (address === undefined) throw aggregatorError({ code: 'AGGREGATOR_NOT_ALLOCATED', position })
    return address
  }
}

/**
 * The size in bytes of a vector of d coordinates, rounded up to an odd number of cache lines. The odd number keeps the
 * same coordinate of all vectors from competing for one cache set.
 */
function staggeredBytes(d: number): number {
  const lines = Math.ceil((d * Float32Array.BYTES_PER_ELEMENT) / alignment)
  // Do not write `lines | 1`: bitwise operators truncate to 32 bits, and callers can pass a d that is far too
  // large.
  return (lines % 2 === 0 ? lines + 1 : lines) * alignment
}
