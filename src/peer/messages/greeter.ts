/**
 * Hellos: frames in which members tell each other which steps they work on and what they have received.
 * Members send hellos when they connect and after an interruption. Recovery (src/README.md) relies on
 * them.
 *
 * A hello is one frame of JSON on a stream of its own. It needs no signature, because the connection authenticates the
 * sender, and members do not forward hellos.
 *
 *     {"roster":"<64 hex digits>","from":17,"shown":"<base64>","again":true}
 */
import type { Connection, Stream } from '@libp2p/interface'
import * as z from 'zod'
import { decodeAnnouncement, encodeAnnouncement, signatureOf } from '../../gossip/announcement.ts'
import type { VerifySignature } from '../../gossip/validate.ts'
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { toHex } from '../../util/digest.ts'
import { IdleTimer, timeoutSignal } from '../base/own-time.ts'
import { receiveFrames, sendFrame } from '../base/stream-io.ts'
import { systemClock } from '../base/system.ts'
import type { MemberStreams } from '../host/member-streams.ts'
import type { Presence } from '../host/presence.ts'
import { maxHelloBytes } from '../limits/gossip.ts'
import { digestSchema } from '../membership/swarm-document.ts'
import { RepeatedSends } from './repeated-sends.ts'

export const helloSchema = z.strictObject({
  /** The digest of the sender's roster. */
  roster: digestSchema,
  /** The step from which the sender takes part. The sender will publish no more messages for earlier steps. */
  from: z.int().min(1).max(1_000_000_000),
  /**
   * The sender's last completed step. A returning member can catch up by requesting the model of this step. Absent if
   * the protocol does not support such requests (recovery by `handover`).
   */
  completed: z.int().min(0).max(1_000_000_000).optional(),
  /**
   * The sender hands back the newest announcement that it got from the receiver, in base64. A receiver that has
   * restarted learns from it the last step in which it published.
   */
  shown: z.string().max(maxHelloBytes).optional(),
  /** Whether the receiver must send its stored announcements again. */
  again: z.boolean(),
})

/** What this peer knows about another member. All steps are 0 if nothing is known. */
export interface MemberProgress {
  /** The step from which the member takes part. The member will publish no more messages for earlier steps. */
  from: Step
  /**
   * The step of our newest message that this member has received. After a restart, this number shows how far we had
   * come.
   */
  shown: Step
  /** The latest step for which the member has signed a message. */
  reached: Step
  /** The member's last completed step, according to its hello. A returning peer can request that step's model. */
  completed: Step
  /** Whether the member has sent a hello since it connected. */
  isGreeted: boolean
}

export interface GreeterOptions {
  readonly self: PeerId
  readonly members: readonly PeerId[]
  readonly rosterDigest: Uint8Array
  readonly streams: MemberStreams
  readonly presence: Presence
  readonly verify: VerifySignature
  readonly frameTimeoutMs: Milliseconds
  /** Sends a member all announcements that it may have missed. */
  readonly catchUp: (peer: PeerId) => void
  readonly signal: AbortSignal
}

/** The pause before a hello is sent again to a member that could not receive it. */
const retryMs: Milliseconds = 200
/** The minimum interval between two resends of all stored announcements to the same member. */
const againMs: Milliseconds = 1_000

export class Greeter {
  /** What this peer knows about each other member. */
  readonly states: ReadonlyMap<PeerId, MemberProgress>
  /** Called after each change of `states`. */
  onChange: () => void = () => {}
  /** This peer's last completed step, sent in its hellos. Returning members can request the model of this step. */
  completed: Step | undefined
  readonly #options: GreeterOptions
  /**
   * The latest announcement from each member, without its payload. This peer includes the announcement in its hello to
   * that member. So a member that has restarted learns which step it had reached.
   */
  readonly #latest = new Map<PeerId, { readonly step: Step; readonly signed: Uint8Array }>()
  readonly #hellos: RepeatedSends
  readonly #mustAskAgain = new Set<PeerId>()
  /**
   * The members to which this peer has resent its announcements within the last `againMs`. The map limits the rate of
   * resends. A value of true means that the member is already waiting for the next resend.
   */
  readonly #recentlyResent = new Map<PeerId, boolean>()
  #from: Step | undefined

  constructor(options: GreeterOptions) {
    const { members, presence, signal } = options
    this.#options = options
    this.#hellos = new RepeatedSends({
      ...{ memberCount: members.length, presence, signal, pauseMs: retryMs },
      attempt: async (peer) => this.#from === undefined || this.#send(peer, this.#from),
    })
    const others = members.filter((peer) => peer !== options.self)
    this.states = new Map(
      others.map((peer) => [
        peer,
        { from: 0, shown: 0, reached: 0, completed: 0, isGreeted: false } satisfies MemberProgress,
      ]),
    )
  }

  /** Resets a member's `isGreeted` when it disconnects. Runs until the mesh closes. */
  async watchPresence(): Promise<void> {
    const { presence, signal } = this.#options
    for await (const present of presence.watch(signal)) {
      for (const [peer, state] of this.states) if (!present.has(peer)) state.isGreeted = false
      this.onChange()
    }
  }

  /**
   * Sends all members a hello, which says that this peer will publish nothing for steps before `from`. Absent members
   * get the hello when they connect.
   *
   * @param again whether the hello also asks each member to resend its recent messages
   */
  greetAll(from: Step, { again = false } = {}): void {
    this.#from = from
    for (const peer of this.states.keys()) {
      if (again) this.#mustAskAgain.add(peer)
      void this.greet(peer)
    }
  }

  /** Asks one member to resend its recent messages, and those of others. Does nothing before `greetAll`. */
  askToResend(peer: PeerId): void {
    if (this.#from === undefined) return
    this.#mustAskAgain.add(peer)
    void this.greet(peer)
  }

  /** Sends a hello to one member, if the member is connected and `greetAll` was called before. */
  async greet(peer: PeerId): Promise<void> {
    if (this.#from !== undefined) await this.#hellos.send(peer)
  }

  /**
   * Records that a member has sent an authentic message of `step`.
   *
   * @param signed the signed announcement of the message; absent if the message was refused
   */
  recordStep(peer: PeerId, step: Step, signed?: Uint8Array): void {
    const state = this.states.get(peer)
    if (signed !== undefined && step >= (this.#latest.get(peer)?.step ?? 0))
      this.#latest.set(peer, { step, signed })
    if (state === undefined || step <= state.reached) return
    state.reached = step
    this.onChange()
  }

  /** Handles an incoming stream with a hello. */
  readonly receive = async (stream: Stream, { remotePeer }: Connection): Promise<void> => {
    const peer: PeerId = remotePeer.toString()
    const timer = new IdleTimer(this.#options.frameTimeoutMs, () => stream.abort(new Error('no hello came')))
    try {
      for await (const frame of receiveFrames(stream, maxHelloBytes)) {
        this.#take(peer, helloSchema.parse(JSON.parse(new TextDecoder().decode(frame.subarray()))))
        break
      }
      await stream.close()
    } catch (error) {
      // The member sends another hello when it connects again.
      stream.abort(error instanceof Error ? error : new Error('the hello is invalid'))
    } finally {
      timer.stop()
    }
  }

  #take(peer: PeerId, { roster, from, completed = 0, shown, again }: z.infer<typeof helloSchema>): void {
    const state = this.states.get(peer)
    if (state === undefined || roster !== toHex(this.#options.rosterDigest)) return
    state.from = from
    state.completed = completed
    state.shown = Math.max(state.shown, shown === undefined ? 0 : this.#stepOfOwnAnnouncement(shown))
    // The member has ignored earlier hellos if it had another roster then.
    if (!state.isGreeted) void this.greet(peer)
    state.isGreeted = true
    if (again) void this.#resend(peer)
    this.onChange()
  }

  /**
   * Sends `peer` all stored announcements again, after `peer` has requested them in a hello.
   *
   * Resends to one member are at least `againMs` apart. An early request is delayed rather than dropped, because `peer`
   * does not repeat its request.
   */
  async #resend(peer: PeerId): Promise<void> {
    const { catchUp, signal } = this.#options
    const isPausing = this.#recentlyResent.has(peer)
    this.#recentlyResent.set(peer, true)
    if (isPausing) return
    while (this.#recentlyResent.get(peer) && !signal.aborted) {
      this.#recentlyResent.set(peer, false)
      catchUp(peer)
      await systemClock.sleep(againMs, { signal })
    }
    this.#recentlyResent.delete(peer)
  }

  /**
   * Returns the step of an announcement that this peer once sent. Members send such announcements back in their hellos,
   * so that a restarted peer learns which step it had reached.
   *
   * `text` is the announcement in base64. The result is 0 if the announcement is malformed, belongs to another roster,
   * or lacks this peer's signature.
   */
  #stepOfOwnAnnouncement(text: string): Step {
    const { self, rosterDigest, verify } = this.#options
    const announcement = decodeAnnouncement(Buffer.from(text, 'base64'))
    if (announcement === undefined) return 0
    const { envelope, signed } = announcement
    if (envelope.from !== self || toHex(envelope.rosterDigest) !== toHex(rosterDigest)) return 0
    const { message, signature } = signatureOf(signed)
    return verify(self, message, signature) === 'valid' ? envelope.tag.step : 0
  }

  async #send(peer: PeerId, from: Step): Promise<boolean> {
    const { streams, rosterDigest, frameTimeoutMs } = this.#options
    const stream = await streams.open(peer, 'hello', frameTimeoutMs)
    if (stream === undefined) return false
    const latest = this.#latest.get(peer)
    const again = this.#mustAskAgain.delete(peer)
    const hello: z.infer<typeof helloSchema> = {
      roster: toHex(rosterDigest),
      from,
      completed: this.completed,
      ...(latest && { shown: Buffer.from(encodeAnnouncement(latest.signed)).toString('base64') }),
      again,
    }
    try {
      sendFrame(stream, Buffer.from(JSON.stringify(hello)))
      await stream.close({ signal: timeoutSignal(frameTimeoutMs) })
      return true
    } catch (error) {
      if (again) this.#mustAskAgain.add(peer)
      stream.abort(error instanceof Error ? error : new Error('the hello was not sent'))
      return false
    }
  }
}
