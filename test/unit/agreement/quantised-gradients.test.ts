/** LEARN under `init --script --learn`. Like a script that fits to convergence, each site moves all the way to its target. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadQuantised } from '../../../src/agreement/gradients/decoder.ts'
import { forgedRoundingOf } from '../../../src/agreement/gradients/forged-rounding.ts'
import { gradientFormatOf, maxBytesOf } from '../../../src/agreement/gradients/format.ts'
import { decodeVector } from '../../../src/attack/intercept.ts'
import { ownAdversary, ownAttack } from '../../../src/attack/own-attack.ts'
import { type Attack, parseAttack } from '../../../src/attack/parse-attack.ts'
import { overhearAll } from '../../../src/attack/script.ts'
import { predictCost } from '../../../src/daemon/cost/predict-cost.ts'
import { canBreakConstraints } from '../../../src/daemon/start/script-fit.ts'
import { swarmTimes } from '../../../src/daemon/waiting/swarm-times.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { distance } from '../../../src/protocols/vectors.ts'
import type { LearnRule } from '../../../src/settings/choices.ts'
import { newSwarm, withFlagDefaults } from '../../../src/settings/init/new-swarm.ts'
import { describeGradientSize } from '../../../src/settings/swarm-file/gradient-size.ts'
import { idleSettingWarnings } from '../../../src/settings/swarm-file/idle-settings.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'

const dimension = 10_240
const float32 = 'agreement.gradientBits=32'
const oneBit = 'agreement.gradientBits=1'
const matrix = layoutOf([{ name: 'kernel', shape: [128, 80] }])
const averaging = ['f=0', 'agreement.rule=average', 'agreement.modelRule=average']

const swarmOf = (set: readonly string[], learn: LearnRule = 'mda') =>
  newSwarm(withFlagDefaults([`model=${dimension}`, 'training.steps=5', ...set], { learn, script: true }))

function normalTarget(site: number, length: number): Float32Array {
  const random = seededRandom(1, 'target', site)
  return Float32Array.from({ length }, () => random.normal())
}

type Trial = Partial<SimulatedSwarmOptions> & {
  learn?: LearnRule
  target?: typeof normalTarget
  attack?: Attack
}

async function train(
  set: readonly string[],
  { learn, target = normalTarget, attack, ...options }: Trial = {},
) {
  const swarm = swarmOf(set, learn)
  const aggregates: Float32Array[] = []
  const run = await runSimulatedSwarm({
    ...simulationOptions(swarm),
    learner: (site) =>
      quadraticLearner({
        center: target(site, swarm.plan.dimension),
        schedule: { kind: 'constant', rate: 1 },
      }),
    onStep(position, { gradient }) {
      if (position === 0 && gradient) aggregates.push(gradient.after.slice())
    },
    ...(attack && { attacks: new Map([[4, attack]]) }),
    ...options,
  })
  return { ...run, aggregates, model: run.models.get(0) ?? assert.fail() }
}

const rmsBetween = (a?: Float32Array, b?: Float32Array) =>
  distance(a ?? assert.fail(), b ?? assert.fail()) / Math.sqrt(dimension)

for (const learn of ['mda', 'median'] as const)
  for (const waiting of [[], ['synchrony.roundLimitMs=60000'], ['synchrony.policy=quorum']])
    test(`${learn} quantises, and members that wait for all get equal models: ${waiting}`, async () => {
      const { model, models, blames } = await train(waiting, { learn })
      assert.notDeepEqual(model, (await train([...waiting, float32], { learn })).model)
      assert.deepEqual(blames, [])
      if (!`${waiting}`.includes('quorum'))
        for (const other of models.values()) assert.deepEqual(other, model)
    })

test('the noise of different members averages out, and the last step removes nearly all', async () => {
  const same = { layout: matrix, target: () => normalTarget(0, dimension) }
  // One rounding has an error of sqrt(pi / 2 - 1) = 0.76, and the mean of four has half of it.
  const first = rmsBetween(
    (await train(averaging, same)).aggregates[0],
    same.target().map((x) => -x),
  )
  assert.ok(first > 0.35 && first < 0.41, `${first}`)

  const exact = await train([...averaging, float32])
  assert.ok(rmsBetween((await train(averaging)).model, exact.model) < 0.03)
})

test('buffers stay exact, and the step before a measuring round is the one with more bits', async () => {
  const layout = layoutOf([
    { name: 'w', shape: [dimension - 10] },
    { name: 'running_var', shape: [10] },
  ])
  const measuring = { layout, buffers: 10, measuringRound: true }
  const [rounded, exact] = [
    await train(averaging, measuring),
    await train([...averaging, float32], measuring),
  ]
  assert.deepEqual(rounded.model.slice(-10), exact.model.slice(-10))
  assert.ok(rmsBetween(rounded.model, exact.model) < 0.03)
})

test('a small tensor learns beside values that are a million times as large', async () => {
  const layout = layoutOf([
    { name: 'w', shape: [dimension - 4] },
    { name: 'small', shape: [4] },
  ])
  const target = (site: number) => normalTarget(site, dimension).fill(2 ** -20, -4)
  const smallOf = async (trial: Trial) => [
    ...(await train([], { learn: 'median', ...trial })).model.slice(-4),
  ]
  assert.deepEqual(await smallOf({ target, layout }), Array(4).fill(2 ** -20))
  assert.deepEqual(await smallOf({ target }), [0, 0, 0, 0])
})

for (const [set, reason] of [
  [['model=10000'], /at most 10,000 parameters/],
  [['training.steps=3'], /at most 3 rounds/],
  [['n=1', 'f=0'], /gradientBits.*several members/],
  [['agreement.profile=proven'], /gradientBits.*proven/],
  [['synchrony.policy=reliable'], /gradientBits.*reliable/],
] as const)
  test(`with ${set}, gradients stay exact, and medoid says why`, async () => {
    const asked = [...set, oneBit]
    const trial = { learn: 'median' } as const
    assert.deepEqual((await train(asked, trial)).model, (await train([...set, float32], trial)).model)

    const swarm = swarmOf(asked, 'median')
    assert.match([...describeGradientSize(swarm), ...idleSettingWarnings(swarm)].join('\n'), reason)
    assert.doesNotMatch(idleSettingWarnings(swarmOf(set, 'median')).join(), /gradientBits/)
  })

test("an attack predicts the rule's result to the bit, because it sees and forges what the rule gets", async () => {
  const predicted: Float32Array[] = []
  const attack = ownAttack('near', ({ phase, own, honest, aggregate }) => {
    if (phase !== 'gradient') return own
    const forged = own.map((_, k) => honest.reduce((sum, one) => sum + Number(one[k]), 0) / Math.PI)
    predicted.push(Float32Array.from(aggregate([...honest, forged])))
    return forged
  })
  assert.deepEqual((await train(['agreement.boundedTraffic=false'], { attack })).aggregates, predicted)
})

test('a script reads float32, and one that follows the protocol changes nothing', async () => {
  const lengths = new Set<number>()
  const attack = ownAdversary('follower', async (world) => {
    for await (const intent of world.intents()) {
      await intent.follow()
      for (const { payload } of [intent, ...(await overhearAll(world, intent.tag, 1000))])
        lengths.add(decodeVector(payload).length)
    }
  })
  const { model, attackers } = await train([], { attack })
  assert.deepEqual([...lengths], [dimension])
  assert.equal(attackers?.[0]?.forged, 0)
  assert.deepEqual(model, (await train([])).model)
})

test('a malformed gradient is the fault of its sender, and the others finish', async () => {
  const attack = ownAdversary('malformed', async (world) => {
    for await (const { tag, attacker, follow } of world.intents())
      await (tag.phase === 'gradient' ? attacker.publish(tag, new Uint8Array(5280).fill(8)) : follow())
  })
  const { blames, steps } = await train([], { attack })
  assert.equal(steps, 5)
  assert.deepEqual(
    [...new Set(blames.map(({ peer, kind }) => `${peer} ${kind}`))],
    ['p004 CODEC_OUT_OF_RANGE'],
  )
})

test('the 4 bits that stored runs have signed mean rotated signs', async () => {
  const trial = { layout: matrix }
  assert.deepEqual((await train(['agreement.gradientBits=4'], trial)).model, (await train([], trial)).model)
})

test('predictions and deadlines count the quantised bytes, and no equal models', () => {
  const large = ['model=1024000', 'synchrony.roundLimitMs=60000']
  const [scales, others] = [4 * 4000, 4]
  const { round, run } = predictCost(swarmOf(large)).traffic
  assert.equal(round, others * Math.ceil((1.15 * 1_024_000) / 8))
  assert.equal(run, 4 * round + others * (scales + 1_024_000))
  assert.equal(
    predictCost(swarmOf([...large, 'agreement.equalModels=false'])).traffic.round,
    round + others * 4_096_000,
  )

  // 1 Mbit/s carries 125 bytes in a millisecond. The longest gradient has 8 bits and 250 exact groups.
  const { firstVectorMs, messageMs } = swarmTimes(swarmOf(large)) ?? assert.fail()
  assert.equal(firstVectorMs, 4000 + (others * (scales + 1_024_000 + 250 * 1028)) / 125)
  assert.equal(messageMs, 4000 + (others * 4_096_000) / 125)
})

test('daemons watch for lost constraints wherever gradients are quantised', () => {
  const plain = ['training.scriptMomentum=0']
  assert.deepEqual(
    [plain, [...plain, float32]].map((set) => canBreakConstraints(swarmOf(set))),
    [true, false],
  )
})

for (const learn of ['mda', 'median'] as const)
  test(`with one bit and ${learn}, members get equal models from noisy gradients`, async () => {
    const { model, models, blames, aggregates } = await train([oneBit], { learn, layout: matrix })
    assert.deepEqual(blames, [])
    for (const other of models.values()) assert.deepEqual(other, model)
    assert.ok(rmsBetween(aggregates[0], (await train([float32], { learn })).aggregates[0]) > 0.3)
  })

for (const [name, layout] of Object.entries({ matrix, 'flat vector': undefined }))
  test(`with one bit, the smallest of 80 targets in a ${name} ends as precise as the largest`, async () => {
    const sizeAt = (k: number) => 1000 ** -((k % 80) / 79)
    const target = (site: number) => normalTarget(site, dimension).map((value, k) => value * sizeAt(k))
    const finalModel = async (bits: string) =>
      (await train([...averaging, bits], { target, layout })).model.map((value, k) => value / sizeAt(k))

    const exact = await finalModel(float32)
    assert.ok(rmsBetween(await finalModel(oneBit), exact) < 0.03)
  })

test('with one bit, members get a forged gradient with the noise of the format', async () => {
  const forged = normalTarget(7, dimension)
  const attack = ownAttack('fixed', ({ phase, own }) => (phase === 'gradient' ? forged : own))
  // Two honest values lie on each side, so the median is the attacker's.
  const target = (site: number) => new Float32Array(dimension).fill(site < 2 ? -1000 : 1000)
  const { aggregates, blames } = await train([oneBit, 'n=5'], { attack, target, learn: 'median' })
  assert.deepEqual(blames, [])
  assert.ok(Math.abs(rmsBetween(aggregates[0], forged) - 0.6) < 0.15, `${rmsBetween(aggregates[0], forged)}`)
})

test('an attacker that claims the guard and chooses its scales sends a far more precise vector', () => {
  const { plan } = swarmOf([oneBit])
  const format = gradientFormatOf(plan) ?? assert.fail()
  const rounding = forgedRoundingOf(plan, matrix) ?? assert.fail()
  const wanted = normalTarget(0, dimension)
  const [asHonest, withOwnScales] = [0, 1].map((way) => {
    const chosen = rounding.choose([wanted], 1, (all) => all[way] ?? assert.fail()) ?? assert.fail()
    const payload = rounding.payloadOf(bytesOf(chosen)) ?? assert.fail()
    assert.ok(payload.length <= maxBytesOf(format))
    assert.deepEqual(loadQuantised(payload, format), { value: chosen })
    return rmsBetween(chosen, wanted) ** 2
  })
  assert.ok(Number(asHonest) > 0.5 && Number(withOwnScales) < 0.12, `${asHonest}, ${withOwnScales}`)
})

test('with one bit, a search does nearly the harm that it does with float32', async () => {
  const trial = { attack: parseAttack('best-response'), layout: matrix }
  const harmOf = async (set: readonly string[]) => {
    const { model, blames } = await train([oneBit, ...set], trial)
    assert.deepEqual(blames, [])
    return rmsBetween(model, (await train([float32], { layout: matrix })).model)
  }
  const [rounded, exact] = [await harmOf([]), await harmOf(['agreement.boundedTraffic=false'])]
  assert.ok(rounded !== exact && rounded > 0.9 * exact, `${rounded} of ${exact}`)
})

const headLayouts: Record<string, { shape: number[]; targetOf: (k: number) => number }> = {
  "PyTorch's order": { shape: [80, 128], targetOf: (k) => (k >> 7) + (k % 128 < 50 ? 0 : 80) },
  "TensorFlow.js's order": { shape: [128, 80], targetOf: (k) => (k % 80) + (k < 50 * 80 ? 0 : 80) },
  'three axes': { shape: [64, 2, 80], targetOf: (k) => k % 160 },
  'a flat vector': { shape: [dimension], targetOf: (k) => k % 160 },
}

const targetSizes: Record<string, (target: number) => number> = {
  'one small target in each head': (target) => (target === 7 || target === 107 ? 1e-3 : 1),
  'a span of 30': (target) => 30 ** -seededRandom(1, 'size', target).uniform(),
}

for (const [name, { shape, targetOf }] of Object.entries(headLayouts))
  for (const [sizes, sizeOf] of Object.entries(targetSizes))
    test(`with one bit, two heads in ${name} explain their worst target as float32 does: ${sizes}`, async () => {
      const sizeOfTarget = Array.from({ length: 160 }, (_, target) => sizeOf(target))
      const sized = (seed: number) =>
        normalTarget(seed, dimension).map((x, k) => x * Number(sizeOfTarget[targetOf(k)]))
      const truth = sized(9)
      const learner = (site: number) =>
        quadraticLearner({
          center: sized(site).map((x, k) => Number(truth[k]) + 0.2 * x),
          schedule: { kind: 'constant', rate: 0.3 },
        })
      const worstUnexplained = async (bits: string) => {
        const layout = layoutOf([{ name: 'heads', shape }])
        const { model } = await train([bits, 'training.steps=16'], { learner, layout })
        const sums = sizeOfTarget.map(() => ({ error: 0, variance: 0 }))
        for (const [k, value] of truth.entries()) {
          const sum = sums[targetOf(k)] ?? assert.fail()
          sum.error += (Number(model[k]) - value) ** 2
          sum.variance += value ** 2
        }
        return Math.max(...sums.map(({ error, variance }) => error / variance))
      }
      const loss = (await worstUnexplained(oneBit)) - (await worstUnexplained(float32))
      assert.ok(loss < 0.02, `${loss}`)
    })
