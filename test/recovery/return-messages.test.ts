/** What the log tells the operator of a member that returns. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { decodeSafetensors, encodeSafetensors } from '../../src/model/files/safetensors.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { withoutChecksum } from '../harness/stored-damage.ts'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const checkpoint = 'checkpoint.safetensors'

async function gather(swarm: VirtualSwarm, settings: SwarmInput = {}) {
  const machines = await swarm.gather(settings)
  for (const machine of machines) machine.gradientMs = 1_000
  for (const { disk } of machines) disk.savesRounds = false
  return machines as [Machine, Machine, Machine, Machine]
}

function restart(machine: Machine): void {
  machine.kill()
  machine.start()
}

test('only members that were in a skipped round say that it cannot end', () =>
  // With this seed, the two members are restarted after they have signed in a round.
  simulateDaemons(2, async (swarm) => {
    const [first, second, third, wiped] = await gather(swarm)
    await swarm.until(() => first.step === 2)
    wiped.kill()
    wiped.disk.restore([...wiped.disk.backUp()].filter(([file]) => file === 'identity.key'))
    await swarm.until(() => first.step === 8)
    for (const machine of [second, third]) restart(machine)
    await swarm.learnTogether([first, second, third])
    assert.match(first.life.log, /DAEMON_SKIPPED Round [89] cannot end/)

    // After a restart of all, only their hellos tell the wiped member how far the run is.
    for (const machine of [first, second, third]) restart(machine)
    wiped.start(second.invitation)
    await swarm.learnTogether(swarm.machines)
    assert.doesNotMatch(wiped.life.log, /DAEMON_SKIPPED/)
  }))

test('a restored member is told what the others cannot give back', () =>
  simulateDaemons(1, async (swarm) => {
    const [, , , restored] = await gather(swarm)
    await swarm.until(() => restored.step === 2)
    const copy = restored.disk.backUp()
    await swarm.until(() => restored.step === 6)
    restored.kill()
    restored.disk.restore(copy)
    restored.start()
    await swarm.learnTogether(swarm.machines)
    assert.match(restored.life.log, /DAEMON_OLD_STATE .* local tensors.* --best/)
  }))

test("a member that gets no exact model says that it only approaches the others' one", () =>
  simulateDaemons(1, async (swarm) => {
    const [outdated, sound, altered] = await gather(swarm, {
      saveEverySteps: 1,
      limits: { readyTimeoutMs: 5_000 },
    })
    await swarm.until(() => swarm.machines.every(({ life }) => life.gradients.at(-1)?.step === 5))
    await setTimeout(500)
    for (const machine of swarm.machines) machine.kill()
    outdated.disk.restore([...outdated.disk.backUp()].filter(([file]) => !file.endsWith('.safetensors')))
    // The only two holders disagree, so the member's own model must stand in for the third one of a median.
    const files = altered.disk.backUp()
    const { tensors, metadata } = decodeSafetensors(withoutChecksum(files.get(checkpoint) ?? assert.fail()))
    const doubled = tensors.map((tensor) => ({ ...tensor, values: tensor.values.map((value) => 2 * value) }))
    altered.disk.restore(
      files.set(checkpoint, Buffer.from(encodeSafetensors({ tensors: doubled, metadata }))),
    )

    for (const machine of [outdated, sound, altered]) machine.start()
    await swarm.learnTogether([outdated, sound, altered])
    assert.match(outdated.life.log, /DAEMON_RETURNED .* approaches it from their updates/)
    assert.match(sound.life.log, /DAEMON_RETURNED/)
    assert.doesNotMatch(sound.life.log, /approaches it/)
  }))

for (const [name, agreement] of Object.entries({
  'local steps': {},
  LEARN: { agreement: { protocol: 'learn', rule: 'trmean' } },
} as const))
  test(`a member says so if the round of its return ends without its training, under ${name}`, () =>
    simulateDaemons(1, async (swarm) => {
      const [first, punctual, , late] = await gather(swarm, {
        ...agreement,
        synchrony: { roundLimitMs: 5_000 },
      })
      const restartIn = async (machine: Machine, round: number) => {
        await swarm.until(() => machine.life.gradients.at(-1)?.step === round)
        restart(machine)
      }
      await restartIn(punctual, 2)
      await restartIn(late, 4)
      late.gradientMs = 18_000
      await swarm.until(() => late.life.gradients.length > 0)
      late.gradientMs = 1_000
      await swarm.until(() => late.life.gradients.length > 2)
      const [, round] = /DAEMON_RETURNED .* round (\d+)/.exec(late.life.log) ?? assert.fail()
      assert.match(late.life.log, RegExp(`this member has missed round ${round} after all: `))
      for (const { life } of [first, punctual]) assert.doesNotMatch(life.log, /after all/)
    }))
