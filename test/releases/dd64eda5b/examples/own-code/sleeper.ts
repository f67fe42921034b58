/**
 * Behaves for most of the run, and so earns the trust of any rule with a history. Then it pulls the model back towards
 * its first weights, when few rounds are left for repair.
 *
 *     medoid rehearse --swarm swarm.yaml --attack ./examples/own-code/sleeper.ts
 */
import type { AttackFactory } from 'medoid/protocol'

const honestShare = 0.75
/** The norms that the attacker tries, as multiples of an honest update's. */
const strengths = [0.5, 1, 2, 4]

const dot = (a: Float32Array, b: ArrayLike<number>) => a.reduce((sum, x, k) => sum + x * (b[k] ?? 0), 0)

export const attack: AttackFactory = () => {
  let first: Float32Array | undefined
  return ({ phase, round, rounds, model, own, honest, attackers, aggregate }) => {
    first ??= model
    if (phase !== 'gradient' || round <= honestShare * rounds) return own
    // Members subtract an update, so this direction undoes their training.
    const learned = model.map((x, k) => x - (first?.[k] ?? 0))
    const [typical = own] = honest
    const unit = Math.sqrt(dot(typical, typical) / (dot(learned, learned) || 1))
    const trials = strengths.map((strength) => {
      const forged = learned.map((x) => strength * unit * x)
      return { forged, harm: dot(learned, aggregate([...honest, ...new Array(attackers).fill(forged)])) }
    })
    return trials.reduce((best, trial) => (trial.harm > best.harm ? trial : best)).forged
  }
}
