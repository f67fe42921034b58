/** LiuBei as a row of the table: the guard, a step with requests, and its traffic compared with GuanYu's. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import {
  dimension,
  type ProtocolSwarm,
  planOf,
  runProtocol,
  trafficIn,
  withoutDigests,
} from '../../../protocols/protocol-swarm.ts'

function assessed(protocol: string, swarm: Partial<ProtocolSwarm>) {
  const plan = planOf({ protocol, n: 7, f: 3, steps: 1, rule: 'trmean', ...swarm })
  return parseProtocol(protocol).assess(plan)
}

test('the guard proves nothing, names the first failing bound, and refuses settings that cannot run', () => {
  for (const [protocol, swarm, standing, code] of [
    ['liubei', {}, 'outside-proof', 'AGREEMENT_NOTHING_PROVEN'],
    ['liubei:servers=3,serverF=1', {}, 'impossible', 'AGREEMENT_IMPOSSIBLE'],
    ['liubei', { n: 6 }, 'impossible', 'AGREEMENT_IMPOSSIBLE'],
    ['liubei', { rule: 'multikrum' }, 'impossible', 'AGREEMENT_IMPOSSIBLE'],
    ['liubei', { rule: 'multikrum', n: 9 }, 'outside-proof', 'AGREEMENT_NOTHING_PROVEN'],
    ['liubei', { policy: 'quorum' }, 'impossible', 'AGREEMENT_WRONG_POLICY'],
  ] as const) {
    const assessment = assessed(protocol, swarm)
    assert.equal(assessment.standing, standing, `${protocol} ${JSON.stringify(swarm)}`)
    assert.ok('error' in assessment && isCodedError(assessment.error, code), assessment.sentence)
  }
})

test('the guard promises the honest range under the median, but not under MeaMed', () => {
  assert.match(assessed('liubei', {}).sentence, /are in the range/)
  assert.match(assessed('liubei:contract=meamed', {}).sentence, /not always in, the range/)
})

test('four servers tolerate one attacker, seven tolerate two', () => {
  for (const [servers, serverF] of [
    [1, 0],
    [3, 0],
    [4, 1],
    [6, 1],
    [7, 2],
  ] as const)
    assert.equal(parseProtocol(`liubei:servers=${servers}`).serverF, serverF)
})

test('the messages of a step with requests are those in test/fixtures/traces', async () => {
  const { trace } = await runProtocol({ protocol: 'liubei', n: 3, f: 1, steps: 2, latency: constant(10) })
  const recorded = readFileSync(
    new URL('../../../../fixtures/traces/liubei-pulls.txt', import.meta.url),
    'utf8',
  )
  const pulled = withoutDigests(trace).filter((line) => !line.includes(' 3/'))
  assert.deepEqual(pulled, recorded.trimEnd().split('\n'))
})

// GuanYu with 6 servers sends 12n + 30 vectors a step. LiuBei with 4 servers and T = 10 sends 4n gradients a step.
// In ten steps it also sends n models nine times, and 4n + 12 once: 5.3n + 1.2 a step. Rejections add at most n/4
// requests in nine of ten steps.
seeded(
  "LiuBei sends less than half of GuanYu's traffic",
  async ({ seed, watch }) => {
    const swarm = { n: 9, f: 2, seed, steps: 41, noise: 0.1, rule: 'trmean' }
    const period = Array.from({ length: 10 }, (_, i) => 31 + i)
    const [guanyu, liubei] = await Promise.all(
      ['guanyu', 'liubei'].map(async (protocol) => {
        const { world, trace, protocol: made } = await runProtocol({ ...swarm, protocol })
        watch(world)
        const sum = (bytes: (step: number) => number) => period.reduce((all, step) => all + bytes(step), 0)
        return {
          measured: sum((step) => trafficIn(trace, step).bytes),
          formula: sum((step) => made.cost(planOf({ ...swarm, protocol }), step).bytes),
        }
      }),
    )
    assert.ok(guanyu !== undefined && liubei !== undefined)
    const vector = 4 * dimension
    assert.equal(guanyu.formula, 10 * (12 * 9 + 30) * vector)
    assert.equal(guanyu.measured, guanyu.formula)
    assert.equal(liubei.formula, (53 * 9 + 12) * vector)
    const rejections = (liubei.measured - liubei.formula) / (9 * 9 * vector)
    assert.ok(rejections >= 0 && rejections < 0.6, `${rejections} a pull`)
    assert.ok(liubei.measured < guanyu.measured / 2)
  },
  { seeds: seedsUpTo(3) },
)
