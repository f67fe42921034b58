/** Situations in which a swarm could stand still. `npm run life-cycle:daemons` has found them. */
import { test } from 'node:test'
import { returningSwarms } from '../virtual/schedule.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const play = (scenario: (swarm: VirtualSwarm) => Promise<void>) =>
  simulateDaemons(1, scenario, { cheapCrypto: true })

// DRACO has only 2f + 1 workers. Under GuanYu, servers do not see each other's messages to the workers.
for (const name of ['draco', 'guanyu'] as const)
  test(`under ${name} with f silent workers, training goes on after an honest worker restarts`, () =>
    play(async (swarm) => {
      swarm.noise = 0
      await swarm.gather(returningSwarms[name], 'silent')
      await swarm.until(() => swarm.at(-2).step >= 3)
      swarm.at(-2).kill()
      swarm.at(-2).start()
      await swarm.learnTogether(swarm.honest)
    }))

test('under byzsgd with one server lost, training goes on after another server restarts', () =>
  play(async (swarm) => {
    const machines = await swarm.gather({
      n: 2,
      f: 0,
      agreement: { protocol: 'byzsgd:gather=100', rule: 'trmean' },
    })
    await swarm.until(() => swarm.at(1).step >= 3)
    for (const server of machines.slice(0, 2)) server.kill()
    swarm.at(1).start()
    await swarm.learnTogether(machines.slice(1))
  }))
