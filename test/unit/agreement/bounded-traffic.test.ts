/** `agreement.boundedTraffic`, under the settings of `init --script --learn mda`. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { followsEqualVectors } from '../../../src/agreement/equal-inputs.ts'
import { leaveOut, standingsAt } from '../../../src/agreement/equivocators.ts'
import { loadQuantised } from '../../../src/agreement/gradients/decoder.ts'
import { gradientFormatOf } from '../../../src/agreement/gradients/format.ts'
import { plainViewOf } from '../../../src/agreement/gradients/plain-view.ts'
import { quantiseGradient } from '../../../src/agreement/gradients/quantiser.ts'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { decodeVector } from '../../../src/attack/intercept.ts'
import { ownAdversary, ownAttack } from '../../../src/attack/own-attack.ts'
import { type Attack, parseAttack } from '../../../src/attack/parse-attack.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { constant } from '../../../src/lab/simulator/links.ts'
import { type SimOptions, simulate } from '../../../src/lab/simulator/world.ts'
import type { Mesh, Tag } from '../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { combineFor } from '../../../src/protocols/run-options.ts'
import { distance } from '../../../src/protocols/vectors.ts'
import { newSwarm, withFlagDefaults } from '../../../src/settings/init/new-swarm.ts'
import { idleSettingWarnings } from '../../../src/settings/swarm-file/idle-settings.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'

const [dimension, steps] = [20_480, 12]
const eightBits = 'agreement.gradientBits=8'
const unbounded = 'agreement.boundedTraffic=false'
/** A flat vector travels in levels, with one head, and three bytes for each 256 values. */
const [bytesOf4Bits, bytesOf8Bits] = [264 + dimension / 2, 264 + dimension]
/** The limit has four bytes for each of the 80 groups, and room for a sixteenth of them as float32. */
const spareBytes = 56 + 5 * 1028

const swarmOf = (set: readonly string[] = []) =>
  newSwarm(
    withFlagDefaults([`model=${dimension}`, `training.steps=${steps}`, ...set], {
      learn: 'mda',
      script: true,
    }),
  )
const gradientTag = (step: number): Tag => ({ step, phase: 'gradient', kind: 'value', round: 0 })
const someMesh = () => simulate({ n: 1, seed: 1, describe: () => () => undefined }).meshes[0] as Mesh

function normals(seed: number, length = dimension): Float32Array {
  const random = seededRandom(seed, 'normals')
  return Float32Array.from({ length }, () => random.normal())
}

/** Returns, for each step, the honest members whose rule got the attacker's gradient, and how many models they had. */
async function train(
  attack: Attack | undefined,
  set: readonly string[] = [],
  network: Pick<SimOptions, 'latency'> = {},
) {
  const rows = Array.from({ length: steps }, () => ({ usedBy: 0, models: new Set<string>() }))
  const run = await runSimulatedSwarm({
    ...simulationOptions(swarmOf(set)),
    ...network,
    learner: (site) => quadraticLearner({ center: normals(site), schedule: { kind: 'constant', rate: 0.3 } }),
    attacks: new Map(attack && [[4, attack]]),
    onStep(_, { step, gradient, model }) {
      const row = rows[step - 1] ?? assert.fail()
      row.usedBy += Number(gradient?.received.includes('p004'))
      row.models.add(`${model?.before}`)
    },
  })
  return { ...run, usedBy: rows.map((row) => row.usedBy), models: rows.map((row) => row.models.size) }
}

test('members accept no larger gradient than an honest one, and 8 bits only where a step may train last', () => {
  const limitsOf = (set: readonly string[]) => {
    const { protocol, plan } = swarmOf(set)
    return [1, 10, 11, 12, 13].map((step) => protocol.describe(plan, [])(gradientTag(step))?.maxBytes)
  }
  const [coarse, fine] = [bytesOf4Bits + spareBytes, bytesOf8Bits + spareBytes]
  assert.deepEqual(limitsOf([]), [coarse, coarse, coarse, fine, fine])
  assert.deepEqual(limitsOf([unbounded]), Array(5).fill(4 * dimension))

  const withBuffers = limitsOf([`model=${dimension + 2}`, 'scriptModel.buffers=2'])
  assert.deepEqual(withBuffers, [coarse + 8, coarse + 8, fine + 8, fine + 8, fine + 8])
})

test('after an early end, an honest member still sends only what the others accept', async () => {
  const { plan } = swarmOf()
  const format = gradientFormatOf(plan) ?? assert.fail()
  const sentIn = async (step: number, last: number) => {
    const options = { ...plan, step, steps: last, worksInBlocks: false }
    return (await quantiseGradient(someMesh(), normals(1), format, options)).encode(normals(1)).length
  }
  assert.deepEqual([await sentIn(5, 5), await sentIn(12, 12)], [bytesOf4Bits, bytesOf8Bits])
})

test("a step's codec encodes the vector that it is given, and not always the prepared one", async () => {
  const { plan } = swarmOf()
  const format = gradientFormatOf(plan) ?? assert.fail()
  const codecFor = (gradient: Float32Array) =>
    quantiseGradient(someMesh(), gradient, format, { ...plan, step: 1, steps: 12, worksInBlocks: false })
  const other = normals(2)
  assert.deepEqual((await codecFor(normals(1))).encode(other), (await codecFor(other)).encode(other))
})

test('an attacking daemon rounds its forged gradient alike for all recipients, and keeps its faults', async () => {
  const { plan } = swarmOf()
  const format = gradientFormatOf(plan) ?? assert.fail()
  const sent: Uint8Array[] = []
  const recording = wrapMesh(someMesh(), { publish: async (_, payload) => void sent.push(payload) })
  const mesh = plainViewOf(plan)?.forAttack(recording) ?? assert.fail()

  const forged = normals(7)
  for (const vector of [forged, forged.slice(), forged.with(-1, Number.NaN)])
    await mesh.publish(gradientTag(1), bytesOf(vector))
  assert.deepEqual(sent[0], sent[1])
  assert.equal(sent[0]?.length, bytesOf4Bits)

  const [rounded, , notFinite] = sent.map((payload) => loadQuantised(payload, format))
  assert.ok(rounded && 'value' in rounded && distance(rounded.value, forged) < 0.7 * Math.sqrt(dimension))
  assert.deepEqual(notFinite, { fault: 'CODEC_OUT_OF_RANGE' })
})

test('with 8 bits, a simulated attacker stays exact, and the setting changes nothing unless it equivocates', async () => {
  const bounded = await train(parseAttack('ipm'), [eightBits])
  const plain = await train(parseAttack('ipm'), [eightBits, unbounded])
  assert.equal(bounded.traceHash, plain.traceHash)
  assert.deepEqual(bounded.blames, [])
})

test('a rule that is said to follow equal vectors returns them, whatever f others send', async () => {
  const texts = ['mda', 'trmean', 'median', 'midpoint', 'trmean>clamp', 'average', 'nnm>trmean', 'arc>caf']
  const following = texts.map(parseAgreementRule).filter((rule) => followsEqualVectors(rule, 2))
  assert.ok(['mda', 'trmean'].every((text) => following.some((rule) => rule.text === text)))

  const combine = combineFor({ ...swarmOf().plan, dimension: 30, buffers: 10, exact: 4 })
  for (const rule of following)
    for (let seed = 0; seed < 30; seed++) {
      const common = normals(seed, 30)
      const forged = [
        normals(seed + 100, 30).map((x) => x * 10 ** (seed - 15)),
        common.map((x) => x * (1 + 2e-7)),
      ]
      const vectors = Array.from({ length: 7 }, () => common.slice()).toSpliced(seed % 8, 0, ...forged)
      assert.deepEqual(await combine(rule, vectors, 2, {}), common, `${rule.text}, seed ${seed}`)
    }
})

test('an equivocator splits the honest models in most steps without the setting, and only until the proof has spread with it', async () => {
  const splitsOf = async (set: readonly string[]) =>
    (await train(parseAttack('equivocate'), set)).models.filter((count) => count > 1).length
  assert.ok((await splitsOf([unbounded])) > steps / 2)
  assert.ok((await splitsOf([])) <= 2)
})

test('without a timetable, all members leave out one that has equivocated towards a single member, and take it back together', async () => {
  const once = ownAdversary('once', async (world) => {
    const [first = '', second = ''] = world.honest
    for await (const { tag, payload, attacker, follow } of world.intents()) {
      if (tag.step !== 3 || tag.phase !== 'gradient') await follow()
      else {
        await attacker.publish(tag, payload, { to: [first] })
        const other = bytesOf(normals(9))
        void world.clock.sleep(300).then(() => attacker.publish(tag, other, { to: [second] }))
      }
    }
  })
  const { usedBy } = await train(once, ['synchrony.timetable=false'])
  assert.deepEqual(usedBy.slice(0, 2), [4, 4])
  // The proof reaches the members in the course of the steps 3 to 5. It counts until step 3 + 4.
  assert.deepEqual(usedBy.slice(5), [0, 0, 4, 4, 4, 4, 4])
})

test('proofs that are about to expire, each shown to one member, split the models at most in every fourth step', async () => {
  const expiring = ownAdversary('expiring', async ({ honest, intents, clock }) => {
    for await (const { tag, attacker, follow } of intents()) {
      if (tag.phase === 'gradient' && tag.step > 4) {
        // All others now wait for this gradient alone. The proof reaches one member in time, and is relayed too late.
        await clock.sleep(300)
        const old = { ...tag, step: tag.step - 4, round: 7 }
        await attacker.publish(old, bytesOf(normals(1)), { to: honest.slice(0, 1) })
        await clock.sleep(300)
        await follow()
        // Just before the end of the wait for a member on probation, or else together with the gradient.
        await clock.sleep(tag.step > 5 ? 980 : 0)
        await attacker.publish(old, bytesOf(normals(2)), { to: honest.slice(1, 2) })
      } else await follow()
    }
  })
  const { models } = await train(expiring, [], { latency: constant(50) })
  const splitSteps = models.flatMap((count, i) => (count > 1 ? i + 1 : []))
  assert.deepEqual(splitSteps, [8, 12])
})

test('different models for different members do not keep the honest models apart', async () => {
  const persistent = ownAdversary('persistent', async ({ honest, intents, clock }) => {
    for await (const { tag, payload, attacker, follow } of intents()) {
      const isForged = tag.kind === 'value' && (tag.phase === 'model' || tag.step === 1)
      if (!isForged) await follow()
      else {
        await clock.sleep(300)
        const versions = honest.map((_, site) => decodeVector(payload).map((x) => x * (site - 1.5)))
        await Promise.all(
          versions.map((one, i) => attacker.publish(tag, bytesOf(one), { to: honest.slice(i, i + 1) })),
        )
      }
    }
  })
  const { models } = await train(persistent, ['agreement.modelRule=trmean'], { latency: constant(50) })
  assert.deepEqual(models, [4, ...Array(steps - 1).fill(1)])
})

test('an attacker that has just been taken back cannot give each member another aggregate', async () => {
  const returning = ownAdversary('returning', async ({ honest, intents, clock }) => {
    for await (const { tag, payload, attacker, follow } of intents()) {
      if (tag.phase !== 'gradient' || tag.step % 4 !== 1) await follow()
      else {
        await clock.sleep(300)
        for (const [site, peer] of honest.entries())
          await attacker.publish(tag, bytesOf(decodeVector(payload).map((x) => x * (site - 1.5))), {
            to: [peer],
          })
      }
    }
  })
  const { models } = await train(returning, [], { latency: constant(50) })
  assert.deepEqual(models, [4, ...Array(steps - 1).fill(1)])
})

test('vectors of the wrong size cost the members no deadline', async () => {
  for (const length of [5, 4 * dimension + 4])
    assert.ok((await train(parseAttack(`garbage:length=${length}`))).virtualMs < 8_000, `${length} bytes`)
})

test('an attacker that hears its own forged gradient does not count itself as missing', () => {
  const standingOf = standingsAt('a', { lastEquivocationOf: () => 5 })
  assert.deepEqual(
    ['a', 'b'].map((peer) => standingOf(peer, gradientTag(5))),
    ['counts', 'left-out'],
  )
})

test("an equivocator's gradient still counts if the others are no quorum", () => {
  const received = ['a', 'b', 'c', 'd'].map((peer) => ({ peer, value: 0 }))
  const result = { received, missing: ['e'], invalid: [] }
  assert.equal(
    leaveOut(result, (peer) => peer === 'b', 4),
    result,
  )
  assert.deepEqual(
    leaveOut(result, (peer) => peer === 'b', 3),
    {
      received: received.toSpliced(1, 1),
      missing: ['b', 'e'],
      invalid: ['b'],
    },
  )
})

test('the simulator counts only gradients, and one model a step for the attacker that forges models', async () => {
  const gradients = 4 * ((steps - 1) * bytesOf4Bits + bytesOf8Bits)
  assert.equal((await train(undefined)).work.bytes, gradients)

  const forger = ownAttack('forger', ({ own, phase }) => (phase === 'model' ? own.map((x) => x + 1) : own))
  const { bytes } = (await train(forger)).work
  assert.ok(bytes <= gradients + (steps * 4 * dimension) / 4, `${bytes}`)
})

test("the simulator counts a relayed gradient at the size to which its attacker's daemon would round it", async () => {
  const throughOne = ownAdversary('through one', async ({ honest, intents }) => {
    for await (const { tag, attacker, follow } of intents()) {
      if (tag.phase !== 'gradient') await follow()
      else await attacker.publish(tag, bytesOf(normals(tag.step)), { to: honest.slice(0, 1) })
    }
  })
  const extra = (await train(throughOne)).work.bytes - (await train(undefined)).work.bytes
  // One of four members passes the gradient on to three. The attacker may download one model in each step.
  const mostOfOneStep = (3 * (bytesOf8Bits + spareBytes) + 4 * dimension) / 4
  assert.ok(extra > 0 && extra <= steps * mostOfOneStep, `${extra}`)
})

test('the setting warns where it has no effect', () => {
  for (const set of ['f=0', 'synchrony.policy=reliable']) {
    assert.equal(swarmOf([set]).settings.agreement.boundedTraffic, undefined)
    assert.match(
      idleSettingWarnings(swarmOf([set, 'agreement.boundedTraffic=true'])).join(),
      /boundedTraffic/,
    )
  }
})
