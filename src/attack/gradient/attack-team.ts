/** Lets simulated attackers act as one: they pool their samples, and forge each vector once. */
import type { ProbeFunction } from '../../model/learner.ts'
import type { AsyncVectorAttack } from '../vector-attack.ts'
import type { TwinTraining } from './twins.ts'

/**
 * `own` are the samples of the attackers, and `all` those of all members. `twins` also trains on them (twins.ts), and
 * `batch` on one batch of each member.
 */
export type ProbedSamples = 'own' | 'all' | 'twins' | 'batch'

export const needsTwins = (samples: ProbedSamples | undefined): boolean =>
  samples === 'twins' || samples === 'batch'

interface JointAttack {
  readonly attack: AsyncVectorAttack
  /** The vectors of recent rounds, in the order of their exchanges. */
  readonly forged: Map<number, Promise<Float32Array>[]>
  last: Promise<unknown>
}

export class AttackTeam {
  /** Absent unless the protocol takes local steps, and the simulator can copy the members' learners. */
  readonly trainTwins: TwinTraining | undefined
  readonly #createProbe: (samples: ProbedSamples) => ProbeFunction
  readonly #probes: Partial<Record<ProbedSamples, ProbeFunction>> = {}
  readonly #attacks = new Map<string, JointAttack>()

  constructor(createProbe: (samples: ProbedSamples) => ProbeFunction, trainTwins?: TwinTraining) {
    this.trainTwins = trainTwins
    this.#createProbe = createProbe
  }

  probeOn(samples: ProbedSamples): ProbeFunction {
    this.#probes[samples] ??= this.#createProbe(samples)
    return this.#probes[samples]
  }

  /**
   * Returns one attacker's part in the attack `name`, for one phase. The first attacker that reaches an exchange forges
   * its vector, and the others send the same.
   */
  join(name: string, create: () => AsyncVectorAttack): AsyncVectorAttack {
    let position = { round: -1, exchange: 0 }
    return (view) => {
      const { phase, round = 0 } = view
      const key = `${phase} ${name}`
      const joint = this.#attacks.get(key) ?? { attack: create(), forged: new Map(), last: Promise.resolve() }
      this.#attacks.set(key, joint)
      position = { round, exchange: position.round === round ? position.exchange + 1 : 0 }
      const ofRound = joint.forged.get(round) ?? []
      joint.forged.set(round, ofRound)
      // Attackers are at most one round apart.
      for (const old of joint.forged.keys()) if (old < round - 1) joint.forged.delete(old)
      const forged = ofRound[position.exchange] ?? joint.last.then(() => joint.attack(view))
      ofRound[position.exchange] = forged
      joint.last = Promise.allSettled([joint.last, forged]).then(() => {})
      return forged
    }
  }
}
