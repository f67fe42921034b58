/** What the other members see of a member. */

import type { Bits } from '../../gar/kernels/quantisation.ts'
import type { Learner } from '../../model/learner.ts'
import {
  encodeUpdate,
  movePosition,
  positionAt,
  updateDecoder,
} from '../../protocols/local-steps/updates/updates.ts'

export interface ObservedRounds {
  readonly rounds: number
  readonly local: number
  readonly bits: Bits
  /** Whether the updates are not quantised. @default false */
  readonly isExact?: boolean
  readonly signal?: AbortSignal
}

/**
 * Trains rounds of local steps, and yields the member's position after each, as a receiver decodes it from the update.
 * Every round starts from the first model, as if all other members held the swarm's model still.
 */
export async function* observePositions(
  learner: Learner,
  { rounds, local, bits, isExact, signal }: ObservedRounds,
): AsyncGenerator<Float32Array> {
  const first = await learner.parameters()
  const format = { bits, isExact }
  const decoder = updateDecoder(first.length, format)
  let position = positionAt(first)
  for (let round = 1; round <= rounds; round++) {
    await learner.load(first)
    for (let step = (round - 1) * local + 1; step <= round * local; step++) {
      await new Promise(setImmediate)
      signal?.throwIfAborted()
      await learner.apply(await learner.gradient({ step, round }), round)
    }
    const sent = encodeUpdate(position, await learner.parameters(), format)
    const received = sent && decoder.decode(sent.payload)
    const moved = received && 'value' in received ? movePosition(position, received.value, format) : undefined
    if (moved === undefined) throw new RangeError(`The update of round ${round} is not finite.`)
    position = moved
    yield moved.vector as Float32Array
  }
}
