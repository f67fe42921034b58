/** A member misses the end of the run. One finished member is started again. */
import assert from 'node:assert/strict'
import { PerformanceObserver } from 'node:perf_hooks'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { decodeSafetensors } from '../../src/model/files/safetensors.ts'
import { wrapLearner } from '../../src/model/learner.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { withoutChecksum } from '../harness/stored-damage.ts'
import type { Machine } from '../virtual/machine.ts'
import { replace, returningSwarms } from '../virtual/schedule.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const steps = 4
const fileOf = ({ disk }: Machine, name: string) => disk.backUp().get(name) ?? assert.fail(`no ${name}`)
const weightsOf = (machine: Machine) => decodeSafetensors(fileOf(machine, 'model.safetensors')).tensors

/** Kills the last member in step 4, and starts it when all others have left. */
async function missTheEnd(swarm: VirtualSwarm, settings: SwarmInput = {}, { endsEarly = false } = {}) {
  const machines = await swarm.gather({
    ...settings,
    training: { steps: endsEarly ? 100 : steps },
    saveEverySteps: 1,
  })
  const [late, others] = [swarm.at(-1), machines.slice(0, -1)]
  for (const machine of machines) machine.gradientMs = 1_000
  await swarm.until(() => late.life.gradients.length >= steps)
  late.kill()
  if (endsEarly) for (const machine of others) await machine.members('end')
  await swarm.finish(others)
  late.start()
  await swarm.until(() => /may have ended without this member/.test(late.life.log))
  return late
}

async function assertHandsOver(swarm: VirtualSwarm, finished: Machine, late: Machine) {
  const before = fileOf(finished, 'model.safetensors')
  finished.start()
  await swarm.finish([finished, late])
  assert.deepEqual(weightsOf(late), weightsOf(finished))
  assert.deepEqual(await late.life.learner.parameters(), await finished.life.learner.parameters())
  assert.deepEqual(fileOf(finished, 'model.safetensors'), before)
  assert.deepEqual([late.status?.step, late.life.gradients], [finished.status?.step, []])
}

for (const endsEarly of [false, true])
  test(`one member hands over the model and the record${endsEarly ? ', after an early end' : ''}`, () =>
    simulateDaemons(1, async (swarm) => {
      const [late, finished] = [await missTheEnd(swarm, {}, { endsEarly }), swarm.at(1)]
      // The finished member must wait for the next attempt of one that only dials out.
      late.kill()
      late.optionsFor = (learner) => ({ learner, listen: [] })
      late.start()
      await setTimeout(90_000)
      await assertHandsOver(swarm, finished, late)
      for (const machine of [late, finished]) {
        assert.equal(machine.status?.record?.signers.length, 4)
        machine.start()
        await swarm.finish([machine])
        assert.doesNotMatch(machine.life.log, /offering the final model/)
      }
    }))

for (const name of ['learn', 'aggregathor'] as const)
  test(`one member hands over the model of ${name}`, () =>
    simulateDaemons(1, async (swarm) => {
      const late = await missTheEnd(swarm, returningSwarms[name])
      await assertHandsOver(swarm, swarm.at(0), late)
    }))

/** Changes the last weight. */
function forged(file: Buffer): Buffer {
  const copy = withoutChecksum(file)
  copy.writeFloatLE(7, copy.length - 4)
  return copy
}

test('a member that serves other weights than the signed ones is ignored, and keeps no other from helping', () =>
  simulateDaemons(1, async (swarm) => {
    const [late, liar] = [await missTheEnd(swarm), swarm.at(0)]
    const own = await late.life.learner.parameters()
    const name = 'checkpoint.safetensors'
    liar.disk.restore(liar.disk.backUp().set(name, forged(fileOf(liar, name))))
    liar.start()
    await swarm.until(() => /statements do not cover/.test(late.life.log))
    assert.deepEqual(await late.life.learner.parameters(), own)
    await assertHandsOver(swarm, swarm.at(1), late)
  }))

test('the statements of f members do not suffice', () =>
  simulateDaemons(1, async (swarm) => {
    const [late, liar] = [await missTheEnd(swarm), swarm.at(0)]
    const files = liar.disk.backUp()
    for (const name of ['checkpoint.safetensors', 'model.safetensors'])
      files.set(name, forged(fileOf(liar, name)))
    // Without its first statement, the liar signs the forged model.
    const record = JSON.parse(`${fileOf(liar, 'record.json')}`)
    record.envelopes = record.envelopes.filter((one: object) => !JSON.stringify(one).includes(liar.id))
    liar.disk.restore(files.set('record.json', Buffer.from(JSON.stringify(record))))
    liar.optionsFor = (learner) => ({ learner, onFinished: () => setTimeout(30_000) })
    liar.start()
    await swarm.finish([liar])
    assert.deepEqual([late.life.outcome, late.status?.step], [undefined, steps - 1])
    await assertHandsOver(swarm, swarm.at(1), late)
  }))

test('a finished run ends with its model, whichever of its two files is lost, and although a member never returns', () =>
  simulateDaemons(1, async (swarm) => {
    const late = await missTheEnd(swarm)
    late.kill()
    const machine = swarm.at(0)
    const [files, weights] = [machine.disk.backUp(), weightsOf(machine)]
    for (const lost of ['model.safetensors', 'checkpoint.safetensors']) {
      machine.disk.restore([...files].filter(([name]) => name !== lost))
      machine.start()
      await swarm.finish([machine])
      assert.deepEqual([weightsOf(machine), machine.life.signed], [weights, []])
      assert.deepEqual(await machine.life.learner.parameters(), weights[0]?.values)
    }
  }))

test('a successor that has missed the end without any checkpoint gets the final model too', () =>
  simulateDaemons(1, async (swarm) => {
    const first = await swarm.gather({ training: { steps: 10 }, saveEverySteps: 100 })
    for (const machine of first) machine.gradientMs = 1_000
    await swarm.learnTogether(first)
    const members = await replace(swarm, swarm.at(3), first)
    const late = members.pop() ?? assert.fail()
    await swarm.until(() => late.life.gradients.length > 0)
    late.kill()
    await swarm.finish(members)
    late.start()
    await setTimeout(60_000)
    await assertHandsOver(swarm, swarm.at(1), late)
  }))

// One test for both, because ten daemons are slow to simulate.
test('among ten members, the first to finish stays beyond lingerMs, and each limits its young heap', (t) =>
  simulateDaemons(1, async (swarm) => {
    const observe = t.mock.method(PerformanceObserver.prototype, 'observe', () => {})
    const disconnect = t.mock.method(PerformanceObserver.prototype, 'disconnect')
    const lingerMs = 1_000
    const origin = founding({ n: 10, training: { steps: 1 }, limits: { lingerMs } })
    const first = await swarm.add()
    const othersMayFinish = Promise.withResolvers<void>()
    first.start(origin)
    for (let i = 1; i < 10; i++) {
      await setTimeout(100)
      const machine = await swarm.add()
      machine.optionsFor = (learner) => ({
        learner: wrapLearner(learner, {
          async evaluate(options) {
            if (machine.step > 0) await othersMayFinish.promise
            return learner.evaluate(options)
          },
        }),
      })
      machine.start(first.invitation)
    }
    await swarm.until(() => first.status?.phase === 'done')
    const watchesOfHeap = observe.mock.calls.map((call) => call.arguments[0])
    assert.deepEqual(watchesOfHeap, Array(10).fill({ entryTypes: ['gc'] }))

    await setTimeout(3 * lingerMs)
    assert.doesNotMatch(first.life.log, /not all members are done/)
    othersMayFinish.resolve()
    await swarm.finish()
    assert.equal(disconnect.mock.callCount(), 10)
  }))
