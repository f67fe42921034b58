/**
 * Asks a member for a message until the member answers. If a stream ends without an answer, opens a new stream and asks
 * again.
 */

import type { Inbox } from '../../messaging/inbox.ts'
import type { Fault, PeerId, Tag } from '../../messaging/mesh.ts'
import { isLargeSwarm } from '../../messaging/relay-times.ts'
import { abortable } from '../../util/signal.ts'
import type { BytesOrFile } from '../../util/stored-data.ts'
import { stretchFactor } from '../base/stretch-factor.ts'
import { systemClock } from '../base/system.ts'
import type { MemberStreams } from '../host/member-streams.ts'
import type { Presence } from '../host/presence.ts'
import { maxOpenRequests, type WireLimits } from '../limits/pulls.ts'
import { firstPauseMs, lastPauseMs } from '../limits/requests.ts'
import { ask, RequestLimiter } from '../pull/pull-client.ts'
import type { AnnouncementHandler } from './announcement-handler.ts'
import { OverdueMessages } from './overdue-messages.ts'

export interface AskClientOptions {
  readonly memberCount: number
  readonly inbox: Pick<Inbox, 'claimed'>
  readonly streams: MemberStreams
  readonly presence: Presence
  readonly announcements: AnnouncementHandler
  readonly limits: WireLimits
  readonly blame: (fault: Fault) => void
}

export class AskClient {
  readonly #options: AskClientOptions
  readonly #limiter = new RequestLimiter(maxOpenRequests)
  readonly #overdue = new OverdueMessages(systemClock)

  constructor(options: AskClientOptions) {
    this.#options = options
  }

  /**
   * Asks for a message that gossip may have lost, so that it reaches the inbox. Returns undefined if the message arrives
   * before a large swarm gets round to asking.
   */
  async askIfLost(peer: PeerId, tag: Tag, signal: AbortSignal): Promise<BytesOrFile | undefined> {
    const { memberCount, inbox } = this.#options
    const hasArrived = () => inbox.claimed(peer, tag) !== undefined
    if (isLargeSwarm(memberCount) && !(await this.#overdue.waitForTurn(hasArrived, signal))) return undefined
    return this.ask(peer, tag, signal)
  }

  /** Returns the payload that `peer` published or offers under `tag`. Rejects when `signal` aborts. */
  async ask(peer: PeerId, tag: Tag, signal: AbortSignal): Promise<BytesOrFile> {
    const { memberCount, presence, announcements } = this.#options
    const maxPauseMs = lastPauseMs * stretchFactor(memberCount - 1)
    for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, maxPauseMs)) {
      const announcement = await this.#limiter.run(peer, () => this.#askOnce(peer, tag, signal))
      signal.throwIfAborted()
      if (announcement !== undefined) {
        const answer = announcements.handleAnswer(announcement, peer, tag, signal)
        const payload = await abortable(answer, signal)
        if (payload !== undefined) return payload
      }
      await presence.pause(pauseMs, signal)
      signal.throwIfAborted()
    }
  }

  async #askOnce(peer: PeerId, tag: Tag, signal: AbortSignal): Promise<Uint8Array | undefined> {
    const { streams, limits, blame } = this.#options
    if (signal.aborted) return undefined
    const stream = await streams.open(peer, 'pull', limits.stallTimeoutMs)
    if (stream === undefined) return undefined
    const outcome = await ask(stream, { kind: 'ask', origin: peer, tag }, signal)
    if (outcome.end === 'fault') blame({ peer, kind: outcome.kind, tag })
    return outcome.end === 'done' ? outcome.value : undefined
  }
}
