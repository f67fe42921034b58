/** Keeps a restart from evaluating a round again, which would replace its result in curves, trackers and other members' pages. */

import type { Step } from '../../messaging/mesh.ts'
import { roundFile } from '../saved-rounds/round-file.ts'
import { findLocalTensors } from '../state/local-tensors.ts'
import type { StoredRunState } from '../state/run-state.ts'
import { readReservation } from '../state/state-directory.ts'

/**
 * Whether the local tensors may no longer be those of `step`: an earlier process has recorded its result, or has trained
 * further. Without local tensors, the model alone decides the result, and programs expect it at each start.
 */
export async function isPastEvaluation(
  { directory, kind, run, lastStart }: StoredRunState,
  step: Step,
): Promise<boolean> {
  if (run === undefined || kind === 'finished') return false
  if ((await findLocalTensors(directory)) === undefined) return false
  const status = lastStart instanceof Error || kind === 'admitted' ? undefined : lastStart?.peer.status
  if (status?.swarm.id === run.swarmId && (status.evaluation?.step ?? -1) >= step) return true
  const reserved = await readReservation(directory, run.membership.signed.roster.run)
  const saved = await roundFile(directory).read()
  return Math.max(reserved?.floor ?? 0, saved?.floor ?? 0) > step
}
