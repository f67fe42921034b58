/**
 * Lets two servers compute on the workers' vectors without seeing them. The vectors are the rows of a matrix X. Each
 * server holds a secret share: a random-looking matrix. The two shares add up to X.
 *
 * Each server can add shares on its own, but multiplying secrets needs help. So the servers also hold shares of a
 * random mask U (correlated-randomness.ts), and reveal E = X - U to each other. E tells them nothing about X. But
 * X = E + U, so a product with X splits into terms that each server can compute from E and its own shares.
 *
 * Some terms, such as E E^T, are known to both servers. If both added the term to their shares, the result would
 * contain it twice. So only the first server adds it.
 *
 * The rows of X and E are zero for workers that do not take part.
 */
import type { PeerId } from '../../../messaging/mesh.ts'
import { sha256Bytes } from '../../../util/digest.ts'
import type { ServerRandomness } from './correlated-randomness.ts'
import { hashResidual, rangeResidual, signedSumCount } from './range-check.ts'
import type { Ring, Words } from './ring/ring.ts'
import type { StepChannel } from './step-channel.ts'

export interface ServerSide {
  readonly isFirst: boolean
  readonly other: PeerId
  readonly randomness: ServerRandomness
}

/**
 * Reveals the workers' masked vectors to both servers, and returns them. A masked vector is the secret vector minus a
 * random mask. The two servers reveal it by swapping their shares.
 *
 * For a worker that is missing from `shares`, the result is all zeros.
 */
export async function openMaskedRows(
  channel: StepChannel,
  { other, randomness }: ServerSide,
  shares: ReadonlyMap<PeerId, Words>,
): Promise<readonly Words[]> {
  const { ring, roles, sizes } = channel.context
  return Promise.all(
    roles.workers.map((peer, i) => {
      const share = shares.get(peer)
      if (share === undefined) return new Uint32Array(2 * sizes.dimension)
      const masked = ring.subtract(share, randomness.row(i))
      return channel.open(channel.tag('distance', 'opened', i), masked, other, channel.codecs.distance.opened)
    }),
  )
}

export interface RangeProofs {
  readonly shares: ReadonlyMap<PeerId, Words>
  readonly proofs: ReadonlyMap<PeerId, Words>
  readonly challenge: Uint8Array
  readonly bits: number
}

export async function checkRanges(
  channel: StepChannel,
  { isFirst, other, randomness }: ServerSide,
  { shares, proofs, challenge, bits }: RangeProofs,
): Promise<readonly PeerId[]> {
  const { mesh, ring, roles, sizes } = channel.context
  const { workers: n, proof: length } = sizes
  const candidates = roles.workers.flatMap((peer, worker) => {
    const [vector, proof] = [shares.get(peer), proofs.get(peer)]
    return vector === undefined || proof === undefined ? [] : [{ peer, worker, vector, proof }]
  })

  const masked = new Uint32Array(2 * n * length)
  for (const { worker, proof } of candidates)
    masked.set(ring.subtract(proof, randomness.proofMask(worker)), 2 * worker * length)
  const opened = await channel.open(
    channel.tag('check', 'opened'),
    masked,
    other,
    channel.codecs.check.opened,
  )

  // A correct proof has the residual zero (`rangeResidual`). Only then do both servers compute the same digest.
  const sums = ring.project(
    challenge,
    signedSumCount,
    candidates.map(({ vector }) => vector),
  )
  const digests = new Uint8Array(n * sha256Bytes)
  for (const [k, { worker, proof }] of candidates.entries()) {
    const share = {
      sums: sums[k] ?? new Uint32Array(2 * signedSumCount),
      proof,
      mask: randomness.proofMask(worker),
      squares: randomness.squaredProofMask(worker),
      opened: opened.subarray(2 * worker * length, 2 * (worker + 1) * length),
    }
    const residual = rangeResidual(ring, share, bits, isFirst)
    digests.set(hashResidual(ring, residual, isFirst), worker * sha256Bytes)
  }
  const tag = channel.tag('check', 'digest')
  await channel.send(tag, digests, other)
  const otherDigests = await channel.receive(tag, other, channel.codecs.check.digest)
  const isInRange = (worker: number) =>
    digests
      .subarray(worker * sha256Bytes, (worker + 1) * sha256Bytes)
      .every((byte, k) => byte === otherDigests[worker * sha256Bytes + k])
  for (const { peer, worker } of candidates)
    if (!isInRange(worker)) mesh.blame({ peer, kind: 'AGREEMENT_OUT_OF_RANGE', tag })
  return candidates.filter(({ worker }) => isInRange(worker)).map(({ peer }) => peer)
}

/** One worker's vector minus its random mask. Both servers know this difference. `worker` is the worker's index. */
export interface MaskedRow {
  readonly worker: number
  readonly opened: Words
}

export function selectRows(
  workers: readonly PeerId[],
  accepted: readonly PeerId[],
  opened: readonly Words[],
): readonly MaskedRow[] {
  return workers.flatMap((peer, worker) =>
    accepted.includes(peer) ? [{ worker, opened: opened[worker] as Words }] : [],
  )
}

/**
 * Returns this server's secret share of the squared distances between the workers' vectors, in the order of
 * `pairIndex`. Pairs with a worker that is not in `rows` get 0.
 *
 * Let X be the vectors and U their random masks. Both servers know E = X - U. Each server computes its share of:
 * 1. the inner products G = X X^T = E E^T + E U^T + U E^T + U U^T;
 * 2. the squared distances D_ij = G_ii + G_jj - 2 G_ij.
 *
 * A server must never send its share of G. The other server would add its own share and learn all inner products, which
 * reveal more than the distances do.
 */
export function computeDistanceShares(
  ring: Ring,
  rows: readonly MaskedRow[],
  { row, gram }: Pick<ServerRandomness, 'row' | 'gram'>,
  { workers: n, isFirst }: { readonly workers: number; readonly isFirst: boolean },
): Words {
  const m = rows.length
  const opened = rows.map((one) => one.opened)
  // `crossed` is this server's share of E U^T. `known` is E E^T, which only the first server adds. Both are [m * m].
  const crossed = ring.products(
    opened,
    rows.map(({ worker }) => row(worker)),
  )
  const known = isFirst ? ring.products(opened, opened) : new Uint32Array(2 * m * m)
  const at = (matrix: Words, size: number, pairs: readonly Pair[]) =>
    pickElements(matrix, pairs, ({ i, j }) => i * size + j)
  const gramAt = (pairs: readonly Pair[]) => {
    const transposed = pairs.map(({ i, j }) => ({ i: j, j: i }))
    const byWorker = pairs.map(({ i, j }) => ({ i: rows[i]?.worker ?? 0, j: rows[j]?.worker ?? 0 }))
    const bothCrossed = ring.add(at(crossed, m, pairs), at(crossed, m, transposed))
    return ring.add(ring.add(bothCrossed, at(known, m, pairs)), at(gram, n, byWorker))
  }
  const pairs = listPairs(m)
  const products = gramAt(pairs)
  const squares = ring.add(
    gramAt(pairs.map(({ i }) => ({ i, j: i }))),
    gramAt(pairs.map(({ j }) => ({ i: j, j }))),
  )
  const distances = ring.subtract(squares, ring.add(products, products))
  const allPairs = new Uint32Array(n * (n - 1))
  for (const [k, { i, j }] of pairs.entries()) {
    const index = pairIndex(rows[i]?.worker ?? 0, rows[j]?.worker ?? 0, n)
    allPairs.set(distances.subarray(2 * k, 2 * k + 2), 2 * index)
  }
  return allPairs
}

/**
 * A server's inputs for computing its secret share of the weighted sum of the workers' vectors. The two servers' shares
 * add up to the weighted sum.
 */
export interface WeightedSumInput {
  /** Each worker's vector minus its random mask. Both servers know these differences. */
  readonly maskedVectors: readonly Words[]
  /** The weight of each vector, minus the weight's random mask. Both servers know these differences. */
  readonly maskedWeights: Words
  readonly randomness: Pick<ServerRandomness, 'row' | 'weighted'>
}

/**
 * Returns the first server's secret share of the weighted sum of the workers' vectors.
 *
 * The vectors are E + U, where E is `maskedVectors` and U is their mask. The weights are q + u, where q is
 * `maskedWeights` and u is their mask. So the weighted sum has four terms:
 * - q^T E, which the first server computes;
 * - u^T E, which the second server computes, because only the second server knows u;
 * - q^T U, of which each server computes a share from its share of U;
 * - u^T U, of which each server already holds a share (`randomness.weighted`).
 */
export function firstWeightedSum(
  ring: Ring,
  { maskedVectors, maskedWeights, randomness }: WeightedSumInput,
): Words {
  const rows = maskedVectors.map((_, i) => randomness.row(i))
  return ring.add(
    ring.add(ring.weigh(maskedWeights, maskedVectors), ring.weigh(maskedWeights, rows)),
    randomness.weighted,
  )
}

/**
 * Returns the second server's secret share of the weighted sum of the workers' vectors. For the formula, see
 * `firstWeightedSum`.
 *
 * @param weightMask the random mask that hides the rule's weights from the first server
 */
export function secondWeightedSum(
  ring: Ring,
  { maskedVectors, maskedWeights, randomness }: WeightedSumInput,
  weightMask: Words,
): Words {
  const rows = maskedVectors.map((_, i) => randomness.row(i))
  return ring.add(
    ring.add(ring.weigh(maskedWeights, rows), ring.weigh(weightMask, maskedVectors)),
    randomness.weighted,
  )
}

interface Pair {
  readonly i: number
  readonly j: number
}

function listPairs(n: number): Pair[] {
  return Array.from({ length: n }, (_, i) =>
    Array.from({ length: n - 1 - i }, (_, k) => ({ i, j: i + 1 + k })),
  ).flat()
}

/** Returns the position of the pair (i, j) in the list of all pairs with i < j < n: (0,1), (0,2), .., (1,2), .. */
export function pairIndex(i: number, j: number, n: number): number {
  return i * n - (i * (i + 1)) / 2 + j - i - 1
}

function pickElements(matrix: Words, pairs: readonly Pair[], indexOf: (pair: Pair) => number): Words {
  const elements = new Uint32Array(2 * pairs.length)
  for (const [k, pair] of pairs.entries()) {
    const start = 2 * indexOf(pair)
    elements.set(matrix.subarray(start, start + 2), 2 * k)
  }
  return elements
}
