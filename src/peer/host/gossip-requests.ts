/** Decides when gossipsub requests (IWANT) the messages that members have listed (IHAVE), and from whom. */
import type { GossipSub } from '@chainsafe/libp2p-gossipsub'
import { gossipIdToKey, messageIdBytes } from '../../gossip/gossipsub.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { gossipRequestDelayMs, isLargeSwarm } from '../../messaging/relay-times.ts'
import { copyBytes } from '../../util/typed-array.ts'
import { hasSeen, interceptListedIds } from '../base/internals.ts'
import { IdleTimer, ownTimeMs } from '../base/own-time.ts'
import { listerDoublingMs, maxListedIds } from '../limits/gossip.ts'
import { maxMembers } from '../limits/membership.ts'

interface ListedMessage {
  readonly topicID: string
  readonly id: Uint8Array
}

/**
 * Makes `gossip` wait before it requests listed messages. When a busy peer reads its sockets again, it often sees a
 * list before the sender's own copy. It would then download that message once more from every member that lists it.
 */
export function delayRequests(gossip: GossipSub, openTopics: ReadonlySet<string>): void {
  /** The messages that each member has listed, by key. */
  const waiting = new Map<PeerId, Map<string, ListedMessage>>()
  const listers = new AskedListers()

  const requestDue = (peer: PeerId, listed: Map<string, ListedMessage>) => {
    const isLimited = isLargeSwarm(gossip.getPeers().length + 1)
    const now = ownTimeMs()
    const due: ListedMessage[] = []
    for (const [key, message] of listed) {
      const isLacking = !hasSeen(gossip, key)
      if (isLacking && isLimited && !listers.mayAsk(key, peer, now)) continue
      listed.delete(key)
      if (isLacking) due.push(message)
    }
    if (listed.size > 0) requestLater(peer, listed)
    else waiting.delete(peer)
    const lists = due.map(({ topicID, id }) => ({ topicID, messageIDs: [id] }))
    if (lists.length > 0) void request(peer, lists)
  }

  const requestLater = (peer: PeerId, listed: Map<string, ListedMessage>) => {
    waiting.set(peer, listed)
    new IdleTimer(gossipRequestDelayMs, () => requestDue(peer, listed)).unref()
  }

  const request = interceptListedIds(gossip, (peer, lists) => {
    const listed = waiting.get(peer) ?? new Map<string, ListedMessage>()
    for (const { topicID = '', messageIDs } of lists)
      for (const id of openTopics.has(topicID) ? messageIDs : []) {
        if (id.length !== messageIdBytes || listed.size >= maxListedIds) continue
        const key = gossipIdToKey(id)
        // The copy lets go of the frame.
        if (!hasSeen(gossip, key)) listed.set(key, { topicID, id: copyBytes(id) })
      }
    if (listed.size > 0 && !waiting.has(peer)) requestLater(peer, listed)
  })
}

/** After this time, all members may have been asked for a message. */
const keptMs: Milliseconds = (Math.log2(maxMembers) + 2) * listerDoublingMs

/**
 * Limits how many members are asked for one message: one at first, and twice as many after each `listerDoublingMs`. So f
 * attackers that list a message and never send it delay it by log2(f + 1) such intervals, rounded up.
 */
export class AskedListers {
  /** By key, the oldest first. */
  readonly #requests = new Map<string, { readonly since: Milliseconds; readonly asked: Set<PeerId> }>()

  /** Returns whether `peer` may be asked now for the message `key`, and if so counts the request. */
  mayAsk(key: string, peer: PeerId, now: Milliseconds): boolean {
    for (const [old, { since }] of this.#requests) {
      if (now - since < keptMs) break
      this.#requests.delete(old)
    }
    const { since, asked } = this.#requests.get(key) ?? { since: now, asked: new Set<PeerId>() }
    if (!asked.has(peer) && asked.size >= 2 ** Math.floor((now - since) / listerDoublingMs)) return false
    asked.add(peer)
    // A flood of invented ids must neither fill the memory, nor hold back a real message.
    if (this.#requests.size < maxListedIds) this.#requests.set(key, { since, asked })
    return true
  }
}
