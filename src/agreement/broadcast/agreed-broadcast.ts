/**
 * A broadcast in which all honest members agree on each sender's payload. The protocol BTARD needs it: otherwise an
 * attacker could send different payloads to two honest members, and these members would ban different peers.
 *
 * Assumes: n >= 4f+1 members, at most f of them attackers. Messages between honest members arrive within a round.
 * Guarantees: all honest members end with the same payloads, and no honest sender's payload is missing. They finish at
 *   nearly the same time, at most 2f+4 rounds after the deadline for sending payloads.
 * Steps and proofs: src/research/protocols/btard/README.md#agreed-broadcast. The code below numbers the steps in the same way.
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
