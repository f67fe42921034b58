/**
 * Each attack that forges vectors harms plain averaging by a stated amount. The reference is a run in which the
 * same attackers send their honest vectors. 16 honest members and 4 attackers make one exchange of 100 coordinates,
 * under five seeds.
 *
 * `harm.test.ts` tests attacks on how messages are sent, `backdoor.test.ts` and `test/unit/lab/label-flip.test.ts` those
 * on data.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attackTable } from '../../../src/attack/attack-table.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { meanVector } from '../../../src/attack/vector-attack.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { seedsUpTo } from '../lab/simulator/seeded.ts'
import { gradients, plainAverage, sightOf } from './helpers.ts'

const [n, attackers, d] = [20, 4, 100]
const seeds = seedsUpTo(5)

interface Exchange {
  readonly center: Float64Array
  /** The average if all attackers send their honest vectors. */
  readonly unharmed: Float32Array
  readonly harmed: Float32Array
}

/** Like `gradients`, but each coordinate has its own mean. */
function unevenGradients(seed: number): Float32Array[] {
  const random = seededRandom(seed, 'means')
  const shifts = Array.from({ length: d }, () => 2 * random.normal())
  return gradients(n, d, seed).map((gradient) => gradient.map((x, k) => x + (shifts[k] ?? 0)))
}

/** Each attacker forges its own vector, with its own random numbers. */
function exchangeUnder(text: string, seed: number, all = gradients(n, d, seed)): Exchange {
  const [honest, colluding] = [all.slice(0, n - attackers), all.slice(n - attackers)]
  const forged = colluding.map((own, rank) => {
    const forge = parseAttack(text).forge?.()
    assert.ok(forge, `${text} forges no vector`)
    const random = seededRandom(seed, 'liar', rank)
    return forge(sightOf(honest, { own, colluding, attackers, rank, random }))
  })
  return {
    center: meanVector(honest),
    unharmed: plainAverage(all),
    harmed: plainAverage([...honest, ...forged]),
  }
}

/** Projection on the honest mean: 1 without harm, 0 if learning stalls, negative if it goes backwards. */
function progress(vector: Float32Array, center: Float64Array): number {
  const square = center.reduce((sum, x) => sum + x * x, 0)
  return vector.reduce((sum, x, k) => sum + x * (center[k] ?? 0), 0) / square
}

/** Distance from the honest mean, in standard errors: sqrt(d / 16). */
function offset(vector: Float32Array, center: Float64Array): number {
  return Math.hypot(...vector.map((x, k) => x - (center[k] ?? 0))) / Math.sqrt(d / (n - attackers))
}

const advice =
  'If the attack is new, lower the number in its row, choose stronger parameters, or move the row to another list in ' +
  'this file: `backwards` if it slows learning, `sideways` if it adds an error, `rearranging` if it reorders coordinates.'

/**
 * The least share of progress that each attack removes. A forged -c * mean removes (1 + c) / 5: the attackers are a
 * fifth of the members, and their honest vectors are missing too.
 */
const backwards: readonly [attack: string, taken: number][] = [
  ['sign-flip', 0.3],
  ['sign-flip:scale=10', 2],
  ['reverse', 10],
  ['cancel', 0.9],
  ['omniscient', 19],
  ['ipm:tau=0.5', 0.2],
  ['ipm', 2],
  ['garfield-empire', 1.2],
  ['zero', 0.1],
  ['opt-ipm', 1e5],
  ['epfl-empire', 1e3],
  ['alie:direction=down', 0.35],
  ['min-max:dev=sign', 0.25],
  ['min-max:dev=unit_vec', 0.3],
  ['min-max', 0.25],
  ['min-sum:dev=sign', 0.2],
  ['min-sum:dev=unit_vec', 0.2],
  ['min-sum', 0.15],
  ['oppose', 0.6],
  ['oppose:target=all', 1.3],
  ['anti-cge', 0.45],
  ['anti-clustering', 0.3],
  ['constant', 20],
  ['bit-flip', 0.25],
  ['gaussian', 0.1],
  // This attack zeroes a third of the coordinates in one fifth of the vectors, so it removes little.
  ['drop', 0.03],
  ['drop:share=0.8', 0.1],
]

function assertLoss({ center, unharmed, harmed }: Exchange, taken: number, seed: number): void {
  const lost = progress(unharmed, center) - progress(harmed, center)
  assert.ok(
    lost >= taken,
    `seed ${seed}: the attack removes ${lost}, but its row demands ${taken}. ${advice}`,
  )
}

for (const [attack, taken] of backwards)
  test(`${attack} reduces the progress of plain averaging by ${taken}`, () => {
    for (const seed of seeds) assertLoss(exchangeUnder(attack, seed), taken, seed)
  })

/**
 * Like `backwards`, for attacks that move values to other coordinates. They run on `unevenGradients`, because the other
 * gradients point along (1, ..., 1), and reordering does not change that direction.
 */
const rearranging: readonly [attack: string, taken: number][] = [['sign-noise', 0.15]]

for (const [attack, taken] of rearranging)
  test(`${attack} reduces the progress of plain averaging by ${taken} if the coordinates differ`, () => {
    for (const seed of seeds) assertLoss(exchangeUnder(attack, seed, unevenGradients(seed)), taken, seed)
  })

/**
 * By how many standard errors each attack increases the distance of the average from the honest mean, which is 0.45
 * without an attack. `uniform` and `sign-noise` have almost no effect with their default parameters, so they are
 * stronger here.
 */
const sideways: readonly [attack: string, more: number][] = [
  ['alie', 0.5],
  ['opt-alie', 1e5],
  ['garfield-little', 0.2],
  ['epfl-little', 1e3],
  ['gaussian:sigma=20', 6],
  ['random', 70],
  ['uniform:high=100', 10],
  ['sign-noise:scale=10', 3],
  ['one-coordinate:size=100', 5],
  ['one-coordinate', 1e3],
  ['forge-coordinates:count=4,value=50', 5],
  ['mimic:target=3', 0.2],
  ['mimic', 0.2],
  ['sideways', 2],
  ['drift', 2],
]

for (const [attack, more] of sideways)
  test(`${attack} moves the plain average ${more} standard errors farther from the honest mean`, () => {
    for (const seed of seeds) {
      const { center, unharmed, harmed } = exchangeUnder(attack, seed)
      const moved = offset(harmed, center) - offset(unharmed, center)
      assert.ok(
        moved >= more,
        `seed ${seed}: the attack adds ${moved} standard errors, but its row demands ${more}. ${advice}`,
      )
    }
  })

test('rare-rows reverses the plain average where each member has its own coordinates', () => {
  const sparse = gradients(n, d, 1).map((vector, j) => vector.map((x, k) => (k % n === j ? x : 0)))
  const { center, harmed } = exchangeUnder('rare-rows', 1, sparse)
  assert.ok(progress(harmed, center) < -1)
})

for (const attack of ['inf', 'nan'])
  test(`${attack} makes the plain average infinite or NaN`, () => {
    for (const seed of seeds) assert.ok(exchangeUnder(attack, seed).harmed.every((x) => !Number.isFinite(x)))
  })

test('the lists above contain every attack on vectors, and honest vectors satisfy none of them', () => {
  const tried = [...backwards, ...rearranging, ...sideways, ['inf'], ['nan'], ['rare-rows']].map(([text]) =>
    `${text}`.split(':', 1).join(),
  )
  const forging = Object.keys(attackTable).filter((name) => parseAttack(name).forge !== undefined)
  assert.deepEqual(
    forging.filter((name) => attackTable[name]?.poison === undefined && !tried.includes(name)),
    [],
    'add each of these attacks to `backwards`, `rearranging` or `sideways` in this file, with the harm that it does at least',
  )
  // With probability 0 this attack flips no bit, so it sends the honest vector.
  for (const seed of seeds) {
    const { unharmed, harmed } = exchangeUnder('bit-flip:rate=0', seed)
    assert.deepEqual(harmed, unharmed)
  }
  for (const [, least] of [...backwards, ...rearranging, ...sideways]) assert.ok(least > 0)
})
