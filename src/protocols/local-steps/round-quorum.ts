/**
 * The updates that a round of robust local steps needs. A returning member must count in the same way as the others.
 * Otherwise it would take a round for complete, and skip it, while they wait for its update.
 */
import type { AgreementWait } from '../../agreement/averaging-agreement.ts'
import type { CollectOptions } from '../../mesh/exchange.ts'
import type { PeerId } from '../../mesh/mesh.ts'
import type { ProtocolPlan } from '../protocol.ts'

export type RoundQuorum = Pick<CollectOptions<unknown>, 'quorum' | 'quorumAmong'>

/** @param minimum the number of updates that the rule needs */
export function roundQuorum(
  members: readonly PeerId[],
  { f, evaluators }: Pick<ProtocolPlan, 'f' | 'evaluators'>,
  { policy, pauses }: { readonly policy: AgreementWait['policy']; readonly pauses?: boolean },
  minimum: number,
): RoundQuorum {
  const allButF = (count: number) => Math.min(count, Math.max(minimum, count - f))
  if (policy !== 'synchronous') return { quorum: allButF(members.length) }
  if (!pauses) return { quorum: Math.min(minimum, members.length) }
  const trainers = members.filter((peer) => !evaluators?.has(peer))
  return { quorum: allButF(trainers.length), quorumAmong: trainers }
}
