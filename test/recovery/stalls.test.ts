/** Situations in which `npm run life-cycle:daemons` found that a swarm stood still. */
import { test } from 'node:test'
import { returningSwarms } from '../virtual/schedule.ts'
import { simulateDaemons } from '../virtual/swarm.ts'

const cheap = { cheapCrypto: true }

test('with 2f + 1 workers of which f are silent, training goes on after an honest one restarts', () =>
  simulateDaemons(
    1,
    async (swarm) => {
      swarm.noise = 0
      await swarm.gather(returningSwarms.draco, 'silent')
      await swarm.until(() => swarm.at(1).step >= 3)
      swarm.at(1).kill()
      swarm.at(1).start()
      await swarm.learnTogether(swarm.honest)
    },
    cheap,
  ))
