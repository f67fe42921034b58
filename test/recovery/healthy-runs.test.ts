/** A swarm that stays within its f must not alarm its operators. One that leaves it must. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatStatus } from '../../src/cli/swarm/status.ts'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons } from '../virtual/swarm.ts'

const statusOf = ({ life }: Machine) => life.readStatus?.() ?? assert.fail('no status')

test('a restart under LEARN counts towards f, and the logs stay quiet', () =>
  simulateDaemons(1, async (swarm) => {
    const all = await swarm.gather({ agreement: { protocol: 'learn', rule: 'median' } })
    const [founder, restarted] = [swarm.at(0), swarm.at(3)]
    await swarm.until(() => restarted.step >= 3)
    restarted.kill()
    await swarm.until(() => founder.step >= 18)
    restarted.start()
    await swarm.learnTogether(all)
    await swarm.learnTogether(all)
    const logs = all.map(({ life }) => life.log).join('\n')
    assert.deepEqual(logs.match(/^(?!.*\bdebug\b).*(?:UNPROVEN|MESH_|edition).*/gim), null)
    const shown = formatStatus('here', statusOf(founder)).join('\n')
    assert.doesNotMatch(shown, /did not hold|late member/)
    assert.match(shown, /without an absent member in \d+ exchanges.*\n +The proof covers .* at most 1 member/)
  }))

test('a proven equivocator that misses the closing agreement is not taken for an honest member', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({ training: { steps: 4 } }, 'equivocate')
    await swarm.finish()
    for (const { life } of swarm.honest) {
      assert.match(life.log, /MESH_EQUIVOCATION/)
      assert.doesNotMatch(life.log, /DAEMON_UNPROVEN_ROUND/)
    }
  }))

test('a member that is connected but silent may be honest, so its exchanges remain unproven', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({ agreement: { protocol: 'learn', rule: 'median' } }, 'silent:from=2')
    await swarm.until(() => swarm.at(0).step >= 4)
    assert.match(swarm.at(0).life.log, /DAEMON_UNPROVEN_ROUND.* which this member cannot check/)
  }))
