/**
 * A broadcast in which all honest members agree on each sender's payload. The protocol BTARD needs it: otherwise an
 * attacker could send different payloads to two honest members, and these members would ban different peers.
 *
 * Assumes: n >= 4f+1 members, at most f of them attackers. Messages between honest members arrive within a round.
 * Guarantees: all honest members end with the same payloads, and no honest sender's payload is missing. They finish at
 *   nearly the same time, at most 2f+4 rounds after the deadline for sending payloads.
 * Sources and timing: src/protocols/papers/btard/README.md#agreed-broadcast.
 *
 * Steps. A member's *view* has one entry for each sender: the digest of the sender's payload, or "absent".
 *
 * 1. Every sender publishes its payload. Every member waits for all payloads until the deadline.
 * 2. Every member publishes its view. An entry is *certain* for a member that receives it in n - f views. A member with a
 *    certain entry for each sender publishes DONE with the hash of these entries.
 * 3. A member that receives f+1 equal DONE messages publishes DONE too. A member that receives 2f+1 equal DONE messages
 *    finishes, and the entries behind their hash are its final view.
 * 4. A member that has not finished after two rounds forms a new view from the entries that at least n - 2f views contain.
 *    All other entries are absent. Then f+1 kings take turns. In each turn:
 *    - All members publish their current views.
 *    - The king proposes a view, which it forms in the same way from the views of this turn.
 *    - Every member adopts its certain entries. For any other sender it adopts the king's entry if at least f+1 views
 *      contain it, and otherwise "absent".
 *
 *    The view after the last turn is final.
 * 5. Every member requests the payloads that it lacks from members whose first view contained their digests.
 *
 * Proof of validity. All honest views contain the digest of an honest sender's payload. There are at least n - f honest
 * views, so this digest is certain for everybody, in step 2 and in each turn of step 4.
 *
 * Proof that steps 3 and 4 decide the same. Suppose that an entry is certain for an honest member in step 2. At least
 * n - 2f of the views with this entry are from honest members, so every member receives them. At most 2f views have
 * another entry, and 2f is less than n - 2f. So all honest members begin step 4 with this entry. It is then in all
 * honest views and stays certain in every turn. The first honest DONE message is sent only if all entries are certain.
 * So a view that a member accepts in step 3 equals the final view of step 4.
 *
 * Proof that all finish together. Among 2f+1 DONE messages, f+1 are from honest members. These reach every member, so
 * every honest member publishes DONE as well.
 *
 * Proof that step 4 ends in agreement. At least one of the f+1 kings is honest. Consider its turn, and one sender.
 *
 * - An entry is certain for some honest member. Then at least n - 2f honest views contain it, and at most 2f views contain
 *   another entry. So the king proposes this entry, and all honest members adopt it.
 * - No entry is certain for an honest member, and the king proposes a digest. At least n - 2f views contain this digest,
 *   and at least f+1 of them are honest. So all honest members adopt it.
 * - No entry is certain for an honest member, and the king proposes "absent". Then all honest members adopt "absent".
 *
 * After this turn all honest views are equal, and later turns do not change them.
 *
 * Proof that the payloads are available. A member adopts a digest only if at least f+1 views contain it. One of these
 * views is from an honest member. The same is true of this member's digest and the turn before, back to the first
 * views. So an honest member had the digest in its first view, and this member has the payload.
 */
import type { Delivery, Mesh, Milliseconds, PeerId, Tag } from '../../messaging/mesh.ts'
import { fromHex, sha256, toHex } from '../../util/digest.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import { type BroadcastId, copyTag, doneTag, kingTag, payloadTag, viewTag } from './broadcast-messages.ts'
import {
  absentDigest,
  type BroadcastGroup,
  BroadcastState,
  encodeView,
  type View,
} from './broadcast-state.ts'
import { receiveUntil } from './receive-until.ts'

export interface AgreedBroadcastOptions extends BroadcastGroup, BroadcastId {
  /**
   * The time at which this member stops waiting for payloads, on the mesh's clock. This time may differ between honest
   * members by at most three message delays.
   */
  readonly closesAtMs: Milliseconds
  readonly roundMs: Milliseconds
  /** Whether a sender is known to be absent. It counts towards f, and its payload is not waited for. @default false */
  readonly isAbsent?: ((peer: PeerId) => boolean) | undefined
  readonly onWaiting?: ((missing: readonly PeerId[]) => void) | undefined
  readonly signal: AbortSignal
}

export interface AgreedPayloads {
  readonly payloads: ReadonlyMap<PeerId, Uint8Array>
  /**
   * Senders whose payload reached this member too late, or differs from the agreed payload. Honest messages arrive in
   * time, so these senders are attackers.
   */
  readonly inconsistent: readonly PeerId[]
}

export function agreedBroadcast(
  mesh: Mesh,
  payload: Uint8Array | undefined,
  options: AgreedBroadcastOptions,
): Promise<AgreedPayloads> {
  const { step, phase, senders, f, closesAtMs, roundMs, isAbsent = () => false, onWaiting } = options
  const id: BroadcastId = { step, phase }
  const state = new BroadcastState(options)
  return withChildSignal(options.signal, async (signal) => {
    const handle = (delivery: Delivery) => {
      const { from, tag } = delivery
      const fault = state.receive(delivery)
      if (fault !== undefined) mesh.blame({ peer: from, kind: fault, tag })
      if (tag.kind === 'said') onWaiting?.(state.missing)
      const done = state.claimDone()
      return done === undefined ? undefined : mesh.publish(doneTag(id), fromHex(done))
    }
    const { waitUntil } = receiveUntil(mesh, id, handle, signal)
    const isDecided = () => state.decided !== undefined

    // 1. Payloads.
    if (payload !== undefined) await mesh.publish(payloadTag(id), payload)
    await waitUntil(() => isDecided() || state.missing.every(isAbsent), closesAtMs)

    // 2. My view. `handle` takes step 3: it publishes DONE.
    const view = state.view
    const waitedForAll = !isDecided()
    offerCopies(mesh, id, senders, state)
    await mesh.publish(viewTag(id, 0), encodeView(view))
    let deadlineMs = closesAtMs + 2 * roundMs
    await waitUntil(isDecided, deadlineMs)

    // 4. Kings.
    let current = state.proposeView(0)
    for (let round = 1; round <= f + 1 && !isDecided(); round++) {
      await mesh.publish(viewTag(id, round), encodeView(current))
      deadlineMs += roundMs
      await waitUntil(() => isDecided() || state.hasAllViews(round), deadlineMs)
      if (state.kingOf(round) === mesh.self)
        await mesh.publish(kingTag(id, round), encodeView(state.proposeView(round)))
      deadlineMs += roundMs
      await waitUntil(() => isDecided() || state.hasProposal(round), deadlineMs)
      current = state.viewAfter(round)
    }

    // 5. Missing payloads.
    const decided = state.decided ?? current
    const isInconsistent = (i: number) => view[i] !== decided[i] && (waitedForAll || view[i] !== absentDigest)
    return {
      payloads: await collectPayloads(mesh, id, state, { senders, view: decided, signal }),
      inconsistent: senders.filter((_, i) => isInconsistent(i)),
    }
  })
}

function offerCopies(mesh: Mesh, id: BroadcastId, senders: readonly PeerId[], state: BroadcastState): void {
  for (const sender of senders) {
    const payload = state.payloadOf(sender)
    // Offer a function instead of the bytes, because the mesh would copy the bytes.
    if (payload !== undefined) mesh.offer(copyTag(id, sender), () => payload)
  }
}

interface PayloadsToCollect {
  readonly senders: readonly PeerId[]
  readonly view: View
  readonly signal: AbortSignal
}

async function collectPayloads(
  mesh: Mesh,
  id: BroadcastId,
  state: BroadcastState,
  { senders, view, signal }: PayloadsToCollect,
): Promise<AgreedPayloads['payloads']> {
  const collected = senders.map(async (sender, i) => {
    const digest = view[i] ?? absentDigest
    if (digest === absentDigest) return []
    const payload =
      state.payloadOf(sender, digest) ??
      (await fetchCopy(mesh, copyTag(id, sender), state.holdersOf(sender, digest), { digest, signal }))
    return [[sender, payload] as const]
  })
  return new Map((await Promise.all(collected)).flat())
}

/** Fetches a missing payload. Asks all its holders at once, so that silent attackers cause no delay. */
function fetchCopy(
  mesh: Mesh,
  tag: Tag,
  holders: readonly PeerId[],
  { digest, signal }: { readonly digest: string; readonly signal: AbortSignal },
): Promise<Uint8Array> {
  const { promise, resolve } = Promise.withResolvers<Uint8Array>()
  const accept = (payload: Uint8Array) => {
    if (toHex(sha256(payload)) === digest) resolve(payload)
  }
  const ignoreFailure = () => {}
  for (const holder of holders) mesh.ask(holder, tag, { signal }).then(accept, ignoreFailure)
  return abortable(promise, signal)
}
