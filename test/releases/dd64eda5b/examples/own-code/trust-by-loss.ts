/**
 * After Zeno (2019), from a description, with a history: score each update by how far it lowers the loss on this
 * member's own data, and leave out the f members whose scores have been worst. It needs a built-in or ONNX model.
 *
 *     medoid init swarm.yaml --rule ./examples/own-code/trust-by-loss.ts
 */
import { type RuleFactory, statefulRule } from 'medoid/protocol'

/** The weight of a member's earlier scores. */
const decay = 0.7

const create: RuleFactory =
  (state) =>
  async ({ updates, members, model, f, loss }) => {
    if (loss === undefined) throw new Error('this rule needs a built-in or ONNX model, without privacy')
    const before = await loss(model)
    const scored = []
    for (const [i, update] of updates.entries()) {
      const member = members[i] as string
      const after = await loss(model.map((x, k) => x - (update[k] ?? 0)))
      // A loss that is NaN must count as the worst, and must not stay in the history for ever.
      const gain = Number.isFinite(after) ? Math.tanh(before - after) : -1
      const trust = decay * (state.get(member)?.[0] ?? 0) + gain
      state.set(member, Float32Array.of(trust))
      scored.push({ update, trust })
    }
    const kept = scored.sort((a, b) => a.trust - b.trust).slice(f)
    return model.map((_, k) => kept.reduce((sum, { update }) => sum + (update[k] ?? 0), 0) / kept.length)
  }

export const rule = statefulRule({ name: 'trust-by-loss', create, clamp: true })
