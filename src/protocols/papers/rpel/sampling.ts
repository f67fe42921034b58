import type { Mesh, PeerId } from '../../../messaging/mesh.ts'

/**
 * Picks `count` other members at random, whose models this peer will request. Outside the simulator, the random numbers
 * come from the operating system, so nobody can predict the draw.
 */
export function drawPeers(
  { members, self, random }: Pick<Mesh, 'members' | 'self' | 'random'>,
  count: number,
): PeerId[] {
  const others = members.map(({ peer }) => peer).filter((peer) => peer !== self)
  const drawn = new Set<PeerId>()
  for (let i = 0; i < Math.min(count, others.length); i++) {
    const j = i + random.below(others.length - i)
    const [current, chosen] = [others[i] as PeerId, others[j] as PeerId]
    others[i] = chosen
    others[j] = current
    drawn.add(chosen)
  }
  return members.map(({ peer }) => peer).filter((peer) => drawn.has(peer))
}

export interface SamplingPlan {
  readonly n: number
  /** The number of attackers among the n members (b in the paper). */
  readonly attackers: number
  /** How many other peers each peer asks for their models in a step (s in the paper). */
  readonly pulls: number
  /** The number of steps that the guarantee must cover (T in the paper). */
  readonly horizon: number
  /** The tolerated risk that some honest peer picks too many attackers in one of the next `horizon` steps. */
  readonly delta: number
}

/**
 * Returns how many attackers a peer must be prepared to find among the peers that it draws in one step.
 *
 * In each step, every peer draws `pulls` other peers at random. The result is a bound k (b_hat in the paper). With
 * probability at least 1 - `delta`, no honest peer draws more than k attackers in any of `horizon` steps.
 *
 * k is the smallest number with (n - attackers) * horizon * P(a draw has more than k attackers) <= delta. This is the
 * exact union bound, and takes O(pulls) time. The paper's closed form is much looser, and its experiments choose b_hat
 * by simulation.
 */
export function effectiveAttackers({ n, attackers, pulls, horizon, delta }: SamplingPlan): number {
  const probabilities = hypergeometric(n - 1, Math.min(attackers, n - 1), pulls)
  const allowed = delta / ((n - attackers) * horizon)
  let tail = 0
  let k = probabilities.length - 1
  while (k > 0 && tail + (probabilities[k] as number) <= allowed) {
    tail += probabilities[k] as number
    k -= 1
  }
  return k
}

/**
 * Returns the hypergeometric distribution. `s` balls are drawn without replacement from an urn of `size` balls, of
 * which `marked` are red. Entry k of the result, 0 <= k <= s, is the probability of drawing exactly k red balls.
 */
export function hypergeometric(size: number, marked: number, s: number): Float64Array {
  const terms = new Float64Array(s + 1)
  const [min, max] = [Math.max(0, s - (size - marked)), Math.min(s, marked)]
  const mode = Math.min(max, Math.max(min, Math.floor(((s + 1) * (marked + 1)) / (size + 2))))
  const ratio = (k: number) => ((marked - k) * (s - k)) / ((k + 1) * (size - marked - s + k + 1))
  // Starting at the largest term prevents overflow. Terms that underflow are negligible.
  terms[mode] = 1
  for (let k = mode; k < max; k++) terms[k + 1] = (terms[k] as number) * ratio(k)
  for (let k = mode; k > min; k--) terms[k - 1] = (terms[k] as number) / ratio(k - 1)
  const total = terms.reduce((sum, value) => sum + value, 0)
  return terms.map((value) => value / total)
}

/**
 * Returns s, the number of randomly chosen peers from which each peer pulls a model in a step.
 *
 * The result is the smallest s that meets both conditions, or n - 1 if no s does:
 * - s >= ceil(log2 n), so that models spread quickly.
 * - s >= 3k, where k is the likely maximum of attackers among the s peers. Trimmed mean then has enough models even if
 *   k are missing.
 */
export function choosePulls({ n, ...plan }: Omit<SamplingPlan, 'pulls'>): number {
  const max = n - 1
  for (let pulls = Math.min(max, Math.ceil(Math.log2(n))); pulls < max; pulls++)
    if (3 * effectiveAttackers({ n, ...plan, pulls }) < pulls + 1) return pulls
  return max
}
