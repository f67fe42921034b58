/** Attacks that forge a vector by a single formula. */
import { meanVector, type PerRecipientAttack, type VectorAttack } from './vector-attack.ts'

/**
 * Sends -scale * mean of the honest vectors. A large scale destroys averaging in one step. With a small scale, the
 * forged vector stays so near the honest vectors that Krum selects it.
 *
 * The literature has two names for this attack: sign flipping, usually with scale 1, and inner-product manipulation,
 * with any scale (Xie, Koyejo, Gupta, "Fall of Empires", UAI 2019).
 */
export function reverseMean(scale: number): VectorAttack {
  return ({ honest }) => Float32Array.from(meanVector(honest), (x) => -scale * x)
}

/**
 * Sends -scale times the attacker's own vector, so it needs no honest vectors. With scale 100, this is the attack
 * "reverse" of the Garfield library.
 */
export function reverse(scale: number): VectorAttack {
  return ({ own }) => own.map((x) => -scale * x)
}

/** Sends -(h / attackers) * mean, where h is the number of honest vectors. The average of all vectors is then 0. */
export const cancelAverage: VectorAttack = ({ honest, attackers }) =>
  Float32Array.from(meanVector(honest), (x) => -(honest.length / attackers) * x)

/**
 * Adapts `attack` to attackers that cannot see the honest members' vectors, as in the Garfield library. `attack` gets
 * the attackers' own unforged vectors instead. A lone attacker has only one vector, so attacks such as ALIE see a
 * standard deviation of 0.
 */
export function fromAttackersVectors(attack: VectorAttack): VectorAttack {
  return (view) => attack({ ...view, honest: view.colluding })
}

/**
 * Dissensus (He, Karimireddy, Jaggi, "Byzantine-robust decentralized learning via ClippedGossip", 2022) keeps honest
 * members from converging. A recipient whose own vector is x gets:
 *
 *     x - (epsilon / attackers) * (sum of (v - x) over all honest vectors v)
 *
 * Under plain averaging, epsilon = 1 leaves the recipient at x, and a larger epsilon drives members apart. The formula
 * assumes that each member averages all members' vectors with equal weights.
 */
export function dissensus(epsilon: number): PerRecipientAttack {
  return ({ honest, attackers }, recipient) =>
    recipient.map((x, k) => {
      const pull = honest.reduce((sum, vector) => sum + ((vector[k] ?? 0) - x), 0)
      return x - (epsilon * pull) / attackers
    })
}

/**
 * Sends `value` in all coordinates. Zeros can stall training under a rule that prefers short vectors. NaN corrupts the
 * result of a rule that does not check its inputs.
 */
export function constantVector(value: number): VectorAttack {
  return ({ honest }) => new Float32Array(honest[0]?.length ?? 0).fill(value)
}

/** Sends normal noise with mean `mu` and standard deviation `sigma`. */
export function gaussian(mu: number, sigma: number): VectorAttack {
  return ({ honest, random }) =>
    Float32Array.from({ length: honest[0]?.length ?? 0 }, () => mu + sigma * random.normal())
}

/** Sends uniform noise in [low, high). With [0, 1), this is the attack "random" of the Garfield library. */
export function uniformNoise(low: number, high: number): VectorAttack {
  return ({ own, random }) => own.map(() => low + (high - low) * random.uniform())
}

/**
 * Simulates memory faults in the attacker's own vector: flips one bit of each float32, with probability `rate`.
 * - `bit` 31 is the sign. With rate 1, this is the attack "bit flipping" in the code at github.com/epfml.
 * - `bit` 23 to 30 is in the exponent. A flip can give huge values, infinity or NaN.
 */
export function bitFlip(bit: number, rate: number): VectorAttack {
  return ({ own, random }) => {
    const words = new Uint32Array(Float32Array.from(own).buffer)
    for (let k = 0; k < words.length; k++)
      if (rate === 1 || random.uniform() < rate) words[k] = (words[k] ?? 0) ^ (1 << bit)
    return new Float32Array(words.buffer)
  }
}

/**
 * Sends the attacker's own vector, with each coordinate set to 0 with probability `share`.
 *
 * The idea and the name are from the Garfield library. Garfield's published code fails to drop any coordinate, so
 * results obtained with Garfield are not comparable.
 */
export function dropCoordinates(share: number): VectorAttack {
  return ({ own, random }) => own.map((x) => (random.uniform() < share ? 0 : x))
}

/**
 * Multiplies the attacker's update by `boost`, and passes the result to `attack`. Under averaging of n updates, a boost
 * of n makes the swarm take the attacker's whole step. Bagdasaryan et al. ("How to backdoor federated learning", 2020)
 * call this model replacement, and Bhagoji et al. (ICML 2019) explicit boosting.
 *
 * Where members exchange models, the update is the deviation of the attacker's model from the honest mean.
 */
export function boosted(boost: number, attack: VectorAttack): VectorAttack {
  if (boost === 1) return attack
  return (view) => {
    const origin = view.phase === 'model' ? meanVector(view.honest) : undefined
    const scale = (vector: Float32Array) =>
      vector.map((x, k) => {
        const from = origin?.[k] ?? 0
        return from + boost * (x - from)
      })
    return attack({ ...view, own: scale(view.own), colluding: view.colluding.map(scale) })
  }
}
