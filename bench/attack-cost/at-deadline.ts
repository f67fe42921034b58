/**
 * Sends its gradient just as the first honest member gives up on it, so that only the others use it, and forges every
 * model. It leaves no proof.
 */
import { decodeVector, encodeVector } from '../../src/attack/intercept.ts'
import type { Script } from '../../src/protocol.ts'

export const script: Script = async ({ intents, overhear }) => {
  for await (const { tag, payload, attacker, follow } of intents()) {
    if (tag.phase === 'model') {
      await attacker.publish(tag, encodeVector(decodeVector(payload).map((x) => -x)))
      continue
    }

    if (tag.phase === 'gradient') for await (const _ of overhear({ ...tag, phase: 'model' })) break
    await follow()
  }
}
