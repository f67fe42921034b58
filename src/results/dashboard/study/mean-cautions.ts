/** Says in what else than seed and fold the runs behind a mean differ. */
import type { RunChain } from './repetitions.ts'
import { type ComparedRun, describeRuns, heldOutSite, type RunFlag, type StudyResults } from './results.ts'

/** Returns the sets of runs that have one final model, although they stand behind different values. */
export function findEqualModels(runsByValue: readonly (readonly ComparedRun[])[]): ComparedRun[][] {
  const signed = runsByValue
    .flatMap((runs, value) => runs.map((run) => ({ run, value })))
    .filter(({ run }) => run.weights !== undefined)
  return [...Map.groupBy(signed, ({ run }) => run.weights).values()]
    .filter((alike) => new Set(alike.map(({ value }) => value)).size > 1)
    .map((alike) => alike.map(({ run }) => run))
}

/** @param equal the result of `findEqualModels` */
export function cautionsAbout(
  counted: readonly RunChain[],
  equal: readonly (readonly ComparedRun[])[],
  study: StudyResults,
): string[] {
  const listed = (runs: readonly ComparedRun[]) => describeRuns(runs.map(({ number }) => number))
  const differIn = (trait: (run: ComparedRun) => unknown) =>
    new Set(counted.map((chain) => JSON.stringify(chain.map(trait)))).size > 1
  const involved = [...new Set(counted.flat())]
  const flagged = involved.filter(({ flags }) => flags.length > 0)
  const shared = involved.filter((run) => counted.filter((chain) => chain.includes(run)).length > 1)
  const changes = changesBetween(involved, study)
  const cautions = [
    ...equal.map(
      (runs) =>
        `The final models of ${listed(runs)} are bit-equal, so these are no repetitions, and give no sd.`,
    ),
    shared.length > 0 &&
      `Several runs descend from ${listed(shared)}, so the sd omits how that training varies.`,
    differIn(({ rounds }) => rounds) && 'The runs ended after different numbers of rounds.',
    differIn(participantsOf) && 'The models were trained by different sites.',
    differIn(({ privacy }) => privacy?.limit) && "This site's limit of epsilon differs between the runs.",
    changes.length > 0 && `The code or the data changed between the runs, in ${listed(changes)}.`,
    flagged.length > 0 && `See the flags of ${listed(flagged)}.`,
  ]
  return cautions.filter((text) => text !== false)
}

/** The held-out site counts, so that all folds of an undisturbed cross-validation have the same participants. */
function participantsOf(run: ComparedRun): string[] {
  if (run.evaluates !== undefined) return []
  const present = run.sites.filter((site) => site.trainedRounds !== 0 || site === heldOutSite(run))
  return present.map(({ name }) => name).sort()
}

const changeKinds: readonly RunFlag['kind'][] = ['new code', 'new dataset', 'new trainer']

/** A change is flagged only at the first run after it, which may belong to another experiment. */
function changesBetween(involved: readonly ComparedRun[], { runs }: StudyResults): ComparedRun[] {
  const numbers = involved.map(({ number }) => number)
  const [first, last] = [Math.min(...numbers), Math.max(...numbers)]
  return runs.filter(
    ({ number, flags }) =>
      number > first && number <= last && flags.some(({ kind }) => changeKinds.includes(kind)),
  )
}
