/** The deadline of one exchange. It is fixed or adaptive, patience can extend it, and the pacemaker can cut it short. */
import type { CollectOptions } from '../exchange-types.ts'
import type { Clock, Mesh, Milliseconds, PeerId, Tag } from '../mesh.ts'
import { type AdaptiveDeadline, exchangeKind } from './adaptive-deadline.ts'
import type { PacedExchange } from './pacemaker.ts'
import type { PatientExchange } from './patience.ts'

export class ExchangeDeadline {
  readonly adaptive: AdaptiveDeadline | undefined
  readonly paced: PacedExchange | undefined
  readonly patient: PatientExchange | undefined
  readonly #clock: Clock
  readonly #fixedMs: Milliseconds
  readonly #beganAt: Milliseconds

  /** Begins to time the exchange. */
  constructor(mesh: Mesh, tag: Tag, { from, wait, quorum }: CollectOptions<unknown>) {
    this.#clock = mesh.clock
    this.#fixedMs = 'deadlineMs' in wait ? wait.deadlineMs : Number.POSITIVE_INFINITY
    this.#beganAt = mesh.clock.now()
    if (wait.policy !== 'synchronous') return

    const isAmongAll = from.length === mesh.members.length
    const pacemaker = isAmongAll ? wait.pacemaker : undefined
    // Under a fixed deadline, servers and workers count on each other's timing.
    const patience = wait.adaptive || isAmongAll ? wait.patience : undefined
    // Without a pacemaker, attackers could multiply the waits for slow members from round to round.
    const usualTimes = pacemaker ? wait.usualTimes : undefined

    this.adaptive = wait.adaptive
    this.adaptive?.begin(exchangeKind(tag), this.#beganAt, pacemaker !== undefined)
    this.paced = pacemaker?.begin(mesh, tag, this.adaptive?.graceMs(patience?.ownRatio))
    this.patient = patience?.begin({ tag, quorum, usualTimes })
  }

  /** Whether `endsAt` gives the deadline. Otherwise it is a fixed time after the beginning. */
  get canMove(): boolean {
    return this.adaptive !== undefined || this.paced !== undefined || this.patient !== undefined
  }

  /** How long the exchange may go without a quorum before it counts as stalled. */
  get stallMs(): Milliseconds {
    return this.adaptive?.stallMs ?? this.#fixedMs
  }

  /** Records a message, valid or not. */
  arrived(peer: PeerId): void {
    this.adaptive?.arrived(peer, this.#clock.now())
    this.paced?.arrived(peer)
  }

  excuse(peer: PeerId): void {
    this.adaptive?.excuse(peer, this.#clock.now())
    this.paced?.arrived(peer)
  }

  /** Returns how many of `awaited` still work within an extension. Call this while there is no quorum. */
  countWorking(awaited: readonly PeerId[]): number {
    return this.patient?.extend(awaited, this.#beganAt + this.stallMs).length ?? 0
  }

  /** Returns when the exchange goes on without `awaited`. It also measures the pace, so call it even if they are none. */
  endsAt(awaited: readonly PeerId[], quorumAt: Milliseconds): Milliseconds {
    const usual = this.adaptive?.endsAt(awaited, this.#clock.now()) ?? this.#fixedEnd(quorumAt)
    const extended = Math.max(usual, ...(this.patient?.extend(awaited, usual) ?? []))

    // An attacker can answer all members but this one. They go on, and this member would miss their next deadline if it
    // waited for its own. So once f + 1 members have gone on, the pacemaker overrides every extension.
    return Math.min(extended, this.paced?.endsAt(awaited) ?? extended)
  }

  /**
   * Charges the wait to the members that have caused it.
   *
   * @param silent the members that have sent no value, although they were connected
   */
  end(silent: readonly PeerId[], awaited: readonly PeerId[]): void {
    this.adaptive?.end(this.#clock.now())
    this.paced?.end()
    this.patient?.end(silent, awaited)
  }

  /**
   * Attackers may still hold an honest member in the previous exchange. It is released only when this exchange's quorum
   * overtakes it, and then needs time to finish and to send. So a late quorum moves a fixed deadline too.
   */
  #fixedEnd(quorumAt: Milliseconds): Milliseconds {
    return Math.max(this.#beganAt + this.#fixedMs, quorumAt + 0.75 * this.#fixedMs)
  }
}
