import type { RuleFactory } from 'medoid/protocol'

export const createRule: RuleFactory = (state) => ({ updates, model }) => {
  const before = state.get('momentum') ?? new Float32Array(model.length)
  const mean = (k: number) => updates.reduce((sum, update) => sum + (update[k] ?? 0), 0) / updates.length
  const after = before.map((old, k) => (old + mean(k)) / 2)
  state.set('momentum', after)
  return after
}
