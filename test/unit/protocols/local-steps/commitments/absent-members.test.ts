/** The rule for outages depends only on the number of updates: src/gar/README.md. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import { Attendance } from '../../../../../src/messaging/deadlines/attendance.ts'
import type { RoundWaiting } from '../../../../../src/messaging/waiting/interfaces.ts'
import { isOutage } from '../../../../../src/protocols/local-steps/round-rule.ts'
import { planOf, runProtocol, silent } from '../../protocol-swarm.ts'
import { committing } from './committed-swarm.ts'
import { d } from './scripted-swarm.ts'

const swarm = { protocol: 'local-steps:local=1', n: 4, f: 1, steps: 1, rule: 'lenient>clamp' }
const plan = { ...planOf(swarm), ...committing, n: 7, f: 2 }

test('an outage needs f + late missing updates', () => {
  assert.deepEqual([isOutage(plan, 6), isOutage(plan, 5)], [false, true])
  const withLate = { ...plan, n: 8, late: 1 }
  assert.deepEqual([isOutage(withLate, 6), isOutage(withLate, 5)], [false, true])
})

test('an outage leaves at most 3f updates', () => {
  assert.deepEqual([isOutage({ ...plan, n: 9 }, 7), isOutage({ ...plan, n: 9 }, 6)], [false, true])
})

test('the same updates give the same model, whatever the missing member has said', async () => {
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
  assert.deepEqual(await modelsWith('working', true), await modelsWith('skips', true))
  assert.notDeepEqual(await modelsWith('skips', true), await modelsWith('skips', false))
})
