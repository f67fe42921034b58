import type { Delivery, TagPattern } from '../../messaging/mesh.ts'
import { matchesTag } from '../../messaging/tag.ts'
import { Channel, untilAborted } from '../../util/channel.ts'
import type { Network } from './network.ts'
import type { SimPublication } from './publications.ts'

/**
 * Lets an adversary overhear messages that are public or sent to all members. Yields those that match `pattern`: first
 * the existing ones, then each new one as soon as it is published. Ends when `signal` aborts.
 */
export function wiretap(
  network: Network,
  pattern: TagPattern,
  { signal }: { readonly signal: AbortSignal },
): AsyncIterable<Delivery> {
  return {
    [Symbol.asyncIterator]: () => {
      const channel = new Channel<Delivery>()
      const deliver = (publication: SimPublication) => {
        if (publication.isOpen && matchesTag(pattern, publication.tag)) channel.push(publication)
      }
      for (const publication of network.publications) deliver(publication)
      return untilAborted(channel, signal, network.tap(deliver))
    },
  }
}
