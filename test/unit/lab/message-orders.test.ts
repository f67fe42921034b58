/**
 * LEARN without any bound on delays: how much harm an adversarial order of messages can do, and what it cannot
 * prevent.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createArmLearners } from '../../../src/lab/runs/arm-learners.ts'
import { linkOptions } from '../../../src/lab/runs/arm-network.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { planOfArm, resolveArm } from '../../../src/lab/scenarios/resolve-arm.ts'
import { checkScenario } from '../../../src/lab/scenarios/scenario.ts'
import type { ArmSettings } from '../../../src/lab/scenarios/scenario-schema.ts'
import { memberName } from '../../../src/lab/simulator/world.ts'
import { type Seeded, seeded, seedsUpTo } from './simulator/seeded.ts'

const n = 11
const f = 2
const steps = 8

function armWith(network: object, input: object = {}): ArmSettings {
  const { arms } = checkScenario({
    defaults: 'plain',
    name: 'x',
    n,
    f,
    // With `rush`, only the network decides whose vectors come first.
    attack: 'sign-flip:rush=500',
    task: { data: 'quadratic', dimension: 6 },
    training: { steps, momentum: 0, learningRate: { rate: 0.2 } },
    agreement: { rule: 'trmean', modelRule: 'trmean' },
    synchrony: { policy: 'quorum', late: f },
    network,
    ...input,
  })
  const [arm] = arms
  assert.ok(arm)
  return arm.settings
}

/** Returns the run, and how many honest vectors a member missed on average per exchange. */
async function played({ seed, onTrace }: Pick<Seeded, 'seed' | 'onTrace'>, network: object) {
  const settings = { ...armWith(network), seed }
  const arm = resolveArm(settings)
  const { roles, attacks, honest } = arm
  const names = honest.map((position) => memberName(position, n))
  const { learners } = await createArmLearners(arm)
  const missed: number[] = []
  const factors: number[] = []
  const heardByFirst = new Set<string>()
  const run = await runSimulatedSwarm({
    ...planOfArm(arm),
    ...linkOptions(settings, roles, attacks),
    attacks,
    seed,
    steps,
    onTrace,
    learner: (position) => learners[position] ?? assert.fail(`no member ${position}`),
    onStep: (position, { gradient, model }) => {
      for (const agreement of [gradient, model]) {
        if (agreement === undefined) continue
        if (position === 0) heardByFirst.add(agreement.received.toSorted().join())
        missed.push(names.filter((name) => !agreement.received.includes(name)).length)
        for (const { factor } of agreement.exchanges) factors.push(factor)
      }
    },
  })
  const mean = missed.reduce((sum, count) => sum + count, 0) / missed.length
  return { ...run, missed, mean, factors, heardByFirst }
}

seeded(
  'an adversarial order withholds f honest vectors from every exchange, timely links fewer; the results stay within the proof',
  async (seeded) => {
    const timely = await played(seeded, {})
    const adversarial = await played(seeded, { order: 'adversarial' })
    assert.equal(adversarial.missed.length, 2 * steps * (n - f))
    assert.ok(
      adversarial.missed.every((count) => count === f),
      `${adversarial.missed}`,
    )
    assert.ok(timely.mean < 0.8 * f, `${timely.mean} of ${f} under timely links`)
    for (const { unprovenRounds, factors, spreads } of [timely, adversarial]) {
      assert.equal(unprovenRounds, 0)
      // For trimmed mean at n = 11 and f = u = 2, src/agreement/PROOFS.md gives k(u) = (f + u) / (n - 2f - u) = 4 / 5.
      for (const factor of factors) assert.ok(factor <= 4 / 5 + 1e-9, `${factor}`)
      for (const { step, phase, before, after } of spreads)
        assert.ok(after.boxDiagonal <= (4 / 5) * before.boxDiagonal + 1e-5, `step ${step}, ${phase}`)
    }
  },
  { seeds: seedsUpTo(3) },
)

seeded(
  'with random misses a member hears all attackers, and misses other honest members in each exchange',
  async (seeded) => {
    const { missed, heardByFirst } = await played(seeded, { order: 'random-misses' })
    // A member takes n - f vectors. If it misses f honest ones, it has those of all attackers.
    assert.deepEqual(new Set(missed), new Set([f]))
    assert.ok(heardByFirst.size > 5, `${heardByFirst.size}`)
    assert.equal((await played(seeded, { order: 'adversarial' })).heardByFirst.size, 1)
  },
  { seeds: seedsUpTo(1) },
)

seeded('with any order all steps complete, and the same seed gives the same run', async (seeded) => {
  const [once, again] = [await played(seeded, { order: 'random' }), await played(seeded, { order: 'random' })]
  assert.equal(once.traceHash, again.traceHash)
  assert.equal(once.missed.length, 2 * steps * (n - f))
  assert.notEqual(
    (await played({ ...seeded, seed: seeded.seed + 1 }, { order: 'random' })).traceHash,
    once.traceHash,
  )
})

test('a scenario selects the order, and `patience` limits how long it can delay a message', async () => {
  const runs = await Promise.all(
    [{}, { order: 'random' }, { order: 'adversarial' }, { order: 'adversarial', patience: 1 }].map(
      (network) => runArm(armWith(network)),
    ),
  )
  for (const { outcome, standing, unprovenRounds } of runs)
    assert.deepEqual([outcome, standing, unprovenRounds], ['done', 'proven', 0])
  assert.equal(new Set(runs.map(({ traceHash }) => traceHash)).size, 4)
  const [timely, , adversarial, patient] = runs.map(({ final }) => final?.loss ?? Number.NaN)
  assert.ok(Number(adversarial) > 1.2 * Number(timely), `${adversarial} against ${timely}`)
  // With patience 1 messages arrive in the order of sending. Attackers send last, so their messages arrive last.
  assert.ok(Number(patient) < Number(adversarial), `${patient} against ${adversarial}`)
})

test('an adversarial order also works with reliable broadcast and partitions', async () => {
  const partitions = [{ fromMs: 100, untilMs: 400, sides: [[0], [1, 2, 3, 4, 5, 6]] }]
  const reliable = { n: 7, training: { steps: 3 }, synchrony: { policy: 'reliable' } }
  const { outcome, unprovenRounds } = await runArm(armWith({ order: 'adversarial', partitions }, reliable))
  assert.deepEqual([outcome, unprovenRounds], ['done', 0])
})

const refused: readonly [network: object, input: object, sentence: RegExp][] = [
  [
    { order: 'adversarial' },
    { synchrony: {} },
    /: network\.order is "adversarial" and must be timely under synchrony/,
  ],
  [
    { order: 'random' },
    { agreement: { protocol: 'kardam' } },
    /: network\.order is "random" and must be timely under the protocol \S+\.$/,
  ],
  [
    { order: 'random', loss: 0.1 },
    {},
    /: network\.loss is 0\.1 and must be 0 where network\.order is random\.$/,
  ],
  [
    { order: 'fifo' },
    {},
    /: network\.order is "fifo" and must be timely or random or adversarial or random-misses\.$/,
  ],
  [{ patience: 0 }, {}, /: network\.patience is 0 and must be a whole number from 1/],
]

for (const [network, input, message] of refused)
  test(`an invalid order is rejected, and the error names the field: ${JSON.stringify({ network, ...input })}`, () => {
    assert.throws(() => armWith(network, input), { message })
  })
