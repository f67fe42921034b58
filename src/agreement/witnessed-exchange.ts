/**
 * An exchange over reliable broadcast, in which any two honest members receive at least n - f values in common
 * (Abraham, Amit, Dolev, "Optimal resilience asynchronous approximate agreement", OPODIS 2004).
 *
 * Assumes: n >= 3f+1 members, of which at most f are Byzantine. No assumption about timing.
 * Guarantees: the exchange ends at every honest member. For any two honest members, there are at least n - f senders
 *   whose values both have received. They never receive different values from the same sender.
 * How, at each member:
 *   1. broadcast this member's value reliably, and take part in all other broadcasts (reliable-broadcast.ts)
 *   2. once the values of n - f senders have arrived, send all members a report that lists these senders
 *   3. wait for n - f witnesses. A witness is a member whose report lists only senders whose values have arrived here
 *   4. return all values that have arrived
 * Why n - f witnesses suffice: any two members have at least n - 2f >= f+1 witnesses in common, so one of these is
 *   honest. It sent both members the same report, so both have the n - f values listed there.
 * Why the exchange ends: the broadcasts and reports of n - f honest members reach everybody.
 *
 * A reliable broadcast completes only if enough members confirm it. So a member that is done keeps confirming
 * broadcasts for the slower members, until all broadcasts are complete or the option `helpSignal` aborts.
 */
import type { Codec } from '../messaging/codec.ts'
import type { ExchangeOptions, ExchangeResult } from '../messaging/exchange.ts'
import type { Delivery, Mesh, PeerId, Tag } from '../messaging/mesh.ts'
import { Channel, mapAsync, merge, untilAborted } from '../util/channel.ts'
import { withChildSignal } from '../util/signal.ts'
import { decodeMemberSet, encodeMemberSet } from './member-set.ts'
import { type DeliveredValue, reliableBroadcast } from './reliable-broadcast.ts'

export interface WitnessedOptions<T> {
  readonly codec: Codec<T>
  readonly f: number
  /**
   * Called with the members whose values have not arrived yet. The second argument, `stalled`, is always false, because
   * this exchange has no deadline.
   */
  readonly onWaiting?: ExchangeOptions<T>['onWaiting']
  /**
   * After the exchange returns, this member keeps confirming the others' broadcasts, so that slower members can finish.
   * This signal stops that help.
   */
  readonly helpSignal: AbortSignal
  readonly signal: AbortSignal
}

type ExchangeEvent<T> =
  { readonly delivered: DeliveredValue<T> } | { readonly report: Delivery } | { readonly error: unknown }

/** Sends this member's value to all, and returns the values of at least n - f members. Rejects when `signal` aborts. */
export async function witnessedExchange<T>(
  mesh: Mesh,
  tag: Tag,
  own: T,
  { codec, f, onWaiting, helpSignal, signal: parent }: WitnessedOptions<T>,
): Promise<ExchangeResult<T>> {
  const members = mesh.members.map(({ peer }) => peer)
  const quorum = members.length - f
  const values = new Map<PeerId, T>()
  const reports = new Map<PeerId, readonly PeerId[]>()
  const missing = () => members.filter((peer) => !values.has(peer)).sort()

  await withChildSignal(parent, async (signal) => {
    // The broadcast continues after the exchange has ended.
    const broadcasts = new Channel<ExchangeEvent<T>>()
    reliableBroadcast(mesh, tag, own, {
      codec,
      f,
      onDelivered: (delivered) => broadcasts.push({ delivered }),
      signal: helpSignal,
    }).catch((error: unknown) => broadcasts.push({ error }))
    const reportTag: Tag = { step: tag.step, phase: tag.phase, kind: 'report', round: tag.round }
    const events = merge<ExchangeEvent<T>>(
      [
        untilAborted(broadcasts, signal, () => {}),
        mapAsync(mesh.listen(reportTag, { signal }), (report) => ({ report })),
      ],
      signal,
    )
    // Without a quorum no value ever arrives. Recovery must still know that this member waits.
    onWaiting?.(missing(), false)
    for await (const event of events) {
      if ('error' in event) throw event.error
      if ('report' in event) {
        const { from, payload } = event.report
        const origins = decodeMemberSet(payload, members)
        if (origins.length >= quorum) reports.set(from, origins)
        else mesh.blame({ peer: from, kind: 'AGREEMENT_BAD_REPORT', tag: reportTag })
      } else {
        values.set(event.delivered.origin, event.delivered.value)
        onWaiting?.(missing(), false)
        if (values.size === quorum)
          await mesh.publish(reportTag, encodeMemberSet(new Set(values.keys()), members))
      }
      const witnesses = [...reports.values()].filter((origins) => origins.every((peer) => values.has(peer)))
      if (witnesses.length >= quorum) return
    }
    parent.throwIfAborted()
  })
  return {
    received: [...values]
      .map(([peer, value]) => ({ peer, value }))
      .sort((a, b) => (a.peer < b.peer ? -1 : 1)),
    missing: missing(),
    invalid: [],
  }
}
