/**
 * Attacks on how messages are sent, such as delaying or replaying them. Each function wraps the attacker's mesh, so the
 * protocol code runs unchanged.
 */
import type { Mesh, Milliseconds, PeerId, Step, TagPattern } from '../messaging/mesh.ts'
import { formatTag } from '../messaging/tag.ts'
import { wrapMesh } from '../messaging/wrap-mesh.ts'
import { isCodedError } from '../util/coded-error.ts'
import { type AttackContext, type AttackedTags, rankOf } from './attack-context.ts'
import {
  decodeVector,
  encodeVector,
  type InterceptedMessage,
  interceptMessages,
  interceptMessagesLater,
} from './intercept.ts'

/** Returns a mesh that drops the outgoing messages that `isAttacked` selects. */
export function silentMesh(mesh: Mesh, { isAttacked }: AttackedTags): Mesh {
  return interceptMessages(mesh, async () => {}, isAttacked)
}

/**
 * `withholdingMesh` chooses the recipients once for each step, and remembers its choice for this many steps. The number
 * must exceed every window, because a protocol can still send messages for any step in the window.
 */
const rememberedSteps = 1000

/**
 * In each step, sends the attacker's vector to only `count` members. This puts honest members out of sync: some move
 * on, while the others still wait for the attacker. The vector goes by direct streams, so its receivers forward it at once.
 */
export function withholdingMesh(mesh: Mesh, count: number, { isAttacked }: AttackedTags = {}): Mesh {
  const chosenByStep = new Map<Step, Set<PeerId>>()
  const chosenAt = (step: Step) => {
    const chosen = chosenByStep.get(step) ?? new Set<PeerId>()
    chosenByStep.set(step, chosen)
    for (const old of chosenByStep.keys()) if (old < step - rememberedSteps) chosenByStep.delete(old)
    return chosen
  }
  return interceptMessages(
    mesh,
    async ({ tag, payload, recipients, send }) => {
      const chosen = chosenAt(tag.step)
      for (const peer of recipients) if (chosen.size < count) chosen.add(peer)
      const to = recipients.filter((peer) => chosen.has(peer))
      if (to.length > 0) await send(payload, { to })
    },
    isAttacked,
  )
}

export interface GossipWithholding {
  /** How many honest members are left out: the first ones of the roster. With 0, as many as there are attackers. */
  readonly victims: number
  /** For how many steps one attacker withholds before the next takes over. With 0, all withhold in every step. */
  readonly turn: number
}

/**
 * Sends the attacker's vector by gossip to all but the victims, who get it from other members a second or more later.
 * The aim is to make the victims late for the next exchange. The attackers take turns, so that each looks punctual most
 * of the time. Members defend against this with the pacemaker (src/agreement/PROOFS.md, section 6).
 */
export function gossipWithholdingMesh(
  mesh: Mesh,
  { victims, turn }: GossipWithholding,
  { colluders, isAttacked }: AttackContext,
): Mesh {
  const honest = mesh.members.map(({ peer }) => peer).filter((peer) => !colluders.has(peer))
  const leftOut = new Set(honest.slice(0, victims || colluders.size))
  const rank = rankOf(mesh.self, colluders)
  const gossiping = wrapMesh(mesh, {
    publish: (tag, payload, options) => mesh.publish(tag, payload, { ...options, byGossip: true }),
  })
  return interceptMessages(
    gossiping,
    async ({ tag, payload, recipients, send }) => {
      const hasTurn = turn === 0 || Math.floor(tag.step / turn) % colluders.size === rank
      await send(payload, { to: recipients.filter((peer) => !(hasTurn && leftOut.has(peer))) })
    },
    isAttacked,
  )
}

/**
 * Delays the attacker's messages by `ms` milliseconds.
 *
 * A delay just short of the deadline slows down every exchange. If the delay is about equal to the deadline, some
 * members receive the message in time and others do not.
 *
 * The delay of a broadcast counts from the moment when the first other member has published under the same tag. This
 * aligns the delay with the others' deadlines.
 */
export function delayingMesh(
  mesh: Mesh,
  ms: Milliseconds,
  { isAttacked, updates }: Pick<AttackContext, 'isAttacked' | 'updates'> = {},
): Mesh {
  return interceptMessagesLater(
    mesh,
    async ({ tag, payload, means, send }) => {
      const copy = Uint8Array.from(payload)
      // With commitments, a member's first message of a round is of another kind.
      const { kind: _, ...anyKind } = tag
      if (means === 'all') await messageOfAnother(mesh, updates?.vectorsBefore ? anyKind : tag)
      await mesh.clock.sleep(ms)
      await send(copy)
    },
    isAttacked,
  )
}

async function messageOfAnother(mesh: Mesh, tag: TagPattern): Promise<void> {
  const received = new AbortController()
  for await (const { from } of mesh.listen(tag, { signal: received.signal }))
    if (from !== mesh.self) received.abort()
}

/**
 * Returns a mesh that sends old payloads under current tags. For example, with `age` 3 it sends the gradient of step 7
 * in step 10. Until it has a payload that is at least `age` steps old, it sends the current payload.
 */
export function replayingMesh(mesh: Mesh, age: number, { isAttacked }: AttackedTags): Mesh {
  const history = new SentPayloads(age)
  return interceptMessages(
    mesh,
    async (message) => {
      history.add(message)
      await message.send(history.find(message)?.payload ?? message.payload)
    },
    isAttacked,
  )
}

/**
 * Returns a mesh that sends each message normally, and then resends an earlier message under its old tag. For example,
 * with `age` 6 it sends the gradient of step 10, and then that of step 4 again. Honest members drop the old message.
 *
 * @param age the minimum age of the resent message, in steps. It must exceed the window, because the underlying mesh
 *   refuses to repeat recent messages
 */
export function staleMesh(mesh: Mesh, age: number, { isAttacked }: AttackedTags): Mesh {
  const history = new SentPayloads(age)
  return interceptMessagesLater(
    mesh,
    async (message) => {
      const { tag, payload, send } = message
      history.add(message)
      const old = history.find(message)
      await send(payload)
      if (old !== undefined) await send(old.payload, { tag: { ...tag, step: old.step } })
    },
    isAttacked,
  )
}

/** Stores the honest payloads that an attacker may send again at a later step. */
class SentPayloads {
  readonly #age: number
  readonly #byMessage = new Map<string, Map<Step, Uint8Array>>()

  constructor(age: number) {
    this.#age = age
  }

  add(message: InterceptedMessage): void {
    const key = keyWithoutStep(message)
    const bySteps = this.#byMessage.get(key) ?? new Map<Step, Uint8Array>()
    this.#byMessage.set(key, bySteps)
    bySteps.set(message.tag.step, Uint8Array.from(message.payload))
    const found = this.find(message)?.step ?? 0
    for (const step of bySteps.keys()) if (step < found) bySteps.delete(step)
  }

  /**
   * Returns an old payload to send in place of `message`. For example, if the configured age is 3 steps, the gradient
   * of step 10 is replaced by that of step 7. If step 7 has no gradient, the newest earlier one is used.
   */
  find(message: InterceptedMessage): { readonly step: Step; readonly payload: Uint8Array } | undefined {
    const bySteps = [...(this.#byMessage.get(keyWithoutStep(message)) ?? [])]
    const found = bySteps.findLast(([step]) => step <= message.tag.step - this.#age)
    return found && { step: found[0], payload: found[1] }
  }
}

/**
 * Returns a key made of the message's tag without the step. For example, the gradients of steps 4 and 10 get the same
 * key. One tag can have several private messages, so the key of a private message also includes the recipients.
 */
function keyWithoutStep({ tag, means, recipients }: InterceptedMessage): string {
  return [formatTag({ ...tag, step: 0 }), ...(means === 'some' ? recipients : [])].join(' ')
}

/** The highest round that a tag can have. No real exchange reaches this round. */
const lastRound = 9999
/** `floodingMesh` multiplies the current step by this factor to get step numbers far in the future. */
const stepFactor = 10_000
/** The payload that `floodingMesh` sends for far-future steps. It can be empty, because receivers drop it anyway. */
const emptyPayload = new Uint8Array()

/**
 * Floods the receivers: sends each honest message, and then `count` copies with made-up round numbers. If the protocol
 * does not allow these round numbers, sends empty messages for steps far ahead instead.
 */
export function floodingMesh(mesh: Mesh, count: number, { isAttacked }: AttackedTags): Mesh {
  return interceptMessages(
    mesh,
    async ({ tag, payload, send }) => {
      await send(payload)
      for (let i = 0; i < count; i++)
        try {
          await send(payload, { tag: { ...tag, round: lastRound - i } })
        } catch (error) {
          if (!isCodedError(error, 'MESH_NO_DESCRIPTION')) throw error
          await send(emptyPayload, { tag: { ...tag, step: tag.step * stepFactor + i } })
        }
    },
    isAttacked,
  )
}

/** Replaces each attacked payload with random bytes: `length` of them, or by default as many as the payload has. */
export function garbageMesh(mesh: Mesh, length: number | undefined, { isAttacked }: AttackedTags): Mesh {
  return interceptMessages(
    mesh,
    ({ payload, send }) => send(mesh.random.bytes(length ?? payload.byteLength)),
    isAttacked,
  )
}

/** Sends the attacker's vector times `scale` to the first half of the recipients, and times `-scale` to the rest. */
export function equivocatingMesh(mesh: Mesh, scale: number): Mesh {
  return interceptMessages(mesh, async ({ payload, recipients, send }) => {
    const half = Math.ceil(recipients.length / 2)
    const scaled = (factor: number) => encodeVector(decodeVector(payload).map((x) => factor * x))
    await send(scaled(scale), { to: recipients.slice(0, half) })
    await send(scaled(-scale), { to: recipients.slice(half) })
  })
}
