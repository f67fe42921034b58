/** The rule for outages counts only members that are disconnected or not awaited: docs/reference/WAITING-REFERENCE.md. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../src/agreement/rule.ts'
import { Attendance } from '../../../../src/mesh/attendance.ts'
import type { RoundWaiting } from '../../../../src/mesh/waiting/round-waiting.ts'
import { isOutage } from '../../../../src/protocols/local-steps/round-rule.ts'
import { planOf, runProtocol, silent } from '../../protocol-swarm.ts'
import { committing } from './committed-swarm.ts'
import { d } from './scripted-swarm.ts'

const swarm = { protocol: 'local-steps:local=1', n: 4, f: 1, steps: 1, rule: 'lenient>clamp' }
const plan = { ...planOf(swarm), ...committing, n: 7, f: 2 }

test('an outage needs f + late absent members, however many updates are missing', () => {
  assert.deepEqual([isOutage(plan, 5, 1), isOutage(plan, 5, 2)], [false, true])
  const withLate = { ...plan, n: 8, late: 1 }
  assert.deepEqual([isOutage(withLate, 5, 2), isOutage(withLate, 5, 3)], [false, true])
})

test('an outage leaves at most 3f updates', () => {
  assert.deepEqual([isOutage({ ...plan, n: 9 }, 7, 2), isOutage({ ...plan, n: 9 }, 6, 2)], [false, true])
})

test('without a count of absent members, every missing trainer is absent', () => {
  assert.deepEqual([isOutage(plan, 6), isOutage(plan, 5)], [false, true])
})

test('a member that skips a round changes its rule, and one that was present and left out does not', async () => {
  const modelsWith = async (statementOfD: 'working' | 'skips', isReplacedInOutage: boolean) => {
    const rounds: RoundWaiting = {
      settings: { deadlineMs: 1000 },
      statementOf: (peer) => (peer === d ? statementOfD : 'working'),
    }
    const wait = { policy: 'synchronous', deadlineMs: 1000, attendance: new Attendance(2), rounds } as const
    const rule = { ...parseAgreementRule(swarm.rule), isReplacedInOutage }
    const { models } = await runProtocol({
      ...swarm,
      attackers: new Map([[3, silent]]),
      options: { ...committing, wait, rule },
    })
    return models
  }
  assert.deepEqual(await modelsWith('working', true), await modelsWith('working', false))
  assert.notDeepEqual(await modelsWith('skips', true), await modelsWith('skips', false))
})

test('absent members change no rule in edition 1', () => {
  assert.equal(isOutage({ ...plan, edition: 1 }, 5, 2), false)
})
