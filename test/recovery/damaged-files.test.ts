import assert from 'node:assert/strict'
import { test } from 'node:test'
import { flipped } from '../harness/stored-damage.ts'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const checkpoint = 'checkpoint.safetensors'

async function stopInRound5(swarm: VirtualSwarm): Promise<Machine[]> {
  const machines = await swarm.gather({ n: 2, f: 0, training: { steps: 8 }, saveEverySteps: 1 })
  for (const machine of machines) machine.gradientMs = 1_000
  await swarm.until(() => machines.every(({ life }) => life.gradients.at(-1)?.step === 5))
  for (const machine of machines) machine.kill()
  return machines
}

/** A JSON file gets another digit, and still parses. */
function damage({ disk }: Machine, name: string): Buffer {
  const file = disk.backUp().get(name) ?? assert.fail(name)
  const damaged = flipped(file, name.endsWith('.json') ? `${file}`.search(/\d\D*$/) : -1)
  disk.restore(disk.backUp().set(name, damaged))
  return damaged
}

for (const position of [0, 1])
  test(`member ${position + 1} names and keeps its damaged files, and trains from the other's model`, () =>
    simulateDaemons(1, async (swarm) => {
      const machines = await stopInRound5(swarm)
      const machine = swarm.at(position)
      const sound = machine.life.gradients.at(-1)?.model
      const names = [checkpoint, 'model.safetensors', 'medoid-first-model.bin', 'journal.json']
      const damaged = new Map(names.map((name) => [name, damage(machine, name)]))
      for (const one of machines) one.start()
      await swarm.until(() => machine.life.gradients.length > 0)
      assert.notEqual(machine.status?.evaluation?.step, 0)
      await swarm.finish()
      for (const { life } of machines) assert.deepEqual(life.gradients[0]?.model, sound)
      for (const [name, content] of damaged) {
        const aside = new RegExp(`SET_ASIDE .*/${name} .*(medoid-damaged-\\S+)\\.`).exec(machine.life.log)
        assert.deepEqual(machine.disk.backUp().get(aside?.[1] ?? ''), content, name)
      }
    }))

test('members without any sound checkpoint start over only once their operators have chosen that', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await stopInRound5(swarm)
    const models = () => machines.map(({ disk }) => disk.backUp().get('model.safetensors'))
    const before = models()
    for (const machine of machines) damage(machine, checkpoint)
    // A service manager repeats the start.
    for (let start = 0; start < 2; start++) {
      for (const machine of machines) machine.start()
      await swarm.until(() => machines.some(({ life }) => life.outcome === 'DAEMON_NO_SOUND_MODEL'))
      for (const machine of machines) machine.kill()
      assert.deepEqual([models(), machines.flatMap(({ life }) => life.gradients)], [before, []])
    }
    for (const machine of machines) {
      machine.disk.restore([...machine.disk.backUp()].filter(([name]) => !name.endsWith(checkpoint)))
      machine.start()
    }
    await swarm.finish()
    assert.match(swarm.at(0).life.log, /DAEMON_ROUNDS_LOST/)
  }))
