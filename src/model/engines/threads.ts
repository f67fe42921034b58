/** How many threads train a model on the CPU. */
import { availableParallelism } from 'node:os'

/**
 * Returns OMP_NUM_THREADS, which PyTorch and batch systems use for the same purpose, or else the number of processors.
 * It never exceeds the processors that the affinity mask and the cgroup's quota give this process.
 *
 * The last bits of a gradient on the backend `cpu` depend on this number.
 */
export function trainingThreads(env: NodeJS.ProcessEnv = process.env): number {
  return Math.min(availableParallelism(), requestedThreads(env))
}

/** Returns OMP_NUM_THREADS; infinity unless it is a positive number. */
export function requestedThreads({ OMP_NUM_THREADS = '' }: NodeJS.ProcessEnv): number {
  // OpenMP allows a list, with one number for each level of nesting.
  return Number(/^\s*([1-9]\d*)\s*(?:,|$)/.exec(OMP_NUM_THREADS)?.[1] ?? Number.POSITIVE_INFINITY)
}
