import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fewRoundsWarning } from '../../../../src/settings/swarm-file/few-rounds.ts'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'

const warningWith = (changes: SwarmInput) =>
  fewRoundsWarning(initSwarm({ model: 10_001, training: { steps: 3 } }, changes))?.message

test('a run of very few rounds gets a warning exactly if quantisation changes its result', () => {
  assert.match(`${warningWith({})}`, /^DAEMON_FEW_ROUNDS: .*round 3.*bits=4/)
  assert.equal(warningWith({ model: 10_000 }), undefined)
  assert.equal(warningWith({ training: { steps: 4 } }), undefined)
  assert.equal(warningWith({ n: 1, f: 0 }), undefined)
  assert.equal(warningWith({ agreement: { protocol: 'learn' } }), undefined)
})
