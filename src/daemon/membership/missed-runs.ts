/**
 * Lets a member return that has missed whole runs of `--rounds`. The next swarm then continues one that the member has
 * never seen, so it cannot derive the id. It compares the settings instead, and gets the model like an added member.
 */
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { readRunState } from '../state/run-state.ts'
import type { StoredMembership } from '../state/state-directory.ts'
import { numberedMembers } from './member-number.ts'

/** Whether `offered` continues a run of the same members that came after the stored one. */
export async function followsMissedRun(
  data: string,
  membership: StoredMembership,
  { continues }: SwarmSettings,
): Promise<boolean> {
  if (continues === undefined || continues.swarm === swarmIdOf(membership.document)) return false
  // Members would start from their own checkpoints, and sign a false origin for them.
  if (continues.run === membership.signed.roster.run) return false
  if (numberedMembers(membership).some((peer, index) => continues.members[index] !== peer)) return false
  const state = await readRunState(data)
  if (state.kind === 'finished') return continues.step >= state.run.steps
  // The others may have ended the stored run early, in any round.
  const stored = parseSwarmDescription(membership.document.description).settings
  return continues.step > (stored.continues?.step ?? 0)
}
