/**
 * The base of a member's first update after a restart. The member has lost its position, so that update is relative to
 * the model from which it has trained. Its quantisation error is therefore that of one round. It has lost the others'
 * positions too, so they do the same in that round (returning/own-base.ts).
 *
 * Receivers normally began the round with the same model. One that did not must download the sender's position, and
 * need not wait for a missing update first. A mark in the digest of the base tells it so.
 */
import { bytesOf } from '../../../util/typed-array.ts'
import type { RoundStore } from '../round-store.ts'
import { digestPass } from '../updates/update-passes.ts'
import type { Position, Update } from '../updates/updates.ts'

/** Replaces the first 8 bytes of the digest. */
const mark = '0'.repeat(16)

export const isRebased = ({ before }: Update): boolean => before.startsWith(mark)

/** Returns `model` as the base of updates. It is not copied, so it is valid only as long as `model` stays unchanged. */
export async function baseAt(model: Float32Array, store: Pick<RoundStore, 'run'>): Promise<Position> {
  const bytes = bytesOf(model)
  const digest = await store.run(digestPass, { bytes })
  return { vector: model, bytes, digest: mark + digest.slice(mark.length) }
}
