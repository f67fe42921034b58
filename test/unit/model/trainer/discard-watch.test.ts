import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DiscardWatch } from '../../../../src/model/trainer/discard-watch.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

/** Each member descends a quadratic loss of its own. `rate` is the mean share of the way that a round covers. */
interface Case {
  readonly members: number
  readonly dimension: number
  /** How far apart the members' optima are. */
  readonly skew: number
  readonly rate: number
  readonly noise: number
  readonly warmUp: number
}

const choices = {
  members: [1, 2, 5],
  skew: [0, 3],
  rate: [0.01, 0.1, 0.5],
  noise: [0, 0.3, 10],
  warmUp: [1, 10],
}

const casesOf = (dimension: number) =>
  Object.entries(choices).reduce(
    (cases, [name, values]) => cases.flatMap((one) => values.map((value) => ({ ...one, [name]: value }))),
    [{ dimension } as Case],
  )

/** Returns the round in which the first member is noticed, if it starts each round from `from`. */
function noticedIn(one: Case, from: 'swarm' | 'own' | 'first', rounds: number): number | undefined {
  const random = seededRandom(1)
  const vector = (draw = random.normal) => Array.from({ length: one.dimension }, draw)
  const [first, common] = [vector(), vector()]
  const sites = Array.from({ length: one.members }, () => ({
    optimum: common.map((x) => x + one.skew * random.normal()),
    curvature: vector(() => 2 * random.uniform()),
  }))
  const watch = new DiscardWatch()
  const models = { swarm: first, own: first, first }
  for (let round = 1; round <= rounds; round++) {
    const rate = one.rate * Math.min(1, round / one.warmUp)
    const results = sites.map(({ optimum, curvature }, member) =>
      models[member === 0 ? from : 'swarm'].map((x, i) => {
        const gradient = (curvature[i] ?? 0) * (x - (optimum[i] ?? 0)) + one.noise * (random.uniform() - 0.5)
        return Math.fround(x - rate * gradient)
      }),
    )
    models.own = results[0] ?? []
    if (watch.add(models.swarm, models.own, round)) return round
    const mean = (i: number) => results.reduce((sum, result) => sum + (result[i] ?? 0), 0) / one.members
    models.swarm = first.map((_, i) => Math.fround(mean(i)))
  }
  return undefined
}

test("a script that trains on from the swarm's model is never accused", () => {
  for (const one of [2, 4, 32, 200].flatMap(casesOf))
    assert.equal(noticedIn(one, 'swarm', 40), undefined, JSON.stringify(one))
})

test('a script that starts each round from its own or its first model is noticed', () => {
  const smooth = { members: 5, dimension: 4, skew: 3, rate: 0.1, noise: 0, warmUp: 1 }
  assert.equal(noticedIn({ ...smooth, members: 2, dimension: 50 }, 'own', 4), 2)
  const noisy = { ...smooth, dimension: 4000, noise: 1000, rate: 0.001 }
  assert.deepEqual(
    [noticedIn(smooth, 'own', 4), noticedIn(smooth, 'first', 4), noticedIn(noisy, 'own', 4)],
    [4, 4, 4],
  )
})

test('a script that normalises is not accused while the swarm catches up with it', () => {
  const random = seededRandom(1)
  const vector = () => Array.from({ length: 200 }, random.normal)
  const [unit, rest] = [vector(), vector()]
  const watch = new DiscardWatch()
  const starts = [unit.map((x) => 4 * x), unit.map((x, i) => x + 0.2 * (rest[i] ?? 0)), unit]
  assert.ok(!starts.some((start, i) => watch.add(start, unit, i + 1)))
})

test('a script is not accused of redoing work that the swarm has taken back', () => {
  const random = seededRandom(1)
  const vector = () => Array.from({ length: 200 }, random.normal)
  // The first half are rows that only this script uses, and that it learns fast. The others move the second half.
  const goal = vector()
  const train = (model: number[]) =>
    model.map((x, i) => (i < 100 ? x + (i % 4 ? 1 : 0.7) * ((goal[i] ?? 0) - x) : x))
  const shared = () => vector().map((x, i) => (i < 100 ? 0 : 0.02 * x))
  const first = shared()
  const starts = [first, train(first), ...Array.from({ length: 6 }, shared)]
  for (const skipped of [0, 1]) {
    const watch = new DiscardWatch()
    assert.ok(!starts.slice(skipped).some((start, i) => watch.add(start, train(start), 29 + i)))
  }
})
