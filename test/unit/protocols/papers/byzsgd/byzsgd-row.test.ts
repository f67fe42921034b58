/** ByzSGD and GuanYu as rows of the table: the guard, the reports and the schedule of exchanges. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { requireNotReliable } from '../../../../../src/protocols/guard.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { type ProtocolSwarm, planOf, runProtocol } from '../../../protocols/protocol-swarm.ts'

function standing(protocol: string, swarm: Partial<ProtocolSwarm>) {
  const plan = planOf({ protocol, n: 7, f: 2, steps: 1, policy: 'quorum', rule: 'mda', ...swarm })
  return parseProtocol(protocol).assess(plan)
}

test('serverF defaults to the largest number that the paper allows', () => {
  for (const [protocol, serverF] of [
    ['byzsgd', 1],
    ['byzsgd:servers=7', 1],
    ['byzsgd:servers=8', 2],
    ['byzsgd:servers=1', 0],
    ['byzsgd:servers=8,serverF=1', 1],
    ['guanyu', 1],
    ['guanyu:servers=5', 0],
    ['guanyu:servers=9', 2],
  ] as const) {
    const { servers, serverF: given } = parseProtocol(protocol)
    assert.equal(given, serverF, protocol)
    assert.equal(new Set(servers).size, 1)
  }
})

test('the guard distinguishes proven, unproven and impossible numbers of members', () => {
  for (const [protocol, swarm, expected] of [
    // The median has no contraction factor.
    ['byzsgd', {}, 'outside-proof'],
    ['byzsgd:servers=6', { policy: 'synchronous' }, 'outside-proof'],
    ['byzsgd:servers=4,serverF=1', {}, 'outside-proof'],
    ['byzsgd:servers=6,contract=trmean', { n: 6 }, 'outside-proof'],
    ['byzsgd:servers=1', {}, 'outside-proof'],
    ['byzsgd:servers=3,serverF=1', {}, 'impossible'],
    ['byzsgd', { rule: 'average' }, 'impossible'],
    ['byzsgd:servers=6,contract=trmean', { rule: 'average', f: 0 }, 'proven'],
    // Under a quorum only n - f = 5 gradients may arrive, but multikrum needs 7. With a deadline all 7 can arrive.
    ['byzsgd', { rule: 'multikrum' }, 'impossible'],
    ['byzsgd', { rule: 'multikrum', policy: 'synchronous' }, 'outside-proof'],
    ['guanyu:contract=trmean', { n: 9, rule: 'multikrum' }, 'proven'],
    ['guanyu:contract=trmean', { n: 8 }, 'outside-proof'],
    ['guanyu', { n: 9, rule: 'multikrum' }, 'outside-proof'],
    ['guanyu:servers=5,serverF=1', { n: 9 }, 'outside-proof'],
    // This holds for every policy, because nobody relays messages between servers.
    ['byzsgd:contract=trmean', {}, 'outside-proof'],
    ['byzsgd:contract=trmean', { policy: 'synchronous' }, 'outside-proof'],
    ['byzsgd:servers=6,contract=trmean', { policy: 'synchronous', late: 2 }, 'proven'],
    ['byzsgd:servers=6,contract=trmean', {}, 'proven'],
  ] as const)
    assert.equal(standing(protocol, swarm).standing, expected, `${protocol} ${JSON.stringify(swarm)}`)
})

test('gradient rules without a known bound are outside the proof', () => {
  const known = ['trmean', 'nnm>trmean', 'mda', 'krum', 'multikrum', 'bulyan', 'bulyan-multikrum']
  const unknown = ['cge', 'geomed', 'caf', 'centeredclipping', 'monna', 'meamed', 'aksel', 'bucketing>trmean']
  for (const protocol of ['byzsgd:servers=6,contract=trmean', 'guanyu:contract=trmean']) {
    for (const rule of known) assert.equal(standing(protocol, { n: 20, rule }).standing, 'proven', rule)
    for (const rule of unknown) {
      const assessment = standing(protocol, { n: 20, rule })
      assert.equal(assessment.standing, 'outside-proof', rule)
      assert.match(
        assessment.sentence,
        new RegExp(`no bound is known here on how far f attackers move ${rule}`),
      )
    }
  }
})

test('the clamp gives a gradient rule a known bound, and other parameters lose it', () => {
  const standings = ['caf>clamp', 'multikrum:m=3'].map(
    (rule) => standing('guanyu:contract=trmean', { n: 20, rule }).standing,
  )
  assert.deepEqual(standings, ['proven', 'outside-proof'])
})

test('the guarantee cites the paper for the median, and a factor for trimmed mean', () => {
  assert.match(standing('byzsgd', {}).sentence, /the paper's theorem, which was not derived here/)
  assert.match(standing('byzsgd:servers=6,contract=trmean', {}).sentence, /at most 0\.667 of the range/)
  assert.match(standing('byzsgd:servers=4,serverF=1', {}).sentence, /servers >= 3 f_s\+2 = 5 members/)
  assert.match(standing('byzsgd:contract=trmean', {}).sentence, /servers >= 5 f_s\+1 = 6 members/)
})

test('the policy `reliable` is refused', () => {
  const { assess } = parseProtocol('byzsgd')
  const plan = { ...planOf({ protocol: 'byzsgd', n: 7, f: 2, steps: 1 }), policy: 'reliable' } as const
  const assessment = assess(plan)
  assert.ok(assessment.standing === 'impossible' && isCodedError(assessment.error, 'AGREEMENT_WRONG_POLICY'))
  assert.throws(
    () => requireNotReliable({ policy: 'reliable' }),
    (error) => isCodedError(error, 'AGREEMENT_WRONG_POLICY'),
  )
  assert.deepEqual(requireNotReliable({ policy: 'quorum' }), { policy: 'quorum' })
})

test('all members report all steps, and servers exchange models every T steps', async () => {
  const { models, reports } = await runProtocol({ protocol: 'byzsgd:gather=3', n: 4, f: 1, steps: 7 })
  assert.deepEqual([...models.keys()], [0, 1, 2, 3, 4])
  for (const [position, ofMember] of reports.entries()) {
    assert.deepEqual(
      ofMember.map(({ step }) => step),
      [1, 2, 3, 4, 5, 6, 7],
    )
    const withModel = ofMember.flatMap(({ step, model }) => (model === undefined ? [] : [step]))
    assert.deepEqual(withModel, position < 5 ? [3, 6] : [1, 2, 3, 4, 5, 6, 7])
  }
  assert.ok(reports[0]?.every(({ gradient }) => gradient?.received.length === 4))
})

test("a worker's and a server's report split the time of a step correctly", async () => {
  const latency = constant(10)
  const workMs = (member: number) => () => (member < 5 ? 1 : 30)
  const { reports } = await runProtocol({ protocol: 'byzsgd', n: 4, f: 1, steps: 3, latency, workMs })
  // A worker loads a model, computes a gradient and reads its parameters, 30 ms each. Until the next models arrive,
  // there are three messages of 10 ms and four computations of 1 ms at a server: apply the gradient, read the
  // parameters for other servers, load the combined model, and read the parameters for workers.
  const times = { computeMs: 3 * 30, exchangeMs: 3 * 10 + 4 * 1, ruleMs: 0 }
  assert.deepEqual(reports[5]?.[1]?.times, times)
  assert.ok((reports[0]?.[1]?.times.exchangeMs ?? 0) > 90)
})

test('models that are not finite end the run with AGREEMENT_DIVERGED', async () => {
  for (const protocol of ['byzsgd', 'guanyu', 'liubei'])
    await assert.rejects(runProtocol({ protocol, n: 6, f: 1, steps: 9, rate: 1e30 }), (error) =>
      isCodedError(error, 'AGREEMENT_DIVERGED'),
    )
})
