/**
 * DRACO's repetition code (Chen, Wang, Charles, Papailiopoulos, ICML 2018). Workers form groups of 2s+1, where s is the
 * bound f on attackers. All workers of a group compute the gradients of the same 2s+1 batches and add them in the same
 * order. At least s+1 of these workers are honest and get the same bytes, so only the correct sum can get s+1 votes.
 *
 * How the server recovers the mean gradient:
 *   1. It counts the workers' votes, which are digests of their sums, until one digest has s+1 votes in each group. No
 *      deadline is necessary.
 *   2. For each group it requests the sum from one worker that voted for the winning digest. If the worker is silent or
 *      sends another sum, the server asks the next voter. At least one of the s+1 voters is honest.
 *   3. The mean is the total of all groups' sums divided by n.
 */
import { f32 } from '../../../messaging/codec.ts'
import type { FaultKind } from '../../../messaging/fault.ts'
import type { Mesh, Milliseconds, PeerId, Step, Tag } from '../../../messaging/mesh.ts'
import { sha256, toHex } from '../../../util/digest.ts'
import { withChildSignal } from '../../../util/signal.ts'
import { gatherAnswers, sumTag, voteTag } from './messages.ts'
import type { RecoveredGradient, RecoveryContext } from './report.ts'

/**
 * Returns the indices of the 2s+1 workers in a group, where s is the bound on attackers. The group's batches have the
 * same indices: workers 3, 4 and 5 each compute batches 3, 4 and 5.
 */
export function groupMembers(group: number, s: number): readonly number[] {
  const size = 2 * s + 1
  return Array.from({ length: size }, (_, j) => group * size + j)
}

export function groupOf(worker: number, s: number): number {
  return Math.floor(worker / (2 * s + 1))
}

export function sumGradients(gradients: readonly Float32Array[]): Float32Array {
  return Float32Array.from(sumInFloat64(gradients))
}

export function meanOfSums(sums: readonly Float32Array[], n: number): Float32Array {
  return Float32Array.from(sumInFloat64(sums), (value) => value / n)
}

function sumInFloat64(vectors: readonly Float32Array[]): Float64Array {
  const sum = new Float64Array(vectors[0]?.length ?? 0)
  for (const vector of vectors)
    for (let k = 0; k < sum.length; k++) sum[k] = (sum[k] as number) + (vector[k] as number)
  return sum
}

export class GroupVote {
  readonly #s: number
  readonly #votersByDigest = new Map<string, number[]>()
  #votes = 0

  constructor(s: number) {
    this.#s = s
  }

  cast(worker: number, digest: string): void {
    this.#votes += 1
    const voters = this.#votersByDigest.get(digest)
    if (voters === undefined) this.#votersByDigest.set(digest, [worker])
    else voters.push(worker)
  }

  /**
   * The result of the vote; undefined until a majority of the group has voted for the same digest. `outvoted` lists the
   * workers that voted otherwise.
   */
  get winner():
    | { readonly digest: string; readonly voters: readonly number[]; readonly outvoted: readonly number[] }
    | undefined {
    for (const [digest, voters] of this.#votersByDigest) {
      if (voters.length <= this.#s) continue
      const outvoted = [...this.#votersByDigest.values()].filter((others) => others !== voters).flat()
      return { digest, voters, outvoted }
    }
    return undefined
  }

  /** True if no digest can still win a majority. This means that the group has more attackers than DRACO tolerates. */
  get isHopeless(): boolean {
    const remaining = 2 * this.#s + 1 - this.#votes
    const most = Math.max(0, ...[...this.#votersByDigest.values()].map((voters) => voters.length))
    return most + remaining <= this.#s
  }
}

export interface VotingOptions extends RecoveryContext {
  /** Remembers unreliable workers. Pass the same object in every step. */
  readonly history: WorkerHistory
}

/** Remembers the workers that timed out or sent a wrong sum of gradients. The server asks these workers last. */
export class WorkerHistory {
  readonly sentWrongSum = new Set<PeerId>()
  readonly timedOut = new Set<PeerId>()
  /**
   * Each worker's latest response time, so that the server can ask fast workers first. Measured only with adaptive
   * deadlines.
   */
  readonly answerMs = new Map<PeerId, number>()

  /**
   * Sorts workers by reliability, and then by speed.
   * Workers that timed out come last, because asking such a worker can cost a whole deadline.
   */
  mostReliableFirst(workers: readonly PeerId[]): PeerId[] {
    const rank = (peer: PeerId) => (this.timedOut.has(peer) ? 2 : this.sentWrongSum.has(peer) ? 1 : 0)
    const answerMs = (peer: PeerId) => this.answerMs.get(peer) ?? 0
    return workers.toSorted((a, b) => rank(a) - rank(b) || answerMs(a) - answerMs(b))
  }
}

export async function recoverByVote(
  mesh: Mesh,
  step: Step,
  options: VotingOptions,
): Promise<RecoveredGradient> {
  const { workers, f, timer, history } = options

  const groups = await timer.exchange(() => countVotes(mesh, step, options))
  const winners = groups.flatMap(({ winner }) => winner ?? [])
  if (winners.length < groups.length) {
    const refusal = `in ${groups.length - winners.length} of ${groups.length} groups no ${f + 1} workers agree: there are more than ${f} attackers`
    return { received: [], missing: workers, attackers: [], refusal }
  }
  const attackers = new Set<PeerId>()
  const blame = (peer: PeerId, kind: FaultKind, tag: Tag) => {
    mesh.blame({ peer, kind, tag })
    attackers.add(peer)
    history.sentWrongSum.add(peer)
  }
  const peersAt = (positions: readonly number[]) => positions.map((i) => workers[i] ?? '')
  for (const peer of peersAt(winners.flatMap(({ outvoted }) => outvoted)))
    blame(peer, 'AGREEMENT_OUTVOTED', voteTag(step))

  const onWrongSum = (peer: PeerId) => blame(peer, 'AGREEMENT_WRONG_PAYLOAD', sumTag(step))
  const fetched = await timer.exchange(() =>
    Promise.all(
      winners.map(({ digest, voters }) =>
        fetchSum(mesh, step, digest, peersAt(voters), { ...options, onWrongSum }),
      ),
    ),
  )
  const voters = new Set(peersAt(winners.flatMap(({ voters }) => voters)))
  const isCorrect = (peer: PeerId) => voters.has(peer) && !attackers.has(peer)
  const result = {
    received: workers.filter(isCorrect),
    missing: workers.filter((peer) => !isCorrect(peer)),
    attackers: [...attackers].sort(),
  }
  const sums = fetched.flatMap((sum) => sum ?? [])
  if (sums.length < fetched.length)
    return { ...result, refusal: 'no worker sent the sum that its group voted for' }

  return { ...result, mean: await timer.rule(() => meanOfSums(sums, workers.length)) }
}

async function countVotes(
  mesh: Mesh,
  step: Step,
  { workers, f, deadlineMs, adaptive, onProgress, signal }: VotingOptions,
): Promise<readonly GroupVote[]> {
  const groups = Array.from({ length: workers.length / (2 * f + 1) }, () => new GroupVote(f))
  await gatherAnswers(mesh, voteTag(step), {
    workers,
    deadlineMs,
    adaptive,
    onAnswer: (worker, digest) => groups[groupOf(worker, f)]?.cast(worker, toHex(digest)),
    isEnough: () => groups.every(({ winner, isHopeless }) => winner !== undefined || isHopeless),
    onWaiting: (waitingFor, stalled) =>
      onProgress?.({ step, doing: 'exchange', phase: 'gradient', waitingFor, stalled }),
    signal,
  })
  return groups
}

interface FetchOptions extends VotingOptions {
  readonly onWrongSum: (peer: PeerId) => void
}

/**
 * Fetches the gradient sum whose hash is `digest`. Asks `voters`, the workers that reported this hash, one at a time. A
 * worker that sends a wrong sum is dropped. Silent workers are retried, and the timeout doubles after each pass.
 * Returns undefined if no worker is left.
 */
async function fetchSum(
  mesh: Mesh,
  step: Step,
  digest: string,
  voters: readonly PeerId[],
  { deadlineMs, adaptive, history, dimension, onWrongSum, signal }: FetchOptions,
): Promise<Float32Array | undefined> {
  const tag = sumTag(step)
  let candidates = history.mostReliableFirst(voters)
  for (let timeoutMs = deadlineMs; candidates.length > 0; timeoutMs *= 2)
    for (const peer of candidates) {
      const askedAt = mesh.clock.now()
      const payload = await askWithTimeout(mesh, peer, tag, timeoutMs, signal)
      if (adaptive !== undefined) history.answerMs.set(peer, mesh.clock.now() - askedAt)
      if (payload === undefined) {
        history.timedOut.add(peer)
        continue
      }
      const decoded = toHex(sha256(payload)) === digest ? f32(dimension).decode(payload) : undefined
      if (decoded !== undefined && 'value' in decoded) return decoded.value
      onWrongSum(peer)
      candidates = candidates.filter((other) => other !== peer)
    }
  return undefined
}

async function askWithTimeout(
  mesh: Mesh,
  peer: PeerId,
  tag: Tag,
  timeoutMs: Milliseconds,
  parent: AbortSignal,
): Promise<Uint8Array | undefined> {
  return withChildSignal(parent, async (signal) => {
    const timeout = mesh.clock.sleep(timeoutMs, { signal }).then(() => undefined)
    const payload = await Promise.race([mesh.ask(peer, tag, { signal }), timeout])
    parent.throwIfAborted()
    return payload
  })
}
