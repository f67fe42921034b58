import type { AsyncAttackFactory } from 'medoid/protocol'

export const attack: AsyncAttackFactory =
  () =>
  async ({ own, phase, model, layout, probe }) => {
    const found = phase === 'gradient' ? await probe({ model, objective: 'loss' }) : undefined
    if (found === undefined) return own
    const start = layout.at(-1)?.start ?? 0
    return own.map((x, k) => (k < start ? x : -(found.gradient[k] ?? 0)))
  }
