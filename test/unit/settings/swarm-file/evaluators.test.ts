import assert from 'node:assert/strict'
import { test } from 'node:test'
import { requireGuarantee } from '../../../../src/daemon/start/check-settings.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { resizeSwarm } from '../../../../src/settings/swarm-file/resize-swarm.ts'
import { checkFounder } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { newKey } from '../../peer/loopback.ts'

const { peer } = await newKey()
const swarmOf = (...settings: string[]) => newSwarm([`membership.evaluators=[${peer}]`, ...settings])

test('an evaluator does not help to outvote attackers, so its removal costs no resilience', () => {
  assert.throws(() => requireGuarantee(swarmOf('n=4', 'f=1'), false), /3 of the 4 members train: n = 3/)
  const swarm = swarmOf('n=5', 'f=1')
  assert.equal(requireGuarantee(swarm, false).standing, 'proven')
  assert.equal(resizeSwarm(swarm, 4, [peer]).settings.f, 1)
  assert.equal(resizeSwarm(swarm, 4, ['a trainer']).settings.f, 0)
})

test('a swarm that would learn from an evaluator, or from nobody, is refused', () => {
  assert.throws(() => swarmOf('agreement.protocol=learn'), /evaluators.*local-steps/)
  assert.throws(() => swarmOf('n=1', 'f=0'), /fewer than n = 1/)
  assert.throws(() => checkFounder(swarmOf('n=5'), peer), /without the founder/)
})
