import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { asksForAnotherRun, type SwarmOrigin } from '../../src/daemon/membership/find-swarm.ts'
import { readMembership } from '../../src/daemon/state/state-directory.ts'
import { swarmIdOf } from '../../src/peer/membership/swarm-document.ts'
import { resolveSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const timed = { n: 4, f: 1, synchrony: { roundLimitMs: 60_000 } }

async function killFounderInTraining(swarm: VirtualSwarm, settings: SwarmInput) {
  await swarm.gather(settings)
  const founder = swarm.at(0)
  await swarm.until(() => founder.step >= 2)
  founder.kill()
  return founder
}

/** Restarts the founder in a way that fails, which shows what it does before the failing step. */
async function failToRestart(swarm: VirtualSwarm, origin: SwarmOrigin) {
  const listen = mock.method(swarm.network.servers, 'set')
  const founder = swarm.at(0)
  founder.start(origin)
  await swarm.until(() => founder.life.outcome)
  const hasListened = listen.mock.calls.some(({ arguments: [name] }) => name.includes('4001'))
  return { code: founder.life.outcome, hasListened }
}

for (const protocol of ['local-steps', 'learn'])
  test(`under ${protocol}, a restarted founder listens before it opens its data`, () =>
    simulateDaemons(1, async (swarm) => {
      const founder = await killFounderInTraining(swarm, { ...timed, agreement: { protocol } })
      founder.optionsFor = () => ({})
      const needsData = resolveSwarm({
        defaults: 'plain',
        model: 'table',
        task: { data: 'own' },
        data: { kind: 'table', target: 'y' },
      })

      const result = await failToRestart(swarm, { kind: 'found', swarm: needsData })
      assert.deepEqual(result, { code: 'DAEMON_NO_DATASET', hasListened: true })
    }))

test('a restarted founder with its own learner listens before it compares its swarm file', () =>
  simulateDaemons(1, async (swarm) => {
    await killFounderInTraining(swarm, timed)

    const result = await failToRestart(swarm, founding({ ...timed, seed: 99 }))
    assert.deepEqual(result, { code: 'DAEMON_ANOTHER_SWARM', hasListened: true })
  }))

test('only a start that names another run is no return to the stored one', () =>
  simulateDaemons(1, async (swarm) => {
    const founder = await killFounderInTraining(swarm, timed)
    const membership = (await readMembership(founder.disk.directory)) ?? assert.fail()
    const swarmId = swarmIdOf(membership.document)
    const stranger = { kind: 'join', address: '/ip4/127.0.1.9/tcp/4001/p2p/stranger' } as const
    const continuing = (id: string) =>
      ({ kind: 'found', swarm: { settings: { continues: { swarm: id } } } }) as SwarmOrigin

    const returns: SwarmOrigin[] = [
      { kind: 'resume' },
      founding(timed),
      continuing('the run before the stored one'),
      swarm.at(1).invitation,
      stranger,
      { ...stranger, swarmId, mayContinue: true },
    ]
    const others = [continuing(swarmId), { ...stranger, swarmId: 'next' }, { ...stranger, mayContinue: true }]
    assert.deepEqual(
      [...returns, ...others].filter((origin) => asksForAnotherRun(origin, membership)),
      others,
    )
  }))

test('without a timetable, a restarted founder announces nothing', () =>
  simulateDaemons(1, async (swarm) => {
    const untimed = { n: 2, f: 0 }
    await killFounderInTraining(swarm, untimed)

    const result = await failToRestart(swarm, founding({ ...untimed, seed: 99 }))
    assert.deepEqual(result, { code: 'DAEMON_ANOTHER_SWARM', hasListened: false })
  }))

test("a loading member may take four times the longest of the others' trainings", () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({ n: 4, f: 1 })
    const [founder, slow, observer] = [swarm.at(0), swarm.at(1), swarm.at(3)]
    slow.gradientMs = 50_000
    await swarm.until(() => observer.step >= 3, 600_000)
    founder.kill()

    // The script hangs before the daemon has notes of its own.
    founder.optionsFor = () => ({ learnerFor: () => new Promise(() => {}) })
    founder.start()
    const hasGivenUp = () => founder.life.log.includes('the others no longer wait for it')
    await setTimeout(190_000)
    assert.equal(hasGivenUp(), false)
    await swarm.until(hasGivenUp, 30_000)
  }))
