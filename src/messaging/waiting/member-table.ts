/**
 * How far each member is, and until when it is *awaited*. A member is awaited while it is present, and has not said
 * that it skips the round. Only its own words and its own silence count, so no other member can end the wait for it.
 */
import type { Milliseconds, PeerId, Step } from '../mesh.ts'
import type { Quorums } from '../quorums.ts'

/**
 * What a member says about a step:
 * - `idle`: its training has crashed or is overdue. Its daemon still follows the rounds;
 * - `skips`: it sends nothing in the step, or nothing that is worth a wait.
 */
export type WorkStatement = 'working' | 'idle' | 'skips'

export interface MemberTableOptions {
  readonly quorums: Quorums
  readonly statementOf: (peer: PeerId, step: Step) => WorkStatement
  /** How long an idle member is still awaited. Its statement may be outdated, or its script may be back soon. */
  readonly graceMs: Milliseconds
  /** Returns how long a member without a connection stays present. */
  readonly silenceMs: () => Milliseconds
  /** Whether a connected member says that it is still starting. @default false */
  readonly isStarting?: (peer: PeerId) => boolean
}

interface Row {
  isConnected: boolean
  /** When its connection has ended. */
  lostAt: Milliseconds
  /** When its latest signed message has arrived, by whichever path. */
  heardAt: Milliseconds
  /** Since when it has been connected and idle. */
  idleSince: Milliseconds | undefined
  /** The latest step in which it has trained. */
  trained: Step
}

export const never = Number.POSITIVE_INFINITY
const longAgo = Number.NEGATIVE_INFINITY

export class MemberTable {
  readonly #options: MemberTableOptions
  readonly #rows: ReadonlyMap<PeerId, Row>
  #reached: Step = 0
  #resumedAt: Milliseconds = longAgo

  constructor(options: MemberTableOptions) {
    this.#options = options
    const unknown = {
      isConnected: false,
      lostAt: longAgo,
      heardAt: longAgo,
      idleSince: undefined,
      trained: 0,
    }
    this.#rows = new Map(options.quorums.members.map((peer) => [peer, { ...unknown }]))
  }

  /** The latest step in which an honest trainer has certainly trained. */
  get reached(): Step {
    return this.#reached
  }

  /** Whether f + 1 honest trainers have certainly ended `step`. */
  isSettled(step: Step): boolean {
    const { trainers, honestMajority } = this.#options.quorums
    return trainers.filter((peer) => this.#rowOf(peer).trained > step).length >= honestMajority
  }

  /** When a pause for lack of connections has ended. The other members may be about to reconnect too. */
  get resumedAt(): Milliseconds {
    return this.#resumedAt
  }

  /** Without a quorum of connections, the outage may be this member's own. That time counts as nobody's silence. */
  setConnected(connected: ReadonlySet<PeerId>, now: Milliseconds): void {
    const { trainers, allButF } = this.#options.quorums
    const wasCutOff = trainers.filter((peer) => this.isConnected(peer)).length < allButF
    for (const [peer, row] of this.#rows) {
      const isExcused = wasCutOff && row.lostAt !== longAgo
      if (isExcused) this.#resumedAt = now
      if (row.isConnected || isExcused) row.lostAt = now
      row.isConnected = connected.has(peer)
    }
  }

  /** Call this whenever a connection or a statement about `step` may have changed. */
  readStatements(step: Step, now: Milliseconds): void {
    for (const [peer, row] of this.#rows) {
      const isIdle = row.isConnected && this.#options.statementOf(peer, step) === 'idle'
      row.idleSince = isIdle ? (row.idleSince ?? now) : undefined
    }
  }

  addSignOfLife(peer: PeerId, now: Milliseconds): void {
    this.#rowOf(peer).heardAt = now
  }

  addTrained(peer: PeerId, step: Step): void {
    const row = this.#rowOf(peer)
    row.trained = Math.max(row.trained, step)
    this.#reached = this.#options.quorums.vouched((one) => this.#rowOf(one).trained)
  }

  /** Call this before `silenceMs` changes, so that a dead member costs only one wait. */
  forgetSilent(now: Milliseconds): void {
    const oldest = now - this.#options.silenceMs()
    for (const row of this.#rows.values()) {
      if (row.lostAt <= oldest) row.lostAt = longAgo
      if (row.heardAt <= oldest) row.heardAt = longAgo
    }
  }

  isConnected(peer: PeerId): boolean {
    return this.#rowOf(peer).isConnected
  }

  /**
   * Returns the time until which a message of `peer` is awaited, unless it is heard again.
   *
   * @param step the step in the message's tag. The models after a round belong to the next step
   */
  awaitedUntil(peer: PeerId, round: Step, step: Step = round): Milliseconds {
    const { statementOf, graceMs, silenceMs } = this.#options
    const { isConnected, lostAt, heardAt, idleSince = never, trained } = this.#rowOf(peer)
    const statement = statementOf(peer, step)
    // A member that stops cleanly says that it is idle, and then disconnects. Several may be restarting together.
    if (!isConnected && statement === 'idle') return Math.min(lostAt, this.#resumedAt) + graceMs
    if (!isConnected) return statement === 'working' ? Math.max(lostAt, heardAt) + silenceMs() : longAgo
    if (statement === 'skips') return longAgo
    return trained >= round ? never : idleSince + graceMs
  }

  /** Returns the time until which a broken connection to `peer`, or its restart, is worth a wait. */
  reconnectsUntil(peer: PeerId, round: Step): Milliseconds {
    const { isConnected, lostAt } = this.#rowOf(peer)
    if (this.#options.isStarting?.(peer)) return this.awaitedUntil(peer, round)
    return isConnected
      ? longAgo
      : Math.min(lostAt + this.#options.silenceMs(), this.awaitedUntil(peer, round))
  }

  /** Whether `peer` is disconnected, or takes no part in `round` by its own word. */
  isAbsent(peer: PeerId, round: Step): boolean {
    return !this.isConnected(peer) || this.#options.statementOf(peer, round) !== 'working'
  }

  #rowOf(peer: PeerId): Row {
    const row = this.#rows.get(peer)
    if (row === undefined) throw new RangeError(`${peer} is not a member`)
    return row
  }
}
