/** Sends honest gradients, and forged models. */
import type { AttackFactory } from '../../src/protocol.ts'

export const attack: AttackFactory =
  () =>
  ({ own, phase }) =>
    phase === 'model' ? own.map((x, k) => x + Math.sin(k * k)) : own
