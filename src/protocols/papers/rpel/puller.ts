/**
 * Requests the models of some members, and gathers the answers until a deadline.
 *
 * A puller differs from `collect` (messaging/exchange.ts) in two ways:
 * - It never waits past the deadline, because all the queried members may be silent.
 * - Requests stay open after the deadline, to tell late members from silent ones.
 */

import type { Codec } from '../../../messaging/codec.ts'
import type { AdaptiveDeadline } from '../../../messaging/deadlines/adaptive-deadline.ts'
import type { Attendance } from '../../../messaging/deadlines/attendance.ts'
import type { ExchangeResult } from '../../../messaging/exchange.ts'
import type { Mesh, Milliseconds, PeerId, Tag } from '../../../messaging/mesh.ts'
import { abortable, withChildSignal } from '../../../util/signal.ts'
import { LenientAttendance } from '../lenient-attendance.ts'

export interface PullerOptions<T> {
  readonly codec: Codec<T>
  readonly deadlineMs: Milliseconds
  /** Decides how long to wait for the members' answers. If absent, the fixed `deadlineMs` applies. */
  readonly adaptive?: AdaptiveDeadline | undefined
  /**
   * Tracks the members that are often silent. The puller still asks them, but stops waiting for them once it has
   * `quorum` answers.
   */
  readonly attendance: Attendance
  readonly signal: AbortSignal
}

export interface PullModelsOptions {
  readonly from: readonly PeerId[]
  readonly quorum: number
  readonly onWaiting?: (waitingFor: readonly PeerId[], stalled: boolean) => void
  /** Unanswered requests end when this signal aborts. They may stay open long after the deadline. */
  readonly requestSignal: AbortSignal
}

export class Puller<T> {
  readonly #mesh: Mesh
  readonly #options: PullerOptions<T>
  readonly #attendance: LenientAttendance

  constructor(mesh: Mesh, options: PullerOptions<T>) {
    this.#mesh = mesh
    this.#options = options
    this.#attendance = new LenientAttendance(options.attendance)
  }

  async pull(
    tag: Tag,
    { from, quorum, onWaiting, requestSignal }: PullModelsOptions,
  ): Promise<ExchangeResult<T>> {
    const mesh = this.#mesh
    const attendance = this.#attendance
    const { codec, deadlineMs, adaptive, signal: parent } = this.#options
    const values = new Map<PeerId, T>()
    const invalid = new Set<PeerId>()
    let connected: ReadonlySet<PeerId> | undefined
    let isOver = false

    const isMissing = (peer: PeerId) => !values.has(peer) && !invalid.has(peer)
    const isWaitedFor = (peer: PeerId) =>
      values.size < quorum || (connected?.has(peer) !== false && attendance.isWaitedFor(peer))
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    let setAwaited: ((peers: readonly PeerId[]) => Promise<void>) | undefined
    const check = () => {
      const waitingFor = from.filter((peer) => isMissing(peer) && isWaitedFor(peer))
      setAwaited?.(waitingFor).catch(reject)
      if (waitingFor.length === 0) resolve()
      else onWaiting?.(waitingFor, false)
    }
    const request = async (peer: PeerId) => {
      const payload = await mesh.ask(peer, tag, { signal: requestSignal })
      attendance.noteMessage(peer)
      if (isOver) return
      const decoded = codec.decode(payload)
      if ('value' in decoded) values.set(peer, decoded.value)
      else {
        invalid.add(peer)
        mesh.blame({ peer, kind: decoded.fault, tag })
      }
      check()
    }
    await withChildSignal(parent, async (signal) => {
      const watchConnections = async () => {
        for await (const members of mesh.presence({ signal })) {
          if (signal.aborted) return
          connected = members
          check()
        }
      }
      setAwaited = adaptive?.watch(from, mesh.clock, signal, resolve)
      const ignoreFailure = () => {}
      for (const peer of from) request(peer).catch(ignoreFailure)
      watchConnections().catch(reject)
      if (adaptive === undefined) mesh.clock.sleep(deadlineMs, { signal }).then(resolve, reject)
      await abortable(promise, signal)
    })
    isOver = true

    for (const peer of from) {
      if (values.has(peer)) attendance.recordReceived(peer)
      else if (!invalid.has(peer)) attendance.recordMissed(peer)
    }
    return {
      received: from.flatMap((peer) => {
        const value = values.get(peer)
        return value === undefined ? [] : [{ peer, value }]
      }),
      missing: from.filter((peer) => !values.has(peer)),
      invalid: from.filter((peer) => invalid.has(peer)),
    }
  }
}
