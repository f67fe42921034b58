import assert from 'node:assert/strict'
import { test } from 'node:test'
import { areModelsEqual } from '../../../src/protocols/traits.ts'
import { privateRule } from '../../../src/settings/defaults/private-training.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { initSwarm } from '../../harness/init-swarm.ts'

test("models are equal by default, but not under a private swarm's rule, the policy quorum, or LEARN", () => {
  const swarm = initSwarm({ n: 4, f: 1 })
  const { settings, plan } = swarm
  const under = (agreement: object) =>
    resolveSwarm({ defaults: 'plain', ...settings, agreement: { ...settings.agreement, ...agreement } })
  const learn = { protocol: 'learn', rule: 'median', commitReveal: false, serverOptimiser: 'none' }
  assert.equal(areModelsEqual(swarm), true)
  assert.equal(areModelsEqual(under({ rule: privateRule })), false)
  assert.equal(areModelsEqual({ ...swarm, plan: { ...plan, policy: 'quorum' } }), false)
  assert.equal(areModelsEqual({ ...under(learn), plan }), false)
})
