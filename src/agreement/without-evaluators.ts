/**
 * Keeps the models of evaluators out of an agreement. Evaluators still take part in the exchange, so that the others
 * wait for them, and they receive the result.
 */
import { type CollectOptions, collect, type ExchangeResult } from '../messaging/exchange.ts'
import type { Mesh, PeerId, Tag } from '../messaging/mesh.ts'
import { wrapMesh } from '../messaging/wrap-mesh.ts'
import { fallbackRule } from './guard.ts'

interface TrainerOptions<T> extends Pick<CollectOptions<T>, 'codec' | 'onWaiting' | 'signal'> {
  readonly evaluators: ReadonlySet<PeerId>
  readonly f: number
}

/**
 * Returns the trainers' part of a finished exchange.
 *
 * That exchange lacks at most f members, so 3f+1 trainers leave the 2f+1 values that a rule needs. With fewer trainers,
 * which is outside the proof, this function may have to wait for more values.
 */
export async function withoutEvaluators<T>(
  mesh: Mesh,
  tag: Tag,
  { received, missing, invalid }: ExchangeResult<T>,
  { evaluators, f, ...options }: TrainerOptions<T>,
): Promise<ExchangeResult<T>> {
  const isTrainer = (peer: PeerId) => !evaluators.has(peer)
  const quorum = fallbackRule.minimum(f)
  const ofTrainers = received.filter(({ peer }) => isTrainer(peer))
  if (ofTrainers.length >= quorum)
    return { received: ofTrainers, missing: missing.filter(isTrainer), invalid: invalid.filter(isTrainer) }

  // `collect` would blame the evaluators for their messages.
  const trainersOnly = wrapMesh(mesh, {
    async *listen(...call) {
      for await (const delivery of mesh.listen(...call)) if (isTrainer(delivery.from)) yield delivery
    },
  })
  const from = mesh.members.map(({ peer }) => peer).filter(isTrainer)
  return collect(trainersOnly, tag, { ...options, from, quorum, wait: { policy: 'quorum' } })
}
