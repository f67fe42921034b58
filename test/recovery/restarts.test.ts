/** One member is away while the others train. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { defaultDialSettings } from '../../src/peer/host/connections.ts'
import { Libp2pMesh } from '../../src/peer/libp2p-mesh.ts'
import type { Machine } from '../virtual/machine.ts'
import { systemError } from '../virtual/process.ts'
import { deadlineMs, simulateDaemons, underLearn, type VirtualSwarm } from '../virtual/swarm.ts'
import { shortOrFull } from './length.ts'

/** The steps of a block (src/daemon/recovery/README.md): by default, and under LEARN. */
const [block, learnBlock] = [2, 8]

/** Waits until `machine` logs its return and publishes. This may take two blocks from when it hears the others. */
async function assertReturn(swarm: VirtualSwarm, machine: Machine, blockSteps = block): Promise<void> {
  const { life } = machine
  const [before, logged] = [machine.step, life.log.length]
  await swarm.until(
    () =>
      (machine.status?.phase === 'ready' && machine.status.waitingFor.length === 0) ||
      life.log.includes('DAEMON_RETURNED', logged),
  )
  const { step } = swarm.at(0)
  await swarm.until(() => machine.step > before && life.log.includes('DAEMON_RETURNED', logged))
  assert.ok(
    machine.step <= step + 2 * blockSteps,
    `back in step ${step}, but silent until step ${machine.step}`,
  )
  await swarm.learnTogether(swarm.machines)
}

/** The steps of `machine`, each once for every `slowMs` that it lasted. */
function slowSteps({ life: { gradients } }: Machine, slowMs = deadlineMs): number[] {
  return gradients.flatMap(({ step, atMs }, i) =>
    Array<number>(Math.floor(((gradients[i + 1]?.atMs ?? atMs) - atMs) / slowMs)).fill(step),
  )
}

test('a member that is killed again and again returns each time, and is awaited only until it connects', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.learnTogether(await swarm.gather({ training: { steps: shortOrFull(20, 400) } }))
    for (const machine of swarm.machines) machine.gradientMs = 300
    for (let kills = shortOrFull(2, 50); kills > 0; kills--) {
      await setTimeout(300 * block * swarm.random.uniform())
      swarm.at(3).kill()
      swarm.at(3).start()
      await assertReturn(swarm, swarm.at(3))
    }
    // The others dial a member less often if its connections are brief. It dials them itself after `tieBreakMs`.
    const slowMs = defaultDialSettings.tieBreakMs + 3 * 300
    for (const other of swarm.machines.slice(0, 3)) assert.deepEqual(slowSteps(other, slowMs), [])
    await swarm.finish()
  }))

test('under learn, a member that has slept returns, and starts its momentum anew', () =>
  simulateDaemons(2, async (swarm) => {
    await swarm.learnTogether(
      await swarm.gather({ ...underLearn, training: { momentum: 0.9, steps: shortOrFull(26, 700) } }),
    )
    const { life } = swarm.at(3)
    const sleptAt = swarm.at(0).step
    life.process.sleep()
    await setTimeout(shortOrFull(5_500, 60_000))
    const { step } = swarm.at(0)
    life.process.wake()
    await assertReturn(swarm, swarm.at(3), learnBlock)
    // A stopped process looks like a slow one. So the others wait for it in `missLimit` exchanges, and not again while
    // it sleeps. After a long sleep it must dial anew, and the first member that it reaches may await it once in vain.
    const waitsAtReturn = shortOrFull(0, 1)
    for (const other of swarm.machines.toSpliced(3, 1)) {
      const waits = slowSteps(other)
      const asleep = waits.filter((slow) => slow <= step)
      assert.ok(
        asleep.length === 2 && asleep.every((slow) => slow <= sleptAt + 1),
        `waited in steps ${waits}`,
      )
      assert.ok(waits.length <= asleep.length + waitsAtReturn, `waited in steps ${waits}`)
    }
    const first = life.gradients.find((gradient) => gradient.step > step)
    const sent = life.signed.find((message) => message.step === first?.step)
    assert.ok(first && sent)
    const [m = 0] = new Float32Array(sent.payload.buffer)
    assert.ok(Math.abs(m - (Number(first.model[0]) - 1)) < 5 * swarm.noise, `${m} is not the plain gradient`)
    await swarm.finish()
  }))

test('a member whose directory was put back from a copy notices this, and takes part again', () =>
  simulateDaemons(13, async (swarm) => {
    await swarm.gather({ training: { steps: shortOrFull(16, 340) } })
    const machine = swarm.at(3)
    await swarm.until(() => machine.step >= shortOrFull(2, 100))
    const copy = machine.disk.backUp()
    await swarm.until(() => machine.step >= shortOrFull(6, 300))
    machine.kill()
    machine.disk.restore(copy)
    machine.start()
    await assertReturn(swarm, machine)
    assert.match(machine.life.log, /DAEMON_OLD_STATE/)
    await swarm.finish()
  }))

test('a second process on a copy of a directory ends within two blocks, and the members go on', () =>
  simulateDaemons(14, async (swarm) => {
    const members = await swarm.gather({ training: { steps: 10 } })
    await swarm.learnTogether(members)
    for (const machine of members) machine.gradientMs = 1_000
    const second = await swarm.add()
    second.disk.restore(swarm.at(3).disk.backUp())
    const { step } = swarm.at(0)
    second.start()
    await swarm.until(() => second.life.outcome)
    assert.equal(second.life.outcome, 'DAEMON_KEY_IN_USE')
    assert.ok(swarm.at(0).step <= step + 2 * block)
    await swarm.learnTogether(members)
    await swarm.finish(members)
  }))

const damages: Record<string, (content: Buffer) => Buffer | undefined> = {
  truncated: (content) => content.subarray(0, content.length >> 1),
  // In JSON, the changed byte is inside the first long text, so the file still parses.
  corrupted: (content) => {
    const index = content.toString('latin1').search(/(?<=^\{.*?\w{20})[0-9]/s)
    return Buffer.from(content.map((byte, i) => (i === Math.max(8, index) ? byte ^ 1 : byte)))
  },
  deleted: () => undefined,
}

test('each damaged file is made up for, or named together with a command', () =>
  simulateDaemons(
    15,
    async (swarm) => {
      await swarm.gather({
        saveEverySteps: 1,
        training: { steps: 20 },
      })
      for (const machine of swarm.machines) machine.gradientMs = 1_500
      const machine = swarm.at(3)
      await swarm.until(() => machine.step >= 2)
      for (const [kind, damage] of Object.entries(damages)) {
        machine.kill()
        const files = machine.disk.backUp().set('changes.json', Buffer.from('{}'))
        const startWithDamaged = (...names: string[]) => {
          machine.disk.restore(
            [...files].flatMap(([name, content]) => {
              const left = names.includes(name) ? damage(content) : content
              return left === undefined ? [] : [[name, left] as const]
            }),
          )
          machine.start()
        }
        for (const name of ['identity.key', 'swarm.json']) {
          startWithDamaged(name)
          await swarm.until(() => machine.life.outcome, 1_000)
          assert.match(
            machine.life.log,
            new RegExp(`\\n[A-Z_]+: .*${name}.* medoid .*\\n$`),
            `${kind}: ${machine.life.log}`,
          )
        }
        startWithDamaged('floor.json', 'changes.json', 'checkpoint.safetensors', 'model.safetensors')
        for (let steps = 0; steps < 2; steps++) await swarm.learnTogether(swarm.machines)
        assert.match(machine.life.log, /DAEMON_LOST_FLOOR .*floor\.json.* medoid members/)
        assert.ok(Number(machine.life.gradients[0]?.model[0]) > 0.1, 'it has the model of the others')
      }
      await swarm.finish()
    },
    // Only a real signature shows that a private key is damaged.
    { cheapCrypto: false },
  ))

test('a member that cannot reserve a round publishes nothing of it, and returns when there is room', () =>
  simulateDaemons(16, async (swarm) => {
    await swarm.learnTogether(await swarm.gather({ training: { steps: 12 } }))
    const machine = swarm.at(3)
    machine.disk.beforeOperation = (operation, name) => {
      if (operation === 'write') throw systemError('ENOSPC', name)
    }
    await swarm.until(() => machine.life.outcome)
    assert.deepEqual([machine.life.outcome, machine.step], ['DAEMON_CANNOT_RECORD', 1])
    machine.disk.beforeOperation = () => {}
    machine.start()
    await assertReturn(swarm, machine)
    await swarm.finish()
  }))

test('an attacker that claims a far step moves nobody, and a restart skips at most two blocks', (t) =>
  simulateDaemons(22, async (swarm) => {
    const { publish } = Libp2pMesh.prototype
    const claims = t.mock.fn(({ greeter }: Libp2pMesh) => greeter.greetAll(1_000_001))
    const lure: typeof publish = function (this: Libp2pMesh, tag, payload, options) {
      if (this.self !== swarm.at(3).id || tag.kind !== 'update')
        return publish.call(this, tag, payload, options)
      claims(this)
      void publish.call(this, { ...tag, step: 1_000_000 + tag.step }, payload, options)
      return publish.call(this, tag, payload, options)
    }
    t.mock.method(Libp2pMesh.prototype, 'publish', lure)
    await swarm.gather({ training: { steps: 20 } }, 'sign-flip')
    await swarm.until(() => claims.mock.callCount() >= 2)
    assert.ok(swarm.honest.every(({ step }) => step <= 3))
    for (const machine of swarm.honest) {
      const { step } = machine
      machine.kill()
      machine.start()
      await swarm.learnTogether(swarm.honest)
      assert.ok(machine.step <= step + 2 * block, `from step ${step} to ${machine.step}`)
    }
    await swarm.finish()
  }))

test('under btard, a restarted member is refused before it listens or dials', () =>
  simulateDaemons(26, async (swarm) => {
    swarm.noise = 0
    await swarm.learnTogether(await swarm.gather({ n: 3, f: 0, agreement: { protocol: 'btard' } }))
    for (const machine of swarm.machines) machine.kill()
    swarm.at(2).start()
    await swarm.until(() => swarm.at(2).life.outcome)
    assert.deepEqual([swarm.at(2).life.outcome, swarm.at(2).status], ['DAEMON_ALREADY_BEGAN', undefined])
  }))

test('a member warns if the state of its rule has been deleted', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await swarm.gather({ saveEverySteps: 1, agreement: { rule: 'history' } })
    await swarm.until(() => machines.every(({ step }) => step >= 3))
    for (const machine of machines) machine.kill()
    const { disk } = swarm.at(1)
    disk.restore([...disk.backUp()].filter(([name]) => name !== 'medoid-rule.safetensors'))
    for (const machine of machines) machine.start()
    await swarm.until(() => machines.every(({ life }) => life.gradients.length > 0))
    assert.deepEqual(
      machines.map(
        ({ lives }) => lives.filter(({ log }) => log.includes('without its earlier state')).length,
      ),
      [0, 1, 0, 0],
    )
  }))
