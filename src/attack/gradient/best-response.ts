/**
 * The attack `best-response`, which is made for LEARN's rules. It takes its direction as `margin` does, and sends the
 * candidate that moves the swarm's actual rule furthest that way:
 *
 * - the best vector that a search finds against `mda`, and against its forms with `normalise` (span-search.ts). These
 *   come both tiny and huge, because the norm decides which honest norm is the median;
 * - a vector that lies beyond all honest values in each coordinate. No vector moves a median or a trimmed mean further.
 */
import { parseRule } from '../../gar/pipeline.ts'
import type { Mesh } from '../../messaging/mesh.ts'
import { between, whole, wordOr } from '../../util/parameter.ts'
import type { AttackContext } from '../attack-context.ts'
import type { AttackRow } from '../attack-row.ts'
import { forgingMesh, type Half, halvesOf, splittingMesh } from '../forging.ts'
import type { AsyncVectorAttack, AttackView } from '../vector-attack.ts'
import { combine32, mean32, medianNorm, norm32, withNorm } from './float32-vectors.ts'
import {
  configureGradientAttack,
  gradientAttack,
  gradientParameters,
  type Search,
} from './gradient-attack.ts'
import type { MixProblem } from './mix-search.ts'
import { mostHarmful } from './most-harmful.ts'
import { type Arrange, Span, SpanSearch } from './span-search.ts'

export interface BestResponseOptions {
  /** The direction keeps only this many coordinates, those with the largest gradients. */
  readonly coordinates: number | 'all'
  /** How many of the last coordinates are buffers. The rule never sees them, so they get the honest mean. */
  readonly buffers: number
  /**
   * Whether the attackers have the lowest peer ids. Subsets often have the same diameter, and MDA then takes the first.
   *
   * A scenario's attackers have the highest ids.
   * @default false
   */
  readonly winsTies?: boolean | undefined
  /**
   * If the attack splits the members: the half that gets this vector, and the weight of driving it from the other.
   * Daemons soon prove that such an attacker equivocates, and name it.
   */
  readonly split?: { readonly half: Half; readonly weight: number } | undefined
}

/** A vector with this many times the median norm is longer than every honest one, or with the inverse shorter. */
const extremeScale = 1000

export class BestResponse implements Search {
  readonly #options: BestResponseOptions
  readonly #againstMda = new SpanSearch(parseRule('mda'), [0.3, 1])
  readonly #againstNormalised = ['normalise>mda', 'normalise>nnm>mda'].map(
    (rule) => new SpanSearch(parseRule(rule), [extremeScale, 1 / extremeScale]),
  )

  constructor(options: BestResponseOptions) {
    this.#options = options
  }

  find(problem: MixProblem): Float32Array {
    const { buffers } = this.#options
    if (buffers === 0) return this.#bestCandidate(problem)
    const firstBuffer = problem.direction.length - buffers
    const withoutBuffers = (vector: Float32Array) => vector.slice().fill(0, firstBuffer)
    const forged = this.#bestCandidate({
      ...problem,
      expected: problem.expected.map(withoutBuffers),
      plausible: problem.plausible.map(withoutBuffers),
      direction: withoutBuffers(problem.direction),
    })
    forged.set(mean32(problem.expected.map((vector) => vector.subarray(firstBuffer))), firstBuffer)
    return forged
  }

  #bestCandidate(problem: MixProblem): Float32Array {
    const { attackers } = problem
    const direction = this.#directionIn(problem)
    const arrange: Arrange = (honest, forged) => {
      const copies = new Array<Float32Array>(attackers).fill(forged)
      return this.#options.winsTies ? [...copies, ...honest] : [...honest, ...copies]
    }
    return mostHarmful(this.#candidates(problem, direction, arrange), { ...problem, direction })
  }

  #directionIn({ direction, expected }: MixProblem): Float32Array {
    const { coordinates, split } = this.#options
    const harmful = coordinates === 'all' ? direction : largestCoordinates(direction, coordinates)
    if (split === undefined || expected.length < 2) return harmful
    const means = halvesOf(expected).map(mean32)
    const gap = combine32(means, split.half === 0 ? [1, -1] : [-1, 1])
    return combine32([withNorm(harmful, 1), withNorm(gap, split.weight)], [1, 1])
  }

  #candidates(
    { expected, areModels, attackers, random }: MixProblem,
    direction: Float32Array,
    arrange: Arrange,
  ): Float32Array[] {
    // Rules for models do not depend on the origin, and a model's distance from 0 would swamp the differences.
    const origin = areModels ? mean32(expected) : undefined
    const honest = origin ? expected.map((model) => combine32([model, origin], [1, -1])) : expected
    const typical = medianNorm(honest)
    const beyond = direction.map((value) => Math.sign(value) * extremeScale * typical)
    const found: Float32Array[] = [withNorm(direction, typical), beyond]
    if (honest.length > attackers) {
      const span = new Span(honest, direction)
      found.push(this.#againstMda.find(span, arrange, random))
      for (const search of areModels ? [] : this.#againstNormalised) {
        const normalised = search.find(span, arrange, random)
        found.push(withNorm(normalised, typical * extremeScale), withNorm(normalised, typical / extremeScale))
      }
    }
    const finite = found.filter((vector, i) => i === 0 || Number.isFinite(norm32(vector)))
    return origin ? finite.map((vector) => combine32([origin, vector], [1, 1])) : finite
  }
}

/** Whether an attacker has the lowest peer id. */
export const winsTiesIn = ({ members }: Mesh, { colluders }: AttackContext): boolean =>
  colluders.has(members[0]?.peer ?? '')

/** Returns a copy of `vector` that is 0 in all but its `count` largest coordinates. Equally large ones stay too. */
function largestCoordinates(vector: Float32Array, count: number): Float32Array {
  const least = vector.map(Math.abs).sort().at(-count) ?? 0
  return vector.map((value) => (Math.abs(value) >= least ? value : 0))
}

/** No rule that is fit for models moves equal ones, so the attack saves its gradient there. */
export function skippingEqualModels(attack: AsyncVectorAttack): AsyncVectorAttack {
  const areEqual = ({ honest: [first, ...others], attackers }: AttackView) =>
    others.length >= attackers && others.every((model) => model.every((value, k) => value === first?.[k]))
  return (view) =>
    view.phase === 'model' && areEqual(view) ? (view.honest[0] as Float32Array).slice() : attack(view)
}

export const bestResponseRow: AttackRow = {
  about:
    'like `margin`, with a search that is made for MDA, `normalise` and the median. `coordinates` spends the whole norm on that many coordinates. With a `split` above 0, two halves of the members get different gradients and models, which also drive the halves apart, with that weight',
  parameters: {
    ...gradientParameters,
    coordinates: wordOr('all', ['all'], whole(1, 1_000_000_000, 1)),
    split: between(0, 10, 0),
  },
  printedIfGiven: ['mode'],
  changesMessages: true,
  isForgedOnce: false,
  sharesView: 'always',
  make(values) {
    const coordinates = values.coordinates as BestResponseOptions['coordinates']
    const weight = Number(values.split)
    const { samples, options, joinTeam } = configureGradientAttack(values, 'margin')
    return {
      samples,
      forgeAtLearner: () =>
        gradientAttack({ ...options, createSearch: () => new BestResponse({ coordinates, buffers: 0 }) }),
      wrapMesh(mesh, context) {
        const { buffers = 0 } = context
        const winsTies = winsTiesIn(mesh, context)
        const make = (half?: Half) => {
          const split = half === undefined ? undefined : { half, weight }
          const createSearch = () => new BestResponse({ coordinates, buffers, winsTies, split })
          return skippingEqualModels(joinTeam(context, [coordinates, split], { createSearch }))
        }
        return weight > 0 ? splittingMesh(mesh, make, context) : forgingMesh(mesh, make, context)
      },
    }
  },
}
