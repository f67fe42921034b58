/** Two groups of honest members that hold different models must converge, also while they train. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { wrapLearner } from '../../../../src/model/learner.ts'
import { asInRounds } from '../../../../src/protocols/local-steps/round-rule.ts'
import { type Random, seededRandom } from '../../../../src/util/prng.ts'
import { planOf, runProtocol } from '../protocol-swarm.ts'

const dimension = 16
const protocol = 'local-steps:local=1'
const rules = ['lenient>clamp', 'arc>fill>caf>clamp']
const swarms = [4, 5, 6, 7, 8, 10].map((n) => ({ n, f: Math.floor((n - 1) / 3) }))

/** The published models of both groups, and those of the recipient's own and other group. */
type View = Readonly<Record<'first' | 'second' | 'own' | 'other', Float32Array>>

/** Returns the model that an attacker publishes. */
type Attack = (view: View, random: Random) => Float32Array

interface Split {
  readonly rule: string
  readonly n: number
  readonly f: number
  /** The members that neither attack nor are absent. */
  readonly honest: number
  /** The number of members in the first group. */
  readonly first: number
  /** The distance between the groups, in updates. */
  readonly gap: number
  readonly attack?: Attack | undefined
}

const subtract = (a: Float32Array, b: Float32Array): Float32Array => a.map((x, k) => x - Number(b[k]))
const distance = (a: Float32Array, b: Float32Array): number => Math.hypot(...subtract(a, b))
const diameter = (models: readonly Float32Array[]): number =>
  Math.max(...models.flatMap((a) => models.map((b) => distance(a, b))))

/** Returns `model` after a random move of about this length. */
function moved(model: Float32Array, length: number, random: Random): Float32Array {
  return model.map((x) => x + (length * random.normal()) / Math.sqrt(dimension))
}

/** Returns the point at `share` of the way from the first group to the second. */
function between({ first, second }: View, share: number): Float32Array {
  return first.map((x, k) => x + share * (Number(second[k]) - x))
}

/** Yields every way to split the honest members of each swarm, with each rule and gap. */
function* splits(hasFaults: boolean, attack?: Attack): Generator<Split> {
  for (const rule of rules)
    for (const { n, f } of swarms) {
      const honest = hasFaults ? n - f : n
      for (let first = 1; first < honest; first++)
        for (const gap of [2, 8, 1000]) yield { rule, n, f, honest, first, gap, attack }
    }
}

/** Asserts that the rounds' rule shrinks the gap by `factor` per round on average, until it is as small as an update. */
function assertConverges(split: Split, factor: number): void {
  const { rule, n, f, honest, first, gap, attack } = split
  const random = seededRandom(1, n, first, gap)
  const { aggregate } = asInRounds(planOf({ protocol, n, f, steps: 1, rule, dimension }))
  const sizes = Array.from({ length: attack ? n : honest }, () => 100 + random.below(400))
  let models: Float32Array[] = Array.from({ length: honest }, (_, i) =>
    new Float32Array(dimension).fill(i < first ? 0 : gap / Math.sqrt(dimension)),
  )
  const rounds = 1 + Math.ceil(Math.log(gap) / -Math.log(factor))
  for (let round = 0; round < rounds && diameter(models) > 1; round++) {
    const published = models.map((model) => moved(model, 1, random))
    const [a = assert.fail(), b = assert.fail()] = [published[0], published.at(-1)]
    models = models.map((model, i) => {
      const view = { first: a, second: b, own: i < first ? a : b, other: i < first ? b : a }
      // Equal seeds give all recipients the same forged models, unless the attack depends on the recipient.
      const forging = seededRandom(round)
      const forged = attack ? Array.from({ length: f }, () => attack(view, forging)) : []
      const differences = [...published, ...forged].map((position) => subtract(model, position))
      return subtract(model, aggregate(differences, f, { sizes }))
    })
  }
  assert.ok(diameter(models) <= 1, `${diameter(models)} is left of ${JSON.stringify(split)}`)
}

test('with all members present, the gap halves in each round', () => {
  for (const split of splits(false)) assertConverges(split, 0.5)
})

test('with f members absent, the gap shrinks geometrically', () => {
  for (const split of splits(true)) assertConverges(split, 0.8)
})

const attacks: Readonly<Record<string, Attack>> = {
  'join one group': ({ second }) => second,
  'stay between the groups': (view) => between(view, 0.5),
  'stay beyond one group': (view) => between(view, 2),
  'lure each group to a point near the other': ({ own, other }, random) =>
    moved(other, distance(own, other) / 2, random),
}

for (const [name, attack] of Object.entries(attacks))
  test(`the gap shrinks geometrically if f attackers ${name}`, () => {
    for (const split of splits(true, attack)) assertConverges(split, 0.9)
  })

// The strict rule lacks this property, because `caf` then sees a majority in each group's own model.
test('under the default rule, it also shrinks if f attackers confirm each group in its model', () => {
  for (const split of splits(true, ({ own }) => own))
    if (split.rule === 'lenient>clamp') assertConverges(split, 0.9)
})

test('in the protocol, two halves that are 50 rounds apart meet, and do not swap their models', async () => {
  for (const n of [4, 6]) {
    let members = 0
    const { reports } = await runProtocol({
      ...{ protocol, n, f: 1, steps: 3, rule: 'lenient>clamp', dimension },
      options: { firstModel: new Float32Array(dimension) },
      honestLearner(learner) {
        let model: Float32Array = new Float32Array(dimension).fill(members++ < n / 2 ? 0 : 50)
        return wrapLearner(learner, {
          parameters: async () => model.slice(),
          async load(loaded) {
            model = loaded.slice()
          },
          async takeSteps() {
            model = model.map((x) => x + 1)
          },
        })
      },
    })
    // The last round ends with an agreement on models, which would hide the gap.
    const models = reports.map(([, second]) => second?.parameters ?? assert.fail())
    assert.ok(diameter(models) < 1, `the models begin with ${models.map(([x]) => x)}`)
  }
})
