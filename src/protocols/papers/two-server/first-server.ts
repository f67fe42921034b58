/**
 * The first of the protocol's two servers. It decides which workers take part. Both servers together compute a weighted
 * mean of these workers' gradients, and the first server publishes it.
 */
import { agreementError } from '../../../agreement/errors.ts'
import { encodeMemberSet } from '../../../agreement/member-set.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import type { Mesh, PeerId } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { allFinite, bytesOf } from '../../../util/typed-array.ts'
import {
  checkRanges,
  computeDistanceShares,
  firstWeightedSum,
  openMaskedRows,
  type ServerSide,
  selectRows,
} from './compute-on-shares.ts'
import { cacheRows, expandForFirst } from './correlated-randomness.ts'
import { twoServerError } from './errors.ts'
import { gatherShares } from './gather-shares.ts'
import { createContext, type RunContext, type TwoServerOptions, type TwoServerReport } from './options.ts'
import { decodeFixedPoint } from './range-check.ts'
import { seedBytes, type Words } from './ring/ring.ts'
import { StepChannel } from './step-channel.ts'

export async function* firstServer(
  mesh: Mesh,
  learner: Pick<Learner, 'dimension' | 'apply'>,
  options: TwoServerOptions,
): AsyncGenerator<TwoServerReport, void, undefined> {
  const { steps, firstStep = 1 } = options
  const context = createContext(mesh, learner.dimension, options)
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const channel = new StepChannel(context, step)
    const { mean, ...members } = await timer.exchange(() => aggregate(channel, context, options))
    await timer.compute(() => learner.apply(mean, step))
    yield { step, gradient: undefined, model: undefined, times: timer.take(), ...members }
  }
}

interface PublishedMean extends Pick<TwoServerReport, 'received' | 'missing' | 'refused'> {
  readonly mean: Float32Array
}

async function aggregate(
  channel: StepChannel,
  context: RunContext,
  { f, wait, onProgress }: TwoServerOptions,
): Promise<PublishedMean> {
  const { mesh, ring, roles, sizes, fixedPoint, bits, checksRange } = context
  const { codecs, step } = channel
  const { workers } = roles
  const n = workers.length
  const onWaiting = (waitingFor: readonly PeerId[], stalled: boolean) =>
    onProgress?.({ step, doing: 'exchange', phase: 'gradient', waitingFor, stalled })
  const gather = async (phase: 'share' | 'check', from: readonly PeerId[], length: number) => {
    const seeds = await gatherShares(channel, phase, { ...wait, from, quorum: n - f, onWaiting })
    return new Map(Array.from(seeds, ([peer, seed]) => [peer, ring.expand(seed, 0, length)]))
  }

  const seed = await channel.receive(channel.tag('triple', 'first'), roles.dealer, codecs.triple.first)
  const randomness = cacheRows(expandForFirst(ring, seed, sizes))
  const side: ServerSide = { isFirst: true, other: roles.second, randomness }
  const shares = await gather('share', workers, sizes.dimension)
  const challenge = mesh.random.bytes(seedBytes)
  const participants = encodeMemberSet(new Set(shares.keys()), workers)
  await channel.send(channel.tag('share', 'challenge'), concatenate(challenge, participants))

  const checkAll = async () => {
    if (!checksRange) return [...shares.keys()]
    const proofs = await gather('check', [...shares.keys()], sizes.proof)
    const proven = encodeMemberSet(new Set(proofs.keys()), workers)
    await channel.send(channel.tag('check', 'proven'), proven, roles.second)
    return checkRanges(channel, side, { shares, proofs, challenge, bits })
  }
  const [opened, accepted] = await Promise.all([openMaskedRows(channel, side, shares), checkAll()])
  if (accepted.length < n - f)
    throw twoServerError({ code: 'AGREEMENT_TWO_SERVER_TOO_FEW', step, n, f, accepted: accepted.length })

  const rows = selectRows(workers, accepted, opened)
  const distances = computeDistanceShares(ring, rows, randomness, { workers: n, isFirst: true })
  await channel.send(channel.tag('distance', 'share'), bytesOf(distances), roles.second)

  const masked = await channel.receiveWords(
    channel.tag('weight', 'masked'),
    roles.second,
    codecs.weight.masked,
  )
  const otherShare = await channel.receiveWords(
    channel.tag('weight', 'rest'),
    roles.second,
    codecs.weight.rest,
  )
  const [divisor = 1] = decodeFixedPoint(masked.subarray(2 * n), 0)
  const ownShare = firstWeightedSum(ring, {
    maskedVectors: opened,
    maskedWeights: masked.subarray(0, 2 * n),
    randomness,
  })
  const mean = toMean(ring.add(ownShare, otherShare), fixedPoint.fractionBits, divisor)
  if (!allFinite(mean)) throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'gradient' })

  await channel.send(channel.tag('result', 'value'), codecs.result.value.encode(mean))
  const missing = workers.filter((peer) => !shares.has(peer))
  const refused = [...shares.keys()].filter((peer) => !accepted.includes(peer))
  return { mean, received: accepted, missing, refused }
}

function toMean(sum: Words, fractionBits: number, divisor: number): Float32Array {
  return Float32Array.from(decodeFixedPoint(sum, fractionBits), (value) => value / divisor)
}

function concatenate(...parts: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(parts.flatMap((part) => [...part]))
}
