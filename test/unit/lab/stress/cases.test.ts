import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sizingCase, swarmOfCase } from '../../../../src/lab/stress/cases.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'

test('FedAvg weighs the sites of a private swarm only if its file lists their sizes', async () => {
  const ruleWith = (...settings: string[]) =>
    swarmOfCase(newSwarm(['privacy.epsilon=3', ...settings]), sizingCase).settings.agreement.rule
  const { peer } = await newIdentity()
  assert.equal(ruleWith(), 'average')
  assert.equal(ruleWith('agreement.rule=lenient', `membership.sizes.${peer}=500`), 'lenient')
})
