/** Finds the sites whose data have not trained the model that a run evaluates. */

import type { PeerId } from '../../messaging/mesh.ts'
import type { ComparedRun } from '../../results/dashboard/study/results.ts'
import type { StudyHistory, StudyRun } from '../history.ts'
import { siteNumber } from '../membership/changed-study.ts'
import { sitesEver, sitesOfRun } from '../membership/site-lists.ts'

/**
 * Returns the sites that were held out, absent or not yet listed in the evaluated run, and in all runs that it descends
 * from. A replacement may have the data of its predecessor, so the two count as one site.
 *
 * @param rows the rows of the earlier runs
 */
export function findOutsiders(
  { study, runs }: Pick<StudyHistory, 'study' | 'runs'>,
  evaluated: StudyRun,
  rows: readonly ComparedRun[],
  nameOf: (peer: PeerId) => string,
): PeerId[] {
  const known = sitesEver(study)
  const trainers = lineageOf(evaluated, runs).flatMap((run) => {
    const { sites = [], attendance } = rows.find(({ number }) => number === run.number) ?? {}
    const listed = sitesOfRun(study, run)
    // A row also has the members that joined during the run.
    const isMember = (peer: PeerId) =>
      listed.includes(peer) || sites.some(({ name }) => name === nameOf(peer))
    return known.filter(
      (peer) => isMember(peer) && peer !== run.request.leftOut && !attendance?.absent.includes(nameOf(peer)),
    )
  })
  const numbers = new Set(Array.from(new Set(trainers), (peer) => siteNumber(study, peer)))
  return known.filter((peer) => !numbers.has(siteNumber(study, peer)))
}

function lineageOf(run: StudyRun, runs: readonly StudyRun[]): StudyRun[] {
  // A founder may have announced anything, also a circle.
  const source = runs.find(({ number }) => number === run.request.from && number < run.number)
  return source === undefined ? [run] : [run, ...lineageOf(source, runs)]
}
