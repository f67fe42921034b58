/** Attacks on a member that returns. They may cost time and rounds, but must not stop the run. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { wrapLearner } from '../../src/model/learner.ts'
import { Libp2pMesh } from '../../src/peer/libp2p-mesh.ts'
import { Greeter } from '../../src/peer/messages/greeter.ts'
import { withoutChecksum } from '../harness/stored-damage.ts'
import { currentProcess } from '../virtual/process.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const untilTraining = (swarm: VirtualSwarm, round: number) =>
  swarm.until(() => swarm.machines.every(({ life }) => life.gradients.at(-1)?.step === round))

const forgeries = {
  'an invalid update': { spoil: (update: Uint8Array) => update.fill(0xff, 64), resumesIn: 7 },
  'an update with a false digest': { spoil: (update: Uint8Array) => update.fill(0, 32, 64), resumesIn: 9 },
}

for (const [name, { spoil, resumesIn }] of Object.entries(forgeries))
  test(`a paused swarm goes on, although ${name} makes its round look complete to a returning member`, (t) =>
    simulateDaemons(1, async (swarm) => {
      const machines = await swarm.gather()
      const [honest, away, attacker] = [machines.slice(0, 3), swarm.at(2), swarm.at(3)]
      for (const machine of machines) machine.gradientMs = 1_000
      await untilTraining(swarm, 3)
      away.kill()
      attacker.attack = name
      const { publish } = Libp2pMesh.prototype
      const forging: typeof publish = function (this: Libp2pMesh, tag, payload, options) {
        const isForged = this.self === attacker.id && tag.kind === 'update' && tag.step >= 7
        return publish.call(this, tag, isForged ? spoil(payload.slice()) : payload, options)
      }
      t.mock.method(Libp2pMesh.prototype, 'publish', forging)
      await swarm.until(() => swarm.at(0).step === 7 && attacker.step === 7)
      away.start()
      await swarm.until(() => honest.every(({ step }) => step > resumesIn))
      assert.ok(away.life.signed.some(({ step }) => step === resumesIn))
    }))

// With commitments, the others wait for the transfer. Without them, the attacker makes them leave their step.
for (const { commitReveal, readyTimeoutMs, resumesBy } of [
  { commitReveal: true, readyTimeoutMs: 30_000, resumesBy: 5 },
  { commitReveal: false, readyTimeoutMs: 900_000, resumesBy: 9 },
])
  test(`an attacker that attests nothing cannot prevent a transfer, with commitReveal: ${commitReveal}`, (t) =>
    simulateDaemons(1, async (swarm) => {
      const machines = await swarm.gather({
        saveEverySteps: 1,
        limits: { readyTimeoutMs },
        agreement: { commitReveal },
      })
      const [outdated, other, attacker] = [swarm.at(0), swarm.at(2), swarm.at(3)]
      for (const machine of machines) machine.gradientMs = 1_500
      await untilTraining(swarm, 5)
      await setTimeout(700)
      for (const machine of machines) machine.kill()
      outdated.disk.restore([...outdated.disk.backUp()].filter(([file]) => !file.endsWith('.safetensors')))
      // The two newest honest models differ in their last bit, so the outdated member needs a median.
      const files = other.disk.backUp()
      const checkpoint = withoutChecksum(files.get('checkpoint.safetensors') ?? assert.fail())
      checkpoint.writeUInt8(checkpoint.readUInt8(checkpoint.length - 4) ^ 1, checkpoint.length - 4)
      other.disk.restore(files.set('checkpoint.safetensors', checkpoint))

      const { watchPresence } = Greeter.prototype
      t.mock.method(Greeter.prototype, 'watchPresence', function (this: Greeter) {
        if (currentProcess()?.host === attacker) this.greetAll(1_000_001)
        return watchPresence.call(this)
      })
      attacker.optionsFor = (learner) => ({
        learner: wrapLearner(learner, { parameters: () => new Promise(() => {}) }),
      })
      for (const machine of machines) machine.start()
      await swarm.until(() => outdated.life.gradients.length > 1)
      const { step, model } = outdated.life.gradients[0] ?? assert.fail()
      assert.ok(step <= resumesBy, `${step}`)
      assert.deepEqual(model[0], swarm.at(1).life.gradients[0]?.model[0])
    }))
