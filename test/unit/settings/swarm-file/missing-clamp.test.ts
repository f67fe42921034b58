import assert from 'node:assert/strict'
import { test } from 'node:test'
import { missingClampWarning } from '../../../../src/settings/swarm-file/missing-clamp.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'

const warningFor = (rule: string, more: object) =>
  missingClampWarning(
    resolveSwarm({ n: 5, f: 1, agreement: { protocol: 'learn', rule }, synchrony: { late: 0 }, ...more }),
  )?.code

test("LEARN's MDA gets a warning exactly if attackers meet no clamp", () => {
  assert.equal(warningFor('normalise>nnm>mda', { defaults: 'plain' }), 'DAEMON_MISSING_CLAMP')
  assert.equal(warningFor('normalise>nnm>mda', {}), undefined)
  assert.equal(warningFor('median', { defaults: 'plain' }), undefined)
  assert.equal(warningFor('mda', { defaults: 'plain', f: 0 }), undefined)
})

test('so does the rule of a file that named none, unless the defaults have added the clamp', () => {
  for (const protocol of ['learn', 'local-steps']) {
    const agreement = { protocol }
    assert.equal(warningFor('', { agreement, defaults: 'plain' }), 'DAEMON_MISSING_CLAMP')
    assert.equal(warningFor('', { agreement }), undefined)
  }
})

test('a private swarm gets the warning only under LEARN, because the default protocol would not add the clamp', () => {
  const more = { defaults: 'plain', privacy: { epsilon: 3, delta: 1e-5, clip: 1 } }
  assert.equal(warningFor('', { ...more, agreement: { protocol: 'learn' } }), 'DAEMON_MISSING_CLAMP')
  assert.equal(warningFor('', { ...more, agreement: { protocol: 'local-steps' } }), undefined)
})
