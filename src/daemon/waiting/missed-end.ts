/**
 * Notices that a member waits for members that have finished and left. From outside, that looks like an outage, after
 * which the run would go on. So a member tells its operator what to check, and gives up only on the others' own word.
 */
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import type { Log } from '../../util/log.ts'
import type { StatusTracker } from '../status/status-tracker.ts'

/** Members that have left may only be restarting, and a finished one then offers its model. */
const restartMs: Milliseconds = 10_000

export interface MissedEndOptions {
  readonly self: PeerId
  /** `end` is the last step, if the members have ended the run early. */
  readonly roster: () => { readonly members: readonly PeerId[]; readonly f: number; readonly end?: Step }
  /** The members that have said that they have taken the last round. */
  readonly finished: ReadonlySet<PeerId>
  /** Whether the protocol lets a member get the model after an absence. */
  readonly canReturn: boolean
  readonly tracker: Pick<StatusTracker, 'isStalled' | 'isLoading' | 'isDone' | 'isConnected' | 'waitingFor'>
  readonly log: Log
}

export class MissedEnd {
  readonly #options: MissedEndOptions
  #aloneSince: Milliseconds | undefined
  #cutOffSince: Milliseconds | undefined
  #isLongCutOff = false
  #hasAdvised = false

  constructor(options: MissedEndOptions) {
    this.#options = options
  }

  /**
   * The remedy, while the run may have ended without this member. That does not need a stall: a member that wakes from
   * sleep measures a very long round, and gives the others as long before it reports one.
   */
  get advice(): string | undefined {
    const { canReturn, tracker, roster } = this.#options
    if (!canReturn || !this.#mayBeLeft() || !(tracker.isStalled || this.#isLongCutOff)) return undefined

    const end =
      roster().end === undefined
        ? 'Members leave when they finish, so the run may have ended without this member'
        : 'The members have ended the run early, and may have left'
    return `${end}. If medoid status says "finished" at another member, start that member again and leave this member running: it then receives the final model.`
  }

  /** Call this at intervals. Logs `advice` once each time that it begins to apply. */
  update(now: Milliseconds): void {
    const { members, f } = this.#options.roster()
    const isCutOff = this.#mayBeLeft() && members.filter((peer) => this.#isAbsent(peer)).length > f
    this.#cutOffSince = isCutOff ? (this.#cutOffSince ?? now) : undefined
    this.#isLongCutOff = now - (this.#cutOffSince ?? now) >= restartMs

    const { advice } = this
    if (advice !== undefined && !this.#hasAdvised) this.#options.log.warn(advice)
    this.#hasAdvised = advice !== undefined
  }

  /** Call this at intervals. Returns whether this member should give up. */
  isDue(now: Milliseconds): boolean {
    const { self, roster, finished, tracker } = this.#options
    const { members, f } = roster()

    // Up to f members may be attackers, or may have missed the end too.
    const connected = members.filter((peer) => peer !== self && tracker.isConnected(peer))
    const isAlone = tracker.isStalled && !tracker.isDone && connected.length <= f
    this.#aloneSince = isAlone ? (this.#aloneSince ?? now) : undefined
    if (this.#aloneSince === undefined) return false

    const isEndCertain = members.filter((peer) => finished.has(peer)).length > f
    const isAnyBack = connected.some((peer) => finished.has(peer))
    return isEndCertain && !isAnyBack && now - this.#aloneSince >= restartMs
  }

  /** Whether this member waits for members that may have left. */
  #mayBeLeft(): boolean {
    const { self, roster, tracker } = this.#options
    if (tracker.isLoading || tracker.isDone) return false

    const { members, f } = roster()
    const awaited = tracker.waitingFor.filter((peer) => peer !== self)
    // A dead connection can look open for a minute or more, and n - f members can finish on their own.
    return awaited.some((peer) => this.#isAbsent(peer)) || awaited.length >= members.length - f
  }

  #isAbsent(peer: PeerId): boolean {
    const { self, tracker } = this.#options
    return peer !== self && !tracker.isConnected(peer)
  }
}
