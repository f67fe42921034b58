/**
 * Attacks that adapt to the rule. They run the searches for all kinds of rules, and send the vector that moves the
 * swarm's actual rule furthest:
 *
 * - that of `best-response`, against MDA. It also tries the signs of the direction, against rules by coordinates;
 * - the same along the part of the direction that the clamp lets through, which wastes no norm;
 * - that of `margin`, against rules that filter or clip, such as `lenient`.
 *
 * A search sees only one round, and `history` punishes its greed in later ones. With `z`, the push is small and steady.
 */
import { between, type ParameterSet, wordOr } from '../../util/parameter.ts'
import type { AttackRow } from '../attack-row.ts'
import { forgingMesh } from '../forging.ts'
import { BestResponse, type BestResponseOptions, skippingEqualModels, winsTiesIn } from './best-response.ts'
import { combine32, mean32, medianNorm, withNorm } from './float32-vectors.ts'
import {
  type Aim,
  configureGradientAttack,
  gradientAttack,
  gradientParameters,
  type Search,
} from './gradient-attack.ts'
import { clippedToRange, edgeOf, type MixProblem, MixSearch } from './mix-search.ts'
import { mostHarmful } from './most-harmful.ts'

type SearchOptions = Pick<BestResponseOptions, 'buffers' | 'winsTies'>

export class AdaptiveSearch implements Search {
  readonly #plain: Search
  readonly #withinRange: Search
  readonly #mixing = new MixSearch()

  constructor(options: SearchOptions) {
    this.#plain = new BestResponse({ ...options, coordinates: 'all' })
    this.#withinRange = new BestResponse({ ...options, coordinates: 'all' })
  }

  find(problem: MixProblem): Float32Array {
    const candidates = [
      this.#plain.find(problem),
      this.#withinRange.find({ ...problem, direction: partWithinRange(problem) }),
      this.#mixing.find(problem),
    ]
    return mostHarmful(candidates, problem)
  }
}

function partWithinRange({ plausible, direction }: MixProblem): Float32Array {
  const edge = edgeOf(plausible, mean32(plausible), direction)
  return clippedToRange(withNorm(direction, medianNorm(plausible)), edge)
}

/** Sends the honest mean, moved in the direction by `z` median distances of the honest vectors from it. */
function steadyPush(z: number): Search {
  return {
    find({ expected, plausible, direction }) {
      const center = mean32(expected)
      const radius = medianNorm(plausible.map((vector) => combine32([vector, center], [1, -1])))
      return combine32([center, withNorm(direction, z * radius)], [1, 1])
    },
  }
}

/**
 * @param parameters those of the aim, and other defaults for `gradientParameters`
 * @param aimOf returns the attack's aim. Without one, it aims like `margin`
 */
export function adaptiveAttackRow(
  about: string,
  parameters: ParameterSet = {},
  aimOf?: (values: Readonly<Record<string, unknown>>) => Aim,
): AttackRow {
  return {
    about,
    parameters: {
      ...gradientParameters,
      z: wordOr('chosen', ['chosen'], between(0, 1000, 1)),
      ...parameters,
    },
    printedIfGiven: ['buffers', 'mode'],
    changesMessages: true,
    isForgedOnce: false,
    sharesView: 'always',
    make(values) {
      const { samples, options, joinTeam } = configureGradientAttack(values, 'margin')
      const strategy = (searchOptions: SearchOptions) => ({
        aim: aimOf?.(values),
        createSearch: () =>
          values.z === 'chosen' ? new AdaptiveSearch(searchOptions) : steadyPush(Number(values.z)),
      })
      return {
        samples,
        forgeAtLearner: () => gradientAttack({ ...options, ...strategy({ buffers: 0 }) }),
        wrapMesh(mesh, context) {
          const searchOptions = { buffers: context.buffers ?? 0, winsTies: winsTiesIn(mesh, context) }
          const make = () => skippingEqualModels(joinTeam(context, [values], strategy(searchOptions)))
          return forgingMesh(mesh, make, context)
        },
      }
    },
  }
}

export const adaptiveRow: AttackRow = adaptiveAttackRow(
  'like `margin`, but tries the searches of `margin` and `best-response` and one against the clamp, and takes the best. A number for `z` sends the honest mean plus that many honest radii instead, which hides from `history`',
)
