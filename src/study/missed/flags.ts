/** The flags of a study's table for sites that were away. */

import type { PeerId } from '../../messaging/mesh.ts'
import type { RunFlag } from '../../results/dashboard/study/results.ts'
import type { StudyRun, StudyRunState } from '../history.ts'

/**
 * A site that has never trained cannot know that the script has local tensors, but the other sites do.
 *
 * @param hasOwn whether this site has local tensors of the run
 */
export function localTensorFlags(
  { request, sites }: StudyRun,
  nameOf: (peer: PeerId) => string,
  hasOwn = false,
): RunFlag[] {
  if (request.from === undefined) return []
  // A history of 0.5.0 lacks the field, and its sites have kept none.
  const started = Object.entries(sites).filter(
    ([, { state, localTensors }]) =>
      localTensors !== undefined || state === 'running' || state === 'finished',
  )
  const { kept, older, none } = Object.groupBy(started, ([, { localTensors = 'none' }]) => localTensors)
  const flag = (group: typeof started | undefined, text: string): RunFlag[] => {
    const names = group?.map(([peer]) => nameOf(peer)).sort()
    return names === undefined ? [] : [{ kind: 'local tensors', text: `${names.join(', ')} ${text}` }]
  }
  return [
    ...flag(older, `did not finish run ${request.from}, and went on with older local tensors.`),
    ...flag(
      hasOwn || kept || older ? none : undefined,
      `began with the script's own local tensors, not with those of run ${request.from}.`,
    ),
  ]
}

/** The table shows a fetched run as finished, like the other sites do, and says here how it has ended at this site. */
export function fetchedCause(state: StudyRunState, cause: string | undefined): string {
  return `this site has fetched the result. It had recorded the run as ${state}${cause === undefined ? '' : `: ${cause}`}`
}
