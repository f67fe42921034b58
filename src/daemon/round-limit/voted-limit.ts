/** Votes end with their swarm. So `init --from` writes a voted limit into the new swarm file, which all members accept. */

import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { formatDuration } from '../../util/format.ts'
import type { StoredRunState } from '../state/run-state.ts'
import { readPatience } from '../state/state-directory.ts'

/** @param data the state directory of the earlier run */
export async function withVotedLimit(
  data: string,
  { lastStart }: Pick<StoredRunState, 'lastStart'>,
  signed: SwarmSettings['synchrony'],
): Promise<{ synchrony: SwarmSettings['synchrony']; voteNotes: string[] }> {
  const { roundLimit, patience } = (lastStart instanceof Error ? undefined : lastStart?.peer.status) ?? {}
  if (roundLimit?.isAgreed && roundLimit.ms !== signed.roundLimitMs) {
    const note = `the members had voted for a round limit of ${formatDuration(roundLimit.ms)}. The new swarm keeps it, unless you set another`
    return { synchrony: { ...signed, roundLimitMs: roundLimit.ms }, voteNotes: [note] }
  }
  // The last start may not have heard the others' votes.
  const { voteMs, limitVoteMs } = await readPatience(data)
  const hadVotes = patience !== undefined || voteMs !== null || limitVoteMs !== undefined
  const note =
    'the votes on waiting have ended with the earlier run. Vote again, or set synchrony.roundLimitMs'
  return { synchrony: signed, voteNotes: hadVotes ? [note] : [] }
}
