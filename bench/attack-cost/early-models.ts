/** Announces each forged model two rounds early, and for a further exchange too, so that no honest digest outvotes it. */
import { encodeVector } from '../../src/attack/intercept.ts'
import type { Script } from '../../src/protocol.ts'

const lead = 2

export const script: Script = async ({ intents }) => {
  for await (const { tag, payload, attacker, follow } of intents()) {
    if (tag.phase !== 'model' || tag.step <= lead) await follow()
    if (tag.phase !== 'model') continue

    for (const round of [0, 1]) {
      const forged = new Float32Array(payload.length / 4).map((_, k) => Math.sin(k * tag.step + round))
      await attacker.publish({ ...tag, step: tag.step + lead, round }, encodeVector(forged))
    }
  }
}
