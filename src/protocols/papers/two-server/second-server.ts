/**
 * The second server of the two-server protocol. It sees the pairwise distances between the workers' vectors, and runs
 * the rule on these distances.
 */
import { decodeMemberSet } from '../../../agreement/member-set.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import type { Mesh, PeerId } from '../../../messaging/mesh.ts'
import { withChildSignal } from '../../../util/signal.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import {
  checkRanges,
  computeDistanceShares,
  openMaskedRows,
  pairIndex,
  type ServerSide,
  secondWeightedSum,
  selectRows,
} from './compute-on-shares.ts'
import { cacheRows, expandForSecond, type SecondServerRandomness } from './correlated-randomness.ts'
import { storeShares } from './gather-shares.ts'
import { createContext, type RunContext, type TwoServerOptions, type TwoServerReport } from './options.ts'
import { decodeFixedPoint, encodeFixedPoint } from './range-check.ts'
import { seedBytes, type Words, wordsOf } from './ring/ring.ts'
import { type IntegerWeights, integerWeights, requireDistanceRule, selectWeights } from './selection.ts'
import { StepChannel } from './step-channel.ts'

/**
 * Runs the second server.
 * @param dimension number of model parameters; this server has no learner
 */
export async function* secondServer(
  mesh: Mesh,
  dimension: number,
  options: TwoServerOptions,
): AsyncGenerator<TwoServerReport, void, undefined> {
  const { steps, firstStep = 1 } = options
  const context = createContext(mesh, dimension, options)
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const channel = new StepChannel(context, step)
    const stored = { share: new Map<PeerId, Uint8Array>(), check: new Map<PeerId, Uint8Array>() }
    const selected = await timer.exchange(() =>
      // `storeShares` never resolves. It stores shares until the selection is finished, and rejects only if it fails.
      withChildSignal(options.signal, (signal) =>
        Promise.race([
          selectVectors(channel, context, { ...options, timer }, stored),
          storeShares(channel, 'share', stored.share, signal),
          storeShares(channel, 'check', stored.check, signal),
        ]),
      ),
    )
    yield { step, gradient: undefined, model: undefined, times: timer.take(), ...selected }
  }
}

type StoredShares = ReadonlyMap<PeerId, Uint8Array>

async function selectVectors(
  channel: StepChannel,
  context: RunContext,
  { rule, f, timer }: TwoServerOptions & { readonly timer: StepTimer },
  stored: { readonly share: StoredShares; readonly check: StoredShares },
): Promise<Pick<TwoServerReport, 'received' | 'missing' | 'refused' | 'weights'>> {
  const { mesh, ring, roles, sizes, fixedPoint, bits, checksRange, acceptedNorm } = context
  const { codecs } = channel
  const { workers, first, dealer } = roles
  const n = workers.length
  const sharesOf = (memberSet: Uint8Array, shares: StoredShares) =>
    new Map(decodeMemberSet(memberSet, workers).map((peer) => [peer, toWords(shares.get(peer))]))

  const seed = await channel.receive(channel.tag('triple', 'second'), dealer, codecs.triple.second)
  const correction = await channel.receiveWords(
    channel.tag('triple', 'correction'),
    dealer,
    codecs.triple.correction,
  )
  const randomness = cacheRows(expandForSecond(ring, seed, correction, sizes))
  const side: ServerSide = { isFirst: false, other: first, randomness }
  const message = await channel.receive(channel.tag('share', 'challenge'), first, codecs.share.challenge)
  const challenge = message.subarray(0, seedBytes)
  const shares = sharesOf(message.subarray(seedBytes), stored.share)

  const checkAll = async () => {
    if (!checksRange) return [...shares.keys()]
    const proven = await channel.receive(channel.tag('check', 'proven'), first, codecs.check.proven)
    return checkRanges(channel, side, { shares, proofs: sharesOf(proven, stored.check), challenge, bits })
  }
  const [opened, accepted] = await Promise.all([openMaskedRows(channel, side, shares), checkAll()])

  const rows = selectRows(workers, accepted, opened)
  const ownShare = computeDistanceShares(ring, rows, randomness, { workers: n, isFirst: false })
  const otherShare = await channel.receiveWords(
    channel.tag('distance', 'share'),
    first,
    codecs.distance.share,
  )
  const pairs = decodeFixedPoint(ring.add(ownShare, otherShare), 2 * fixedPoint.fractionBits)
  const positions = rows.map(({ worker }) => worker)
  const distances = distanceMatrix(pairs, positions, n, (2 * acceptedNorm) ** 2)

  // Each missing worker counts as one of the f attackers, as if its vector were infinitely far away.
  const distanceRule = requireDistanceRule(rule)
  const remainingF = f - (n - rows.length)
  const vectors = rows.map(() => ({ length: sizes.dimension }))
  distanceRule.check(vectors, remainingF)
  const selected = await timer.rule(() =>
    selectWeights(distances, { rule: distanceRule, f: remainingF, random: mesh.random }),
  )
  const weights = new Float64Array(n)
  for (const [k, position] of positions.entries()) weights[position] = selected[k] as number

  await sendWeights(channel, randomness, opened, integerWeights(weights))
  const missing = workers.filter((peer) => !shares.has(peer))
  const refused = [...shares.keys()].filter((peer) => !accepted.includes(peer))
  return { received: accepted, missing, refused, weights }
}

async function sendWeights(
  channel: StepChannel,
  randomness: SecondServerRandomness,
  maskedVectors: readonly Words[],
  { numerators, divisor }: IntegerWeights,
): Promise<void> {
  const { ring, roles } = channel.context
  const maskedWeights = ring.subtract(encodeFixedPoint(numerators, 0), randomness.weightMask)
  const message = new Uint32Array(maskedWeights.length + 2)
  message.set(maskedWeights)
  message.set(encodeFixedPoint([divisor], 0), maskedWeights.length)
  await channel.send(channel.tag('weight', 'masked'), bytesOf(message), roles.first)
  const share = secondWeightedSum(ring, { maskedVectors, maskedWeights, randomness }, randomness.weightMask)
  await channel.send(channel.tag('weight', 'rest'), bytesOf(share), roles.first)
}

/**
 * Returns the squared distances between the selected workers' vectors, as a square matrix stored row by row.
 * Impossible distances (below 0 or above `maxDistance`) become Infinity.
 *
 * @param pairs squared distances of all pairs of n workers, in the order of `pairIndex`
 * @param positions indices of the selected workers in the list of all n workers
 * @param maxDistance the largest squared distance that two vectors within the norm limit can have
 */
function distanceMatrix(
  pairs: Float64Array,
  positions: readonly number[],
  n: number,
  maxDistance: number,
): Float64Array {
  return Float64Array.from(
    positions.flatMap((i) =>
      positions.map((j) => {
        if (i === j) return 0
        const distance = pairs[pairIndex(Math.min(i, j), Math.max(i, j), n)] as number
        return distance >= 0 && distance <= maxDistance ? distance : Number.POSITIVE_INFINITY
      }),
    ),
  )
}

/** Decodes this server's secret share of a worker's vector. Returns an empty array if `payload` is undefined. */
function toWords(payload: Uint8Array | undefined): Words {
  if (payload === undefined) return new Uint32Array()
  return wordsOf(new BigUint64Array(payload.buffer, payload.byteOffset, payload.byteLength / 8))
}
