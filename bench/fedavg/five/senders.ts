/** For rule.ts: takes each site's update through medoid's encoder, as a daemon does. */
import { readFileSync, writeFileSync } from 'node:fs'
import { errorFeedback } from '../../../src/protocols/local-steps/error-feedback.ts'
import { memoryStore } from '../../../src/protocols/local-steps/round-store.ts'
import { encodeUpdate, positionAt, updateFormatOf } from '../../../src/protocols/local-steps/updates.ts'
import type { ProtocolPlan } from '../../../src/protocols/protocol.ts'
import { subtract } from '../../../src/protocols/vectors.ts'
import { loadVector } from '../../../src/util/stored-data.ts'

export interface SenderSettings {
  readonly steps: number
  /** A file with the first model, as float32. */
  readonly first: string
  /** If present, each site's latest payload is written to this path, followed by the site's index. */
  readonly payloads?: string
}

export function openSenders(plan: ProtocolPlan, { steps, first, payloads }: SenderSettings) {
  const format = updateFormatOf(4, plan)
  let model: Float32Array = new Float32Array(new Uint8Array(readFileSync(first)).buffer)
  let step = 1
  const position = positionAt(model)
  const sites = Array.from({ length: plan.n }, () => ({
    position,
    feedbackFor: errorFeedback(memoryStore(plan.dimension, format), { ...plan, steps }),
  }))
  return {
    /** Replaces `update` by what the others receive. Like medoid's attackers, a forger uses the smallest scales. */
    send(index: number, update: Float32Array, isForged = false): void {
      const site = sites[index]
      const feedback = isForged ? undefined : site?.feedbackFor(step, model)
      const sent = site && encodeUpdate(site.position, subtract(model, update), format, feedback)
      if (!site || !sent) throw new RangeError(`Site ${index} has no finite update in round ${step}.`)
      if (payloads) writeFileSync(`${payloads}${index}`, sent.payload)
      site.position = sent.moved
      update.set(subtract(model, loadVector(sent.moved.vector)))
    },
    endRound(aggregate: Float32Array): void {
      model = subtract(model, aggregate)
      step += 1
    },
  }
}
