/** Finds the runs of a study that repeat one experiment with another seed or fold. */
import { type ComparedRun, heldOutSite, settingIn } from './results.ts'

/** A run, and the runs that its model descends from. The run itself is the first. */
export type RunChain = readonly [ComparedRun, ...ComparedRun[]]

/** The runs that differ only in the held-out site and in the settings of `over`, also in the runs that they start from. */
export function findExperiments(runs: readonly ComparedRun[], over: readonly string[]): RunChain[][] {
  const chains = new Map<number | undefined, RunChain>()
  for (const run of runs) chains.set(run.number, [run, ...(chains.get(run.from ?? run.evaluates) ?? [])])
  const known = [...chains.values()].filter(([{ state }]) => state !== 'unknown')
  return [...Map.groupBy(known, (chain) => experimentOf(chain, over)).values()]
}

function experimentOf(chain: RunChain, over: readonly string[]): string {
  const isFold = heldOutSite(chain[0]) !== undefined
  const traits = chain.map((run) => [
    Object.entries(run.settings)
      .filter(([name]) => !over.includes(name))
      .sort(([a], [b]) => (a < b ? -1 : 1)),
    run.f,
    run.evaluates !== undefined,
    // A run that goes on from a fold is no fold, so the site that its source held out is one of its settings.
    isFold || heldOutSite(run)?.name,
    run.state === 'unknown' && run.number,
  ])
  return JSON.stringify(traits)
}

/** Returns a text that is equal for the runs of an experiment that have the same values of `over`. */
export const repetitionOf = (chain: RunChain, over: readonly string[]): string =>
  JSON.stringify(chain.map((run) => over.map((name) => settingIn(run, name))))

/**
 * The rule for repeated attempts: the first one with a score counts. So repeating a run cannot replace a poor score.
 *
 * @param scored in the order of their numbers
 */
export function firstAttempts<Attempt>(
  scored: readonly Attempt[],
  keyOf: (one: Attempt) => string,
): Attempt[] {
  return [...Map.groupBy(scored, keyOf).values()].flatMap((attempts) => attempts.slice(0, 1))
}
