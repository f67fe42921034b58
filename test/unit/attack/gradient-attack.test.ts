/** The attacks `ascent` and `margin`, and the gradients of users' attacks, on tasks without data. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scriptLearner } from '../../../bench/fedavg/script-swarm.ts'
import { describeCounts } from '../../../src/attack/attack-log.ts'
import { probeOf } from '../../../src/attack/gradient/probing.ts'
import { UpdateForecast } from '../../../src/attack/gradient/update-forecast.ts'
import { ownAttack } from '../../../src/attack/own-attack.ts'
import { type Attack, parseAttack, requireOwnSamples } from '../../../src/attack/parse-attack.ts'
import type { AsyncAttackFactory } from '../../../src/attack/vector-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import { type Learner, type ProbeOptions, wrapLearner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { normals, relativeDistance } from '../model/helpers.ts'

const [steps, dimension] = [6, 16]
const centerOf = (position: number) => normals(dimension, 'center', position).map((x) => x + 1)
const learnerAt = (position: number) =>
  quadraticLearner({ center: centerOf(position), schedule: { kind: 'constant', rate: 0.1 } })

function run(attack: Attack, changes: Partial<SimulatedSwarmOptions> = {}) {
  return runSimulatedSwarm({
    ...{ seed: 1, n: 7, f: 2, steps, learner: learnerAt },
    protocol: parseProtocol('local-steps:local=2'),
    rule: parseRule('trmean'),
    modelRule: parseRule('trmean'),
    attacks: new Map([5, 6].map((position) => [position, attack])),
    ...changes,
  })
}

const own = (create: AsyncAttackFactory) => ownAttack({ name: 'own', create })

for (const [samples, members] of Object.entries({ own: [5, 6], all: [0, 1, 2, 3, 4, 5, 6] }))
  test(`with samples=${samples}, simulated attackers ask each of ${members.length} learners once a round`, async () => {
    const asked: number[] = []
    const learner = (position: number) =>
      wrapLearner(learnerAt(position), {
        probe: (options: ProbeOptions) => {
          if (options.draw === 3) asked.push(position)
          return probeOf(learnerAt(position))(options)
        },
      })
    const { attackers = [] } = await run(parseAttack(`margin:samples=${samples}`), { learner })
    assert.deepEqual(asked, members)
    assert.deepEqual(
      attackers.map(({ forged, warnings }) => [forged, warnings]),
      [5, 6].map(() => [steps, []]),
    )
  })

test('a daemon refuses the samples of all members', () => {
  assert.throws(() => requireOwnSamples(parseAttack('margin:samples=all')), /ATTACK_BAD_VALUE.*simulator/)
  assert.throws(() => requireOwnSamples(parseAttack('margin:samples=twins')), /ATTACK_BAD_VALUE.*simulator/)
  requireOwnSamples(parseAttack('margin'))
})

const withCommitments = { commitReveal: true, createTwin: learnerAt }

test('if training has no noise, twins let an attacker do as much harm as without commitments', async () => {
  const modelUnder = async (attack: string, changes: Partial<SimulatedSwarmOptions>) =>
    (await run(parseAttack(attack), changes)).models.get(0) as Float32Array
  const seeing = await modelUnder('ascent:samples=all', {})
  const distanceUnder = async (attack: string) =>
    relativeDistance(await modelUnder(attack, withCommitments), seeing)
  const [twins, forecast] = [
    await distanceUnder('ascent:samples=twins'),
    await distanceUnder('ascent:samples=all'),
  ]
  assert.ok(twins < forecast / 2, `${twins} with twins, ${forecast} without`)
})

test("twins never draw an honest member's batches", async () => {
  const drawn = { members: new Set<number>(), twins: new Set<number>() }
  const recording = (into: Set<number>) => (position: number) => {
    const learner = learnerAt(position)
    return wrapLearner(learner, {
      gradient(options) {
        into.add(options.step)
        return learner.gradient(options)
      },
    })
  }
  const learners = { learner: recording(drawn.members), createTwin: recording(drawn.twins) }
  await run(parseAttack('margin:samples=twins'), { ...withCommitments, ...learners })
  assert.equal(drawn.twins.size, drawn.members.size)
  assert.ok([...drawn.twins].every((step) => !drawn.members.has(step)))
})

test('with samples=batch, each twin sees one batch', async () => {
  const steps = new Set<number>()
  const createTwin = (position: number) => {
    const twin = learnerAt(position)
    return wrapLearner(twin, {
      gradient(options) {
        steps.add(options.step)
        return twin.gradient(options)
      },
    })
  }
  await run(parseAttack('margin:samples=batch'), { ...withCommitments, createTwin })
  assert.equal(steps.size, 1)
})

test('the simulator refuses twins that it cannot create', async () => {
  await assert.rejects(run(parseAttack('margin:samples=twins')), /ATTACK_BAD_VALUE.*createTwin/)
})

const faultyProbes: [RegExp, Learner['probe']][] = [
  [/offers none/, undefined],
  [/the learner failed: no GPU/, () => Promise.reject(new Error('no GPU'))],
  [/not finite/, async () => ({ loss: 0, gradient: new Float32Array(dimension).fill(Number.NaN) })],
  [/wrong length/, async () => ({ loss: 0, gradient: new Float32Array(3) })],
]

test('without a usable gradient, the attack still forges, and a warning gives the reason', async () => {
  for (const [reason, probe] of faultyProbes) {
    const learner = (position: number) => ({ ...learnerAt(position), probe })
    const { attackers = [] } = await run(parseAttack('ascent'), { learner })
    assert.deepEqual(
      attackers.map(({ forged }) => forged),
      [steps, steps],
    )
    const warning = attackers.flatMap(({ warnings }) => warnings).join()
    assert.match(warning, /^ATTACK_NO_GRADIENT.*the strongest known attack was not tried/)
    assert.match(warning, reason)
  }
})

for (const protocol of ['local-steps:local=2', 'learn', 'draco:code=cyclic'])
  test(`${protocol}: a user's async attack gets the layout, and the gradient of any model on its data`, async () => {
    const gradients = new Map<number, unknown>()
    const attack = own(() => async ({ own, rank, layout, probe }) => {
      assert.deepEqual(layout, [{ name: 'parameters', shape: [dimension], start: 0, end: dimension }])
      gradients.set(rank, (await probe({ model: new Float32Array(dimension), objective: 'loss' }))?.gradient)
      // Real waiting, during which the simulator must not let the attacker's deadline pass.
      await new Promise((resolve) => setTimeout(resolve, 2))
      return own.map((x) => -x)
    })
    const { attackers = [] } = await run(attack, { protocol: parseProtocol(protocol) })
    assert.deepEqual(gradients, new Map([0, 1].map((rank) => [rank, centerOf(5 + rank).map((x) => -x)])))
    assert.equal(attackers.filter(({ forged }) => forged >= steps).length, 2)
  })

test('an async attack that rejects, returns no vector or asks wrongly ends the run', async () => {
  const mistakes: [RegExp, ReturnType<AsyncAttackFactory>][] = [
    [/oops/, () => Promise.reject(new Error('oops'))],
    [/must return a Float32Array of 16/, async () => new Float32Array(1)],
    [
      /probe needs a model/,
      ({ probe, own }) => probe({ model: own.subarray(1), objective: 'loss' }).then(() => own),
    ],
  ]
  for (const [reason, forge] of mistakes)
    await assert.rejects(run(own(() => forge)), new RegExp(`ATTACK_SCRIPT_FAILED.*${reason.source}`))
})

test('under commitments, the counts say that the attacker saw only earlier rounds', async () => {
  for (const commitReveal of [true, false]) {
    const [attacker] = (await run(parseAttack('margin'), { commitReveal })).attackers ?? []
    assert.ok(attacker)
    assert.deepEqual(attacker.warnings, [])
    assert.equal(attacker.honestSeen, 5 * (commitReveal ? steps - 1 : steps))
    assert.equal(describeCounts(attacker).includes('all of earlier rounds'), commitReveal)
  }
})

test('the forecast averages out noise, and follows a sudden fall of the learning rate', () => {
  const d = 2000
  const rateIn = (round: number) => (round < 12 ? 1 : 0.2)
  const updateOf = (member: number, round: number) => {
    const noise = normals(d, 'noise', member, round)
    return normals(d, 'steady', member).map((x, k) => rateIn(round) * (x + 0.5 * Number(noise[k])))
  }
  const forecast = new UpdateForecast()
  const known = { model: new Float32Array(d), rank: 0, random: seededRandom(1, 'forecast') }
  for (let round = 1; round <= 14; round++) {
    const revealed = round === 1 ? [] : [0, 1, 2].map((member) => updateOf(member, round - 1))
    const [first] = forecast.next({ ...known, round, revealed, own: updateOf(3, round) }).expected
    if (round < 8) continue
    // The noise alone leaves 0.45. The last update is off by 0.63, and in round 12 by 5.
    const error = relativeDistance(first as Float32Array, updateOf(0, round))
    assert.ok(error < 0.57, `round ${round}: ${error}`)
  }
})

/** Two channels, with the scales 1 and -1. The loss rises with each scale and bias. Site i measures statistics of i + 1. */
async function statisticsUnder(attack: string) {
  const names = ['weight', 'bias', 'running_mean', 'running_var']
  const layout = layoutOf(names.map((name) => ({ name: `norm.${name}`, shape: [2] })))
  const first = Float32Array.of(1, -1, 0, 0, 3, 3, 3, 3)
  const probe = async () => ({ loss: 1, gradient: Float32Array.of(1, 1, 1, 1, 0, 0, 0, 0) })
  const learner = (site: number) =>
    wrapLearner(
      scriptLearner(first, 1, async (model) => model.slice().fill(site + 1, 4)),
      { probe },
    )
  const { models } = await run(parseAttack(attack), {
    learner,
    layout,
    buffers: 4,
    steps: 2,
    commitReveal: true,
  })
  return [...(models.get(0)?.subarray(4) ?? [])]
}

test("the attacks push BatchNorm's statistics as far as the trimmed mean allows", async () => {
  assert.deepEqual(await statisticsUnder('margin:buffers=none'), [3, 3, 3, 3])
  assert.deepEqual(await statisticsUnder('margin'), [2, 4, 2, 4])
  assert.deepEqual(await statisticsUnder('ascent:buffers=low'), [2, 2, 2, 2])
  assert.deepEqual(await statisticsUnder('ascent:buffers=high'), [4, 4, 4, 4])
  assert.equal(parseAttack('margin').text, 'margin:ahead=2,steady=0.6,samples=own')
})

test('an attack probes in its mode, and never at a negative variance', async () => {
  const layout = layoutOf(['weight', 'running_mean', 'running_var'].map((name) => ({ name, shape: [1] })))

  for (const [attack, expected] of Object.entries({ margin: 'eval', 'best-response:mode=train': 'train' })) {
    const asked: ProbeOptions[] = []
    const probe = async (options: ProbeOptions) => void asked.push(options)
    const shrink = async (model: Float32Array) => model.map((value) => value / 4)
    const learner = () => wrapLearner(scriptLearner(Float32Array.of(1, 1, 1), 1, shrink), { probe })
    await run(parseAttack(attack), {
      learner,
      layout,
      buffers: 2,
      steps: 2,
      protocol: parseProtocol('learn'),
    })

    assert.ok(asked.some(({ model: [, mean = 0] }) => mean < 0))
    assert.ok(asked.every(({ mode, model: [, , variance = 0] }) => mode === expected && variance >= 0))
  }
})

test('a learner that ignores train mode causes a warning', async () => {
  const probe = async () => ({ loss: 0, gradient: centerOf(0), ignoresMode: true })
  const learner = (position: number) => wrapLearner(learnerAt(position), { probe })
  const { attackers = [] } = await run(parseAttack('ascent:mode=train'), { learner })
  assert.match(attackers.flatMap(({ warnings }) => warnings).join(), /^ATTACK_MODE_IGNORED/)
})
