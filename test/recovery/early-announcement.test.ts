/** A founder's process announces its return before its daemon starts, as `medoid up --trainer` does without `--data`. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { EarlyAnnouncement } from '../../src/daemon/run/announce-early.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { silentLog } from '../../src/util/log.ts'
import { VirtualProcess } from '../virtual/process.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const timed = { n: 4, f: 1, synchrony: { roundLimitMs: 300_000 } }

/** Kills the founder while it trains, and announces its return. Resolves after the others would have given it up. */
async function announceFounder(swarm: VirtualSwarm, settings: SwarmInput) {
  for (const machine of await swarm.gather(settings)) machine.gradientMs = 1_000
  const [founder, observer] = [swarm.at(0), swarm.at(1)]
  await swarm.until(() => founder.life.gradients.at(-1)?.step === 3)
  founder.kill()

  const announcement = new EarlyAnnouncement({
    data: founder.disk.directory,
    origin: founding(settings),
    log: silentLog,
    signal: new AbortController().signal,
  })
  const announcer = new VirtualProcess(swarm.clock, founder, swarm.random)
  const call = (method: 'begin' | 'handOver' | 'withdraw') =>
    new Promise((resolve) => announcer.enter(() => resolve(announcement[method]())))
  await call('begin')

  await setTimeout(60_000)
  assert.deepEqual([observer.status?.step, observer.status?.waitingFor], [2, [founder.id]])
  return { founder, observer, announcer, call }
}

const protocols = { 'the default protocol': timed, LEARN: { ...timed, agreement: { protocol: 'learn' } } }

for (const [protocol, settings] of Object.entries(protocols)) {
  test(`under ${protocol}, the others wait from the announcement until the daemon has trained`, () =>
    simulateDaemons(1, async (swarm) => {
      const { founder, observer, call } = await announceFounder(swarm, settings)
      await call('handOver')
      await call('withdraw')
      await setTimeout(2_000)
      assert.equal(observer.status?.step, 2)

      founder.start()
      await swarm.learnTogether(swarm.machines)
    }))

  test(`under ${protocol}, a withdrawal lets the others go on at once`, () =>
    simulateDaemons(1, async (swarm) => {
      const { observer, call } = await announceFounder(swarm, settings)
      await call('withdraw')
      await swarm.until(() => observer.status?.step !== 2, 2_000)
    }))
}

test('the announcement ends when another process takes the directory', (t) =>
  simulateDaemons(1, async (swarm) => {
    const { founder, announcer } = await announceFounder(swarm, timed)
    assert.notEqual(announcer.resources.size, 0, 'it has open sockets')

    t.mock.property(process, 'pid', process.pid + 1)
    founder.start()
    await swarm.until(() => announcer.resources.size === 0, 3_000)
    await swarm.learnTogether(swarm.machines)
  }))
