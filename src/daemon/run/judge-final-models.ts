/** Tells from the members' statements whether all have ended with this member's model. */
import type { Member, PeerId } from '../../messaging/mesh.ts'
import { type Statement, weightsOf } from '../../results/record/statement.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { daemonError } from '../errors.ts'

/** Returns a warning, unless more than f members have signed the weights of `self`, and none has signed others. */
export function judgeFinalModels(
  self: PeerId,
  statements: ReadonlyMap<PeerId, Statement>,
  members: readonly Member[],
  f: number,
): CodedError | undefined {
  const signers = members.map(({ peer }) => peer).filter((peer) => statements.has(peer))
  const groups = [...Map.groupBy(signers, (peer) => weightsOf(statements.get(peer) as Statement)).values()]
  const own = groups.find((group) => group.includes(self))
  if (own === undefined) return undefined

  const others = signers.filter((peer) => !own.includes(peer))
  if (others.length === 0 && own.length > f) return undefined

  // Of two equally common models, all members recommend the same one. Attackers alone cannot get theirs recommended.
  const [commonest = own] = groups.filter(({ length }) => length > f).sort((a, b) => b.length - a.length)
  if (others.length === 0)
    return daemonError({ code: 'DAEMON_MODEL_UNCONFIRMED', signers: own.length, needed: f + 1 })
  return daemonError({
    code: 'DAEMON_FINAL_MODELS_DIFFER',
    others,
    takeFrom: own.length > f || commonest !== own ? commonest : [],
  })
}
