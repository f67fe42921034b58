/** Runs rules with a chosen implementation (plain TypeScript or WebAssembly SIMD) and number of threads. */

import type { ExtraInputs } from '../../gar/gar.ts'
import { defaultKernels, kernelsByName } from '../../gar/kernels/default-kernels.ts'
import type { Kernels } from '../../gar/kernels/kernels.ts'
import type { Pipeline } from '../../gar/pipeline.ts'
import { maxThreads } from '../../gar/threads/aggregator.ts'
import { Arena } from '../../gar/threads/arena.ts'
import { aggregatorError } from '../../gar/threads/errors.ts'
import { runOnThreads } from '../../gar/threads/run-on-threads.ts'
import { WorkerPool } from '../../gar/threads/worker-pool.ts'

export interface RuleRunnerOptions {
  /** @default the fastest kernels that this machine supports */
  readonly kernels?: Kernels['name'] | undefined
  /** @default 1 */
  readonly threads?: number | undefined
}

export interface RuleRunner {
  /** The name in reports: `simd, 2 threads`. */
  readonly name: string
  /** The implementation of the rules' inner loops that this runner uses: plain TypeScript or WebAssembly SIMD. */
  readonly kernels: Kernels
  /**
   * Runs a rule on the requested number of threads. Elsewhere medoid uses worker threads only for large inputs, but
   * this runner uses them for small test cases too. Must not be called again before the previous call has settled.
   */
  run(
    pipeline: Pipeline,
    vectors: readonly Float32Array[],
    f: number,
    extra: ExtraInputs,
  ): Promise<Float32Array>
  /** Ends the threads of the runner. */
  close(): Promise<void>
}

/**
 * Creates a runner for aggregation rules. Throws if the requested kernels or threads are not available; there is no
 * fallback.
 *
 * @throws GAR_NO_SIMD, AGGREGATOR_BAD_THREADS
 */
export function createRuleRunner({ kernels: asked, threads = 1 }: RuleRunnerOptions): RuleRunner {
  if (threads < 1 || threads > maxThreads)
    throw aggregatorError({ code: 'AGGREGATOR_BAD_THREADS', threads, maxThreads })
  const kernels = asked === undefined ? defaultKernels() : kernelsByName(asked)
  return threads === 1 ? onThisThread(kernels) : onThreads(kernels, threads)
}

function onThisThread(kernels: Kernels): RuleRunner {
  return {
    name: `${kernels.name}, 1 thread`,
    kernels,
    run: async (pipeline, vectors, f, extra) => pipeline.withKernels(kernels)(vectors, f, extra),
    close: async () => {},
  }
}

function onThreads(kernels: Kernels, threads: number): RuleRunner {
  const arena = new Arena()
  const pool = new WorkerPool(threads, { memory: arena.memory, kernels: kernels.name })
  return {
    name: `${kernels.name}, ${threads} threads`,
    kernels,
    run: async (pipeline, vectors, f, extra) =>
      runOnThreads({ ...pipeline.prepare(vectors, f, extra), arena, pool }),
    close: () => pool.close(),
  }
}
