/** Requests the servers' models of a step: from one server after the other, or from all at once. */

import { f32 } from '../../../messaging/codec.ts'
import type { Attendance } from '../../../messaging/deadlines/attendance.ts'
import type { ExchangeResult } from '../../../messaging/exchange.ts'
import type { Mesh, Milliseconds, PeerId, Tag } from '../../../messaging/mesh.ts'
import { Channel } from '../../../util/channel.ts'
import { abortable, withChildSignal } from '../../../util/signal.ts'

export interface ServerQueryOptions {
  readonly dimension: number
  /** How long to wait for an answer before the next server is asked too. */
  readonly deadlineMs: Milliseconds
  /**
   * Longest time from the first request until the worker gives up. It includes the time that honest servers may need to
   * reach the step.
   */
  readonly totalMs: Milliseconds
  readonly attendance: Attendance
  readonly signal: AbortSignal
}

export interface ServerAnswer {
  readonly server: PeerId
  /**
   * The server's model: one value for each parameter. Undefined if the server sent an invalid model, which is reported
   * as a fault.
   */
  readonly theta: Float32Array | undefined
}

/**
 * Asks the servers for their model, one server at a time.
 *
 * If a server has not answered within `deadlineMs`, the next server is asked. The earlier request stays open, so a late
 * answer is still used.
 */
export class ServerQuery {
  readonly #mesh: Mesh
  readonly #tag: Tag
  readonly #options: ServerQueryOptions
  readonly #endsAt: Milliseconds
  readonly #end = new AbortController()
  /** Servers that have not been asked yet, in the order in which they will be asked. */
  readonly #remaining: PeerId[]
  readonly #askedAt = new Map<PeerId, Milliseconds>()
  /** Servers that have been asked, but have not answered. */
  readonly #pending = new Set<PeerId>()
  readonly #answers = new Channel<{ readonly server: PeerId; readonly payload: Uint8Array }>()

  /** @param order the servers in the order in which to ask them; at least one */
  constructor(mesh: Mesh, tag: Tag, order: readonly PeerId[], options: ServerQueryOptions) {
    this.#mesh = mesh
    this.#tag = tag
    this.#options = options
    this.#endsAt = mesh.clock.now() + options.totalMs
    this.#remaining = [...order]
  }

  /** Number of servers asked so far. */
  get asked(): number {
    return this.#askedAt.size
  }

  /**
   * Asks one more server, and returns the next answer from any server that has been asked so far.
   *
   * Returns undefined when the time for the whole query is up. That time is the option `totalMs`, counted from the
   * creation of this object. Rejects when the signal aborts.
   */
  async next(): Promise<ServerAnswer | undefined> {
    const { deadlineMs, signal: parent } = this.#options
    const answer = this.#answers.next()
    this.#askNext()
    while (this.#mesh.clock.now() < this.#endsAt) {
      const first = await withChildSignal(parent, (signal) =>
        abortable(Promise.race([answer, this.#mesh.clock.sleep(deadlineMs, { signal })]), signal),
      )
      if (first?.value !== undefined) return this.#accept(first.value)
      this.#askNext()
    }
    return undefined
  }

  /** Cancels all pending requests. */
  close(): void {
    this.#end.abort(new DOMException('no longer needed', 'AbortError'))
  }

  #askNext(): void {
    const server = this.#remaining.shift()
    if (server === undefined) return
    this.#askedAt.set(server, this.#mesh.clock.now())
    this.#pending.add(server)
    const signal = AbortSignal.any([this.#options.signal, this.#end.signal])
    this.#mesh.ask(server, this.#tag, { signal }).then(
      (payload) => this.#answers.push({ server, payload }),
      () => {},
    )
  }

  #accept({ server, payload }: { readonly server: PeerId; readonly payload: Uint8Array }): ServerAnswer {
    const { dimension, deadlineMs, attendance } = this.#options
    this.#pending.delete(server)
    attendance.recordReceived(server)
    // This server answered within the deadline, so it had its model when it was asked. Servers that were asked
    // earlier could have answered too, so they count as silent.
    const askedAt = this.#askedAt.get(server) ?? 0
    if (this.#mesh.clock.now() - askedAt < deadlineMs)
      for (const silent of this.#pending)
        if ((this.#askedAt.get(silent) ?? 0) < askedAt) {
          this.#pending.delete(silent)
          attendance.recordMissed(silent)
        }
    return { server, theta: decodeModel(this.#mesh, server, this.#tag, dimension, payload) }
  }
}

export interface AskAllOptions {
  /** The servers to ask, in the order of the member list. */
  readonly servers: readonly PeerId[]
  /** Models that this worker has already received, by server. */
  readonly known: ReadonlyMap<PeerId, Float32Array>
  /** Number of models after which the worker stops waiting. */
  readonly quorum: number
  readonly dimension: number
  readonly deadlineMs: Milliseconds
  readonly signal: AbortSignal
}

/** Asks all servers at once. Returns the first `quorum` models, or fewer models if the deadline passes. */
export async function askAllServers(
  mesh: Mesh,
  tag: Tag,
  { servers, known, quorum, dimension, deadlineMs, signal: parent }: AskAllOptions,
): Promise<ExchangeResult<Float32Array>> {
  const models = new Map(known)
  const invalid = new Set<PeerId>()
  await withChildSignal(parent, async (signal) => {
    const { promise: end, resolve, reject } = Promise.withResolvers<void>()
    const endIfEnough = () => models.size >= quorum && resolve()
    const ask = async (server: PeerId) => {
      const payload = await mesh.ask(server, tag, { signal })
      if (signal.aborted) return
      const model = decodeModel(mesh, server, tag, dimension, payload)
      if (model === undefined) invalid.add(server)
      else models.set(server, model)
      endIfEnough()
    }
    endIfEnough()
    for (const server of servers) if (!models.has(server)) ask(server).catch(reject)
    await abortable(Promise.race([end, mesh.clock.sleep(deadlineMs, { signal })]), signal)
  })
  return {
    received: servers.flatMap((peer) => {
      const value = models.get(peer)
      return value === undefined ? [] : [{ peer, value }]
    }),
    missing: servers.filter((peer) => !models.has(peer)),
    invalid: servers.filter((peer) => invalid.has(peer)),
  }
}

/** Returns a copy of the model in `payload`, because the worker keeps models longer than the mesh keeps payloads. */
function decodeModel(
  mesh: Mesh,
  server: PeerId,
  tag: Tag,
  dimension: number,
  payload: Uint8Array,
): Float32Array | undefined {
  const decoded = f32(dimension).decode(payload)
  if ('value' in decoded) return decoded.value.slice()
  mesh.blame({ peer: server, kind: decoded.fault, tag })
  return undefined
}
