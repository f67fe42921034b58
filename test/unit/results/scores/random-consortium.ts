/** Draws consortia with a rare outcome, whose sites differ in size, prevalence and level of the scores. */
import type { ScoredCases } from '../../../../src/data/cases.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { sumOf } from './sample-cases.ts'

type Random = ReturnType<typeof seededRandom>

/** Each draws the logit of a case's own class. All other logits are normal. */
const ownLogits = {
  normal: (random: Random) => 1.5 + random.normal(),
  // The model misses a subtype.
  'two peaks': (random: Random) => (random.uniform() < 0.6 ? 7 : -1) + 0.5 * random.normal(),
  skewed: (random: Random) => Math.exp(random.normal()),
  tied: (random: Random) => 1.5 + random.normal(),
}

export type Shape = keyof typeof ownLogits
export const shapes = Object.keys(ownLogits) as Shape[]

export interface SitePlan {
  readonly sizes: readonly number[]
  /** Lowers the logits of all classes but the first, which is the common one. */
  readonly offset: number
}

/** A rare class has 3 to 150 cases at a site, and more often few than many. */
export function planSites(seed: number, classCount: number): SitePlan[] {
  const random = seededRandom(seed, 'plan')
  const between = (least: number, most: number) => Math.round(least * (most / least) ** random.uniform())
  return Array.from({ length: between(3, 7) }, () => ({
    sizes: [between(40, 400), ...Array.from({ length: classCount - 1 }, () => between(3, 150))],
    offset: 2 * random.uniform(),
  }))
}

export function drawSite(random: Random, { sizes, offset }: SitePlan, shape: Shape): ScoredCases {
  const labels = Int32Array.from(sizes.flatMap((size, label) => new Array<number>(size).fill(label)))
  const logOdds = [...labels].flatMap((label) => {
    const odds = sizes.map((_, column) => {
      if (column === 0) return 1
      const logit = (column === label ? ownLogits[shape](random) : random.normal()) - offset
      return Math.exp(shape === 'tied' ? Math.round(logit) : logit)
    })
    return odds.map((own, column) => Math.log(own) - Math.log(sumOf(odds.toSpliced(column, 1))))
  })
  const classes = sizes.map((_, label) => `class ${label}`)
  return { classes, labels, predicted: labels, logOdds: Float64Array.from(logOdds) }
}
