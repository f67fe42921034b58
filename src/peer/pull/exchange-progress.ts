/** Tells a member that is only a little slower than the others from one whose exchange is held up. */
import type { Envelope } from '../../gossip/announcement.ts'
import type { Inbox } from '../../messaging/inbox.ts'
import type { PeerId, Tag } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import type { Presence } from '../host/presence.ts'

/**
 * - `ended`: this peer waits for no further message, and computes its next one.
 * - `arriving`: all missing messages are being downloaded at the usual speed. An attacker can prolong this state only to
 *   three times the usual time for its payload (pull-rates.ts).
 * - `held-up`: this peer has not sent its own message, or another is withheld or served slowly.
 */
export type ExchangeState = 'ended' | 'arriving' | 'held-up'

export interface ProgressSources {
  readonly self: PeerId
  readonly inbox: Pick<Inbox, 'isDelivered' | 'isAwaited'>
  readonly presence: Pick<Presence, 'present'>
}

export class ExchangeProgress {
  readonly #sources: ProgressSources
  /** For each running download, whether it keeps pace. */
  readonly #downloads = new Map<string, () => boolean>()

  constructor(sources: ProgressSources) {
    this.#sources = sources
  }

  follow<T>(
    { from, tag }: Pick<Envelope, 'from' | 'tag'>,
    download: Promise<T>,
    keepsPace: () => boolean,
  ): Promise<T> {
    const key = keyOf(from, tag)
    this.#downloads.set(key, keepsPace)
    return download.finally(() => this.#downloads.delete(key))
  }

  stateOf(tag: Tag): ExchangeState {
    const { self, inbox, presence } = this.#sources
    if (!inbox.isDelivered(self, tag)) return 'held-up'
    if (!inbox.isAwaited(tag)) return 'ended'

    const missing = [...presence.present].filter((peer) => !inbox.isDelivered(peer, tag))
    // An open exchange that lacks nobody here waits for a disconnected member.
    const areArriving =
      missing.length > 0 && missing.every((peer) => this.#downloads.get(keyOf(peer, tag))?.())
    return areArriving ? 'arriving' : 'held-up'
  }
}

const keyOf = (from: PeerId, tag: Tag): string => `${from} ${formatTag(tag)}`
