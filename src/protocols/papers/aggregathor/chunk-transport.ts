/**
 * Sends gradients in chunks over a transport that may lose chunks, and gathers the chunks that arrive.
 *
 * The server waits for missing chunks until a deadline, and then treats them as lost. It can go on only if it has heard
 * from a quorum of workers. Otherwise it extends the deadline, and asks each silent worker for its first chunk over a
 * reliable connection. So heavy losses delay the server, but do not stop it.
 */

import { f32 } from '../../../messaging/codec.ts'
import type { AdaptiveDeadline } from '../../../messaging/deadlines/adaptive-deadline.ts'
import type { Attendance } from '../../../messaging/deadlines/attendance.ts'
import type { CollectOptions } from '../../../messaging/exchange.ts'
import type { Delivery, Mesh, Milliseconds, PeerId, Step } from '../../../messaging/mesh.ts'
import { abortable, withChildSignal } from '../../../util/signal.ts'
import {
  type Chunking,
  chunkRange,
  chunksPerGradient,
  chunkTag,
  chunkTagPattern,
  PartialVector,
} from './chunks.ts'

export async function sendChunks(
  mesh: Mesh,
  server: PeerId,
  step: Step,
  gradient: Float32Array,
  chunking: Chunking,
): Promise<void> {
  const first = chunkRange(chunking, 0).to
  // If the server has received no chunk of this worker, it requests the first chunk.
  mesh.offer(chunkTag(step, 0), f32(first).encode(gradient.subarray(0, first)))
  for (let part = 0; part < chunksPerGradient(chunking); part++) {
    const { from, to } = chunkRange(chunking, part)
    const payload = f32(to - from).encode(gradient.subarray(from, to))
    await mesh.publish(chunkTag(step, part), payload, { to: [server], lossy: true })
  }
}

export interface GatherChunksOptions
  extends Pick<CollectOptions<unknown>, 'from' | 'quorum' | 'onWaiting' | 'signal'> {
  readonly chunking: Chunking
  readonly deadlineMs: Milliseconds
  /** A deadline that adapts to the pace of the swarm. If set, it replaces the fixed `deadlineMs`. */
  readonly adaptive?: AdaptiveDeadline | undefined
  readonly attendance: Attendance
}

export interface GatheredChunks {
  readonly vectors: readonly (readonly [PeerId, PartialVector])[]
  /** The workers that sent an invalid chunk. All their chunks are discarded. */
  readonly invalid: readonly PeerId[]
}

export async function gatherChunks(
  mesh: Mesh,
  step: Step,
  options: GatherChunksOptions,
): Promise<GatheredChunks> {
  const { from: workers, deadlineMs, adaptive, attendance, quorum, onWaiting } = options
  const inbox = new ChunkInbox(mesh, options)
  let present: ReadonlySet<PeerId> = new Set(workers)
  let isOver = false
  const isWaitedFor = (peer: PeerId) =>
    inbox.isIncomplete(peer) && present.has(peer) && attendance.isWaitedFor(peer)

  await withChildSignal(options.signal, async (signal) => {
    const { promise: end, resolve, reject } = Promise.withResolvers<void>()
    const setAwaited = adaptive?.watch(workers, mesh.clock, signal, () => endIfEnough(true))
    const endIfEnough = (isLate = false): void => {
      if (inbox.senders >= quorum) setAwaited?.(workers.filter(isWaitedFor)).catch(reject)
      isOver = inbox.senders >= quorum && (isLate || !workers.some(isWaitedFor))
      if (isOver) resolve()
      else onWaiting?.(workers.filter(isWaitedFor), isLate)
    }
    const receiveChunks = async () => {
      for await (const delivery of mesh.listen(chunkTagPattern(step), { signal })) {
        if (isOver) return
        if (inbox.take(delivery)) endIfEnough()
      }
    }
    const watchPresence = async () => {
      for await (const now of mesh.presence({ signal })) {
        if (isOver) return
        present = now
        endIfEnough()
      }
    }
    const requestFirstChunk = async (peer: PeerId) => {
      const tag = chunkTag(step, 0)
      const payload = await mesh.ask(peer, tag, { signal }).catch(() => undefined)
      if (payload === undefined || isOver) return
      if (inbox.take({ from: peer, tag, payload })) endIfEnough()
    }
    const watchDeadlines = async () => {
      for (const requested = new Set<PeerId>(); ; ) {
        await mesh.clock.sleep(adaptive?.stallMs ?? deadlineMs, { signal })
        if (isOver || signal.aborted) return
        if (adaptive === undefined || inbox.senders < quorum) endIfEnough(true)
        if (isOver) return
        for (const peer of workers.filter((peer) => inbox.isSilent(peer))) {
          if (!requested.has(peer)) requestFirstChunk(peer).catch(reject)
          requested.add(peer)
        }
      }
    }
    for (const source of [receiveChunks(), watchPresence(), watchDeadlines()]) source.catch(reject)
    await abortable(end, signal)
  })

  const gathered = inbox.gathered()
  for (const [peer] of gathered.vectors) attendance.recordReceived(peer)
  for (const peer of workers.filter((peer) => inbox.isSilent(peer)))
    if (adaptive !== undefined && !attendance.isWaitedFor(peer)) attendance.recordSkipped(peer)
    else attendance.recordMissed(peer)
  return gathered
}

class ChunkInbox {
  readonly #mesh: Mesh
  readonly #chunking: Chunking
  readonly #workers: readonly PeerId[]
  readonly #isWorker: ReadonlySet<PeerId>
  readonly #vectors = new Map<PeerId, PartialVector>()
  readonly #invalid = new Set<PeerId>()

  constructor(mesh: Mesh, { chunking, from }: Pick<GatherChunksOptions, 'chunking' | 'from'>) {
    this.#mesh = mesh
    this.#chunking = chunking
    this.#workers = from
    this.#isWorker = new Set(from)
  }

  get senders(): number {
    return this.#vectors.size
  }

  isSilent(peer: PeerId): boolean {
    return !this.#vectors.has(peer) && !this.#invalid.has(peer)
  }

  isIncomplete(peer: PeerId): boolean {
    return !this.#invalid.has(peer) && this.#vectors.get(peer)?.isWhole !== true
  }

  /**
   * Stores a received chunk. Returns true if the chunk could end the server's wait: a worker's first chunk, a chunk
   * that completes a gradient, or an invalid chunk.
   */
  take({ from, tag, payload }: Delivery): boolean {
    if (!this.#isWorker.has(from)) this.#mesh.blame({ peer: from, kind: 'AGREEMENT_WRONG_ROLE', tag })
    if (!this.#isWorker.has(from) || this.#invalid.has(from)) return false
    const { part = 0 } = tag
    const range = chunkRange(this.#chunking, part)
    const decoded = f32(range.to - range.from).decode(payload)
    if ('fault' in decoded) {
      this.#invalid.add(from)
      this.#vectors.delete(from)
      this.#mesh.blame({ peer: from, kind: decoded.fault, tag })
      return true
    }
    const vector = this.#vectors.get(from) ?? new PartialVector(this.#chunking)
    this.#vectors.set(from, vector)
    vector.take(part, decoded.value)
    return vector.count === 1 || vector.isWhole
  }

  gathered(): GatheredChunks {
    return {
      vectors: this.#workers.flatMap((peer) => {
        const vector = this.#vectors.get(peer)
        return vector === undefined ? [] : [[peer, vector] as const]
      }),
      invalid: this.#workers.filter((peer) => this.#invalid.has(peer)),
    }
  }
}
