/**
 * The messages of two-server aggregation, in the order of a step. src/protocols/papers/two-server/README.md explains the method.
 *
 * A secret is split into two shares: random-looking values that add up to the secret. Each server holds one share. To
 * compute on a secret, the servers subtract a random mask from it, and show each other only the difference. For
 * privacy, data derived from one worker's vector go only to the member that needs them.
 *
 * A third party, the dealer, supplies the masks (Beaver triples):
 *
 *     triple/first, triple/second    dealer -> each server      a seed that generates the server's shares of the masks
 *     triple/correction              dealer -> second server    further shares, which no seed can generate
 *
 * Each worker splits its vector:
 *
 *     share/seed                     worker -> first server     a seed that generates the first share of the vector
 *     share/rest                     worker -> second server    the second share of the vector
 *     share/have                     second -> first server     confirms that it has one worker's share
 *     share/challenge                first server -> all        a seed for the proofs, and the workers that take part
 *
 * Each worker proves that its vector has a small norm, and the servers check the proofs (range-check.ts):
 *
 *     check/seed, check/rest         worker -> each server      the two shares of the proof
 *     check/have                     second -> first server     confirms that it has one worker's share of the proof
 *     check/proven                   first -> second server     the workers whose proof has arrived
 *     check/opened                   server <-> server          the sender's share of the masked proofs
 *     check/digest                   server <-> server          hashes that reveal which proofs are valid
 *
 * The second server learns the distances between the vectors:
 *
 *     distance/opened                server <-> server          the sender's share of one worker's masked vector
 *     distance/share                 first -> second server     the first server's share of the distances
 *
 * The second server runs the rule, which gives each vector a weight. The first server learns the weighted mean:
 *
 *     weight/masked                  second -> first server     the weights minus their mask
 *     weight/rest                    second -> first server     the second server's share of the weighted sum
 *     result/value                   first server -> all        the weighted mean
 */
import { memberSetBytes } from '../../../agreement/member-set.ts'
import { type Codec, f32, fixedBytes, u64 } from '../../../messaging/codec.ts'
import type { DescribeTag, Step, Tag, TagDescription } from '../../../messaging/mesh.ts'
import type { Traffic } from '../../../protocols/protocol.ts'
import { describeRendezvous } from '../../../protocols/rendezvous.ts'
import { sha256Bytes } from '../../../util/digest.ts'
import { correctionLength, type ShareSizes } from './correlated-randomness.ts'
import { computeRange, type FixedPoint, proofLength } from './range-check.ts'
import { seedBytes } from './ring/ring.ts'

export interface MessageOptions {
  readonly workers: number
  readonly fixedPoint: FixedPoint
  readonly checksRange?: boolean | undefined
}

export function computeSizes(
  dimension: number,
  { workers, fixedPoint, checksRange = true }: MessageOptions,
): ShareSizes {
  const { bits } = computeRange(fixedPoint, dimension)
  return { workers, dimension, proof: checksRange ? proofLength(bits) : 0 }
}

export function createCodecs(sizes: ShareSizes) {
  const { workers: n, dimension, proof } = sizes
  const seed = fixedBytes(seedBytes)
  const vector = u64(dimension)
  return {
    triple: { first: seed, second: seed, correction: u64(correctionLength(sizes)) },
    share: { seed, rest: vector, have: fixedBytes(1), challenge: fixedBytes(seedBytes + memberSetBytes(n)) },
    check: {
      seed,
      rest: u64(proof),
      have: fixedBytes(1),
      proven: fixedBytes(memberSetBytes(n)),
      opened: u64(n * proof),
      digest: fixedBytes(n * sha256Bytes),
    },
    distance: { opened: vector, share: u64((n * (n - 1)) / 2) },
    weight: { masked: u64(n + 1), rest: vector },
    result: { value: f32(dimension) },
  }
}

const sentToAll = new Set(['share/challenge', 'result/value'])
/** The messages that servers send once for each worker. The tag's `part` holds the worker's index. */
const perWorker = new Set(['share/have', 'check/have', 'distance/opened'])

export function describeTwoServer(dimension: number, options: MessageOptions): DescribeTag {
  const sizes = computeSizes(dimension, options)
  const codecs: Readonly<Record<string, Readonly<Record<string, Codec<unknown>>>>> = createCodecs(sizes)
  const descriptions = new Map<string, TagDescription>()
  for (const [phase, kinds] of Object.entries(codecs))
    for (const [kind, codec] of Object.entries(kinds)) {
      const name = `${phase}/${kind}`
      const audience = sentToAll.has(name) ? 'all' : 'recipients'
      if (phase !== 'check' || sizes.proof > 0)
        descriptions.set(name, { maxBytes: codec.byteLength ?? 0, codec, audience })
    }
  return (tag) => {
    const { phase, kind, round, origin, part } = tag
    const name = `${phase}/${kind}`
    if (round !== 0 || origin !== undefined || (part !== undefined) !== perWorker.has(name)) return undefined
    if (part !== undefined && part >= sizes.workers) return undefined
    return descriptions.get(name) ?? describeRendezvous(tag)
  }
}

export function tagOf(step: Step, phase: string, kind: string, part?: number): Tag {
  return { step, phase, kind, round: 0, ...(part !== undefined && { part }) }
}

export function stepTraffic(dimension: number, options: MessageOptions): Traffic {
  const sizes = computeSizes(dimension, options)
  const { workers: n, proof } = sizes
  const vector = 8 * dimension
  const seedsAndConfirmations = n * (seedBytes + 1)
  const others = n + 2
  const published = others * (seedBytes + memberSetBytes(n) + 4 * dimension)
  const betweenServers = 2 * n * vector + 4 * n * (n - 1) + 8 * (n + 1) + vector
  const fromDealer = 2 * seedBytes + 8 * correctionLength(sizes)
  const rangeCheck =
    seedsAndConfirmations + n * 8 * proof + memberSetBytes(n) + 2 * (8 * n * proof + n * sha256Bytes)
  return {
    messages: 3 + 3 * n + 2 * others + 2 * n + 3 + (proof > 0 ? 3 * n + 5 : 0),
    bytes:
      fromDealer +
      seedsAndConfirmations +
      n * vector +
      published +
      betweenServers +
      (proof > 0 ? rangeCheck : 0),
  }
}

export function maxTraffic(dimension: number, options: MessageOptions): Traffic {
  const sizes = computeSizes(dimension, options)
  const { workers: n, proof } = sizes
  const opened = 8 * n * (dimension + proof) + n * sha256Bytes
  const toFirst = opened + 2 * n + 8 * (n + 1) + 8 * dimension
  const toSecond = opened + seedBytes + 2 * memberSetBytes(n) + 4 * n * (n - 1) + 4 * dimension
  const fromDealer = seedBytes + 8 * correctionLength(sizes)
  return { messages: Math.max(3 * n + 4, n + 6), bytes: Math.max(toFirst, toSecond, fromDealer) }
}
