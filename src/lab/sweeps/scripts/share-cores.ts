/**
 * How simulated scripts share the cores. The number of threads can change a framework's rounding, so a script gets as
 * many as in a rehearsal, whatever else runs. It is the number of parallel runs that gives way.
 */
import { availableParallelism } from 'node:os'

interface Machine {
  readonly cores: number
  /** The user's OMP_NUM_THREADS. */
  readonly statedThreads: string | undefined
}

const thisMachine = (): Machine => ({
  cores: availableParallelism(),
  statedThreads: process.env.OMP_NUM_THREADS,
})

export function threadsOfScript(members: number, { cores, statedThreads = '' } = thisMachine()): number {
  const stated = Number.parseInt(statedThreads, 10)
  return stated > 0 ? stated : Math.max(1, Math.floor(cores / members))
}

export interface CoreShares {
  /** The number of runs at a time. */
  readonly jobs: number
  /** What the user should know about that. */
  readonly advice?: string
}

/** @param sizes the number of members of each run. @param chosenJobs the value of `--jobs` */
export function shareCores(
  sizes: readonly number[],
  chosenJobs: number | undefined,
  machine = thisMachine(),
): CoreShares {
  const { cores } = machine
  const members = sizes.reduce((most, size) => Math.max(most, size))
  const threads = sizes.reduce((most, size) => Math.max(most, size * threadsOfScript(size, machine)), 0)
  const fitting = Math.max(1, Math.floor(cores / threads))
  const jobs = chosenJobs ?? fitting

  // Fewer threads help only if the cores suffice for several runs.
  const wanted = Math.min(sizes.length, chosenJobs ?? Math.floor(cores / members))
  if (wanted <= fitting || threads === members) return { jobs }

  const fewer = `OMP_NUM_THREADS=${Math.max(1, Math.floor(cores / (wanted * members)))}`
  const advice =
    chosenJobs === undefined
      ? `A run's scripts use ${threads} threads, so runs are limited to ${jobs} at a time. With ${fewer}, ${wanted} fit.`
      : `${wanted} runs at a time use ${wanted * threads} threads on ${cores} cores, which can be slow. Set ${fewer}.`
  return { jobs, advice }
}
