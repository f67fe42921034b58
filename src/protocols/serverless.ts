import { computeGradient } from '../agreement/compute-gradient.ts'
import { agreementError } from '../agreement/errors.ts'
import type { StepTimer } from '../agreement/step-timer.ts'
import { f32 } from '../messaging/codec.ts'
import type { ExchangeResult } from '../messaging/exchange.ts'
import type { DescribeTag, Mesh, Step, TagDescription } from '../messaging/mesh.ts'
import type { Learner } from '../model/learner.ts'
import { allFinite } from '../util/typed-array.ts'
import type { Protocol, RunOptions } from './protocol.ts'
import { describeRendezvous } from './rendezvous.ts'
import { modelTag } from './tags.ts'

export const serverless = {
  trainer: 'peer',
  servers: [],
  serverF: 0,
  resultRole: 'peer',
  rules: [],
  data: 'own',
} satisfies Partial<Protocol>

/**
 * Returns a function that gives the size limit, encoding and audience of each message, for a protocol that exchanges
 * only models.
 *
 * @param audience `all` if models are broadcast; `recipients` if members send them only to their neighbours
 */
export function describeModels(dimension: number, audience: TagDescription['audience']): DescribeTag {
  const model: TagDescription = {
    maxBytes: 4 * dimension,
    codec: f32(dimension),
    audience,
    ...(audience === 'recipients' && { isPublic: true }),
  }
  const { phase, kind, round } = modelTag(0)
  return (tag) => {
    if (tag.origin !== undefined || tag.part !== undefined) return undefined
    return tag.phase === phase && tag.kind === kind && tag.round === round ? model : describeRendezvous(tag)
  }
}

export async function takeLocalStep(
  learner: Learner,
  step: Step,
  timer: StepTimer,
  options: Pick<RunOptions, 'batch' | 'onProgress'>,
): Promise<Float32Array> {
  const gradient = await computeGradient(learner, step, timer, options)
  await timer.compute(() => learner.apply(gradient, step))
  const theta = await timer.compute(() => learner.parameters())
  if (!allFinite(theta)) throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'model' })
  return theta
}

export function includeOwn<T>(
  { members, self }: Mesh,
  own: T,
  gathered: ExchangeResult<T>,
): ExchangeResult<T> {
  const values = new Map([...gathered.received.map(({ peer, value }) => [peer, value] as const), [self, own]])
  return {
    ...gathered,
    received: members.flatMap(({ peer }) => {
      const value = values.get(peer)
      return value === undefined ? [] : [{ peer, value }]
    }),
  }
}
