import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { checkRecord } from '../../../../src/results/record/check-record.ts'
import { sealedBy, signedRun } from './signed-run.ts'

test("an evaluator's signature counts only for a model that a trainer vouches for too", async () => {
  const evaluator = await newIdentity()
  const settings = { f: 0, membership: { evaluators: [evaluator.peer] } }
  const { members, id, statement } = await signedRun(3, settings, evaluator)
  const [trained, forged] = ['a'.repeat(64), 'b'.repeat(64)]
  const vouchingFor = async (weights: string) => {
    const envelopes = members.map((one) => sealedBy(one, statement(one === evaluator ? weights : trained)))
    const { models } = await checkRecord({ ...id, envelopes }, 'record.json')
    return models.find((model) => model.weights === weights)?.vouching
  }
  assert.equal(await vouchingFor(trained), 3)
  assert.equal(await vouchingFor(forged), 0)
})
