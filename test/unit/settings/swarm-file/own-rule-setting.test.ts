import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownRule } from '../../../../src/gar/own-rule.ts'
import { resizeSwarm } from '../../../../src/settings/swarm-file/resize-swarm.ts'
import { resolveSwarm, withOwnRule } from '../../../../src/settings/swarm-file/resolve-swarm.ts'

const rule = ownRule({ name: 'first', aggregate: ([first = new Float32Array()]) => first })
const swarmWith = (rule: string) => resolveSwarm({ defaults: 'plain', n: 7, f: 1, agreement: { rule } })

test("a swarm keeps the user's rule when its roster changes", () => {
  const swarm = withOwnRule(swarmWith('own:v1'), { id: 'v1', rule })
  assert.equal(resizeSwarm(swarm, 8).plan.rule, rule)
})

test('a member must have exactly the rule that the swarm names', () => {
  const code = 'DAEMON_WRONG_RULE'
  assert.throws(() => withOwnRule(swarmWith('own:v1'), undefined), { code, message: /no copy/ })
  assert.throws(() => withOwnRule(swarmWith('own:v1'), { id: 'v2', rule }), { code, message: /own:v2/ })
  assert.throws(() => withOwnRule(swarmWith('median'), { id: 'v1', rule }), { code, message: /Leave out/ })
})

test("a swarm's settings cannot make a member load a file", () => {
  for (const text of ['./rule.ts', 'own:./rule.ts'])
    assert.throws(() => swarmWith(text), { code: 'GAR_UNKNOWN_RULE' })
})

test('without the code of its rule, the guard does not call a swarm impossible', () => {
  for (const name of ['local-steps', 'learn', 'aggregathor', 'two-server']) {
    const { protocol, plan } = resolveSwarm({
      defaults: 'plain',
      n: 9,
      f: 1,
      agreement: { protocol: name, rule: 'own:v1' },
    })
    assert.notEqual(protocol.assess(plan).standing, 'impossible', name)
  }
})
