/**
 * Hides quantisation from an attack. The attack reads the float32 values that the rule gets. A gradient that it leaves
 * unchanged travels as an honest one does. A forged one is rounded only if members refuse float32 (`lastBitsFrom`).
 */

import type { Delivery, Step, Tag } from '../../messaging/mesh.ts'
import type { PlainView } from '../../messaging/plain-view.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import type { Layout } from '../../model/flatten.ts'
import { withoutPauses } from '../../util/block-pass.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { loadBytes, loadVector, type StoredBytes } from '../../util/stored-data.ts'
import { allFinite, bytesOf, copyBytes } from '../../util/typed-array.ts'
import { gradientDecoder, loadQuantised } from './decoder.ts'
import { encodeGradient } from './encoder.ts'
import { type ChosenPayloads, forgingSeed } from './forged-rounding.ts'
import {
  finestFormat,
  type GradientFormat,
  type GradientPlan,
  gradientFormatOf,
  isFirstGradient,
  usualBytesOf,
} from './format.ts'

/** An attack may delay or replay a gradient. An older one travels as float32, with the same values. */
const rememberedGradients = 8

/** Returns the view of one attacker; undefined if the swarm sends plain vectors anyway. */
export function plainViewOf(
  plan: GradientPlan,
  layout: Layout = [],
  chosen?: ChosenPayloads,
): PlainView | undefined {
  const format = gradientFormatOf(plan)
  if (format === undefined) return undefined

  /** The attacker's honest payloads by the digest of their values, the oldest first. */
  const honest = new Map<string, Uint8Array>()

  const plainOf = (payload: Uint8Array) => {
    const decoded = loadQuantised(payload, format)
    return 'fault' in decoded ? payload : bytesOf(decoded.value)
  }

  /** Unlike `plainOf`, shares the vector with nobody, so it is freed as soon as the attack has copied it. */
  const plainOfFile = (stored: StoredBytes) => {
    const decoded = gradientDecoder(format, true).decodeStored(stored)
    return 'fault' in decoded ? loadBytes(stored) : bytesOf(loadVector(decoded.value))
  }

  const decodeOwn = (tag: Tag, payload: Uint8Array) => {
    if (!isFirstGradient(tag)) return payload

    const plain = plainOf(payload)
    // The original would keep its decoded values alive.
    honest.set(toHex(sha256(plain)), copyBytes(payload))
    for (const old of honest.keys()) if (honest.size > rememberedGradients) honest.delete(old)
    return plain
  }

  const encode = (tag: Tag, plain: Uint8Array) => {
    if (!isFirstGradient(tag)) return plain

    const finest = finestFormat(format, tag.step, plan)
    return (
      honest.get(toHex(sha256(plain))) ??
      chosen?.payloadOf(plain) ??
      (finest ? roundForged(plain, finest, layout, tag.step) : plain)
    )
  }

  async function* decodeAll(messages: AsyncIterable<Delivery>): AsyncGenerator<Delivery, void> {
    for await (const message of messages) {
      const { from, tag, stored } = message
      if (!isFirstGradient(tag)) yield message
      else yield { from, tag, payload: stored ? plainOfFile(stored) : plainOf(message.payload) }
    }
  }

  return {
    decodeAll,
    forAttack: (mesh) =>
      wrapMesh(mesh, {
        publish: (tag, payload, options) => mesh.publish(tag, encode(tag, payload), options),
        listen: (pattern, options) => decodeAll(mesh.listen(pattern, options)),
      }),
    forProtocol: (mesh) =>
      wrapMesh(mesh, {
        publish: (tag, payload, options) => mesh.publish(tag, decodeOwn(tag, payload), options),
      }),
  }
}

/**
 * Quantises a forged gradient. Equal vectors get equal bytes, so that the rounding makes nobody equivocate. A payload
 * that cannot be quantised keeps its fault, which its recipients then report.
 */
function roundForged(plain: Uint8Array, format: GradientFormat, layout: Layout, step: Step): Uint8Array {
  if (plain.byteLength !== 4 * format.dimension) return plain

  const aligned = plain.byteOffset % 4 === 0 ? plain : copyBytes(plain)
  const vector = new Float32Array(aligned.buffer, aligned.byteOffset, format.dimension)
  const rounded =
    allFinite(vector) && withoutPauses(encodeGradient(vector, format, layout, forgingSeed(step)))
  // A scale with all bits set is NaN.
  return rounded || new Uint8Array(usualBytesOf(format)).fill(0xff)
}
