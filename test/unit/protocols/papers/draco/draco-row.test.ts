/** The row of DRACO: what its members report and send, its tags, and its roles. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import {
  describeDraco,
  readDracoRoles,
  rowTag,
  sumTag,
  voteTag,
} from '../../../../../src/protocols/papers/draco/messages.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { modelTag } from '../../../../../src/protocols/tags.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { planOf, runProtocol, withoutDigests } from '../../../protocols/protocol-swarm.ts'
import { dimension, noisy, trainWithDraco } from './swarm.ts'

test('only the server has a result, and every member reports every step', async () => {
  for (const protocol of ['draco', 'draco:code=cyclic']) {
    const { models, reports, world } = await runProtocol({ protocol, n: 3, f: 1, steps: 5 })
    assert.deepEqual([...models.keys()], [0])
    assert.deepEqual(
      reports.map((one) => one.map(({ step }) => step)),
      Array.from({ length: 4 }, () => [1, 2, 3, 4, 5]),
    )
    // With the repetition code two equal votes are enough.
    assert.ok(reports[0]?.every(({ gradient }) => (gradient?.received.length ?? 0) >= 2))
    assert.deepEqual(world.blames, [])
  }
})

test('a worker computes 2f+1 gradients per step, the server none, and the server publishes the trained model once', async () => {
  for (const [code, n, f] of [
    ['repetition', 15, 2],
    ['cyclic', 7, 2],
  ] as const) {
    const { trace, reports, workerReports } = await trainWithDraco({ code, n, f, seed: 1, steps: 2 })
    assert.deepEqual([...new Set(workerReports.flat().map(({ gradients }) => gradients))], [2 * f + 1])
    assert.ok(reports.every(({ gradients }) => gradients === 0))
    const last = trace.map((line) => line.split(' ').slice(3, 6)).filter(([tag]) => tag?.startsWith('3/'))
    assert.deepEqual(
      last,
      Array.from({ length: n }, () => ['3/model/value/0', '0', `${4 * dimension}`]),
    )
  }
})

test('cyclic code: one step with an attacker has the trace in test/fixtures/traces/draco-cyclic.txt', async () => {
  const attackers = new Map([[1, noisy(10, 1)]])
  const { trace } = await trainWithDraco({
    ...{ code: 'cyclic', n: 4, f: 1, seed: 1, steps: 1, attackers },
    latency: () => 10,
  })
  const recorded = readFileSync(
    new URL('../../../../fixtures/traces/draco-cyclic.txt', import.meta.url),
    'utf8',
  )
  assert.deepEqual(withoutDigests(trace), recorded.trimEnd().split('\n'))
})

test('only the policy synchronous is possible', () => {
  const { assess } = parseProtocol('draco')
  const plan = planOf({ protocol: 'draco', n: 3, f: 1, steps: 1 })
  assert.equal(assess(plan).standing, 'proven')
  for (const policy of ['quorum', 'reliable'] as const) {
    const assessment = assess({ ...plan, policy })
    assert.equal(assessment.standing, 'impossible')
    assert.ok(
      assessment.standing === 'impossible' && isCodedError(assessment.error, 'AGREEMENT_WRONG_POLICY'),
    )
    assert.match(assessment.sentence, /policy quorum|policy reliable.*synchronous/)
  }
})

test('models go to all members and answers only to the server, and each has a fixed length', () => {
  const repetition = describeDraco(10, { code: 'repetition' })
  const cyclic = describeDraco(10, { code: 'cyclic' })
  const lengths = [
    [repetition, modelTag(1), 'all', 40],
    [repetition, voteTag(1), 'recipients', 32],
    [repetition, sumTag(1), 'recipients', 40],
    [cyclic, modelTag(1), 'all', 40],
    [cyclic, rowTag(1), 'recipients', 160],
  ] as const
  for (const [describe, tag, audience, length] of lengths) {
    const description = describe(tag)
    assert.equal(description?.audience, audience)
    assert.equal(description?.maxBytes, length)
    assert.equal(description?.codec.byteLength, length)
  }
})

test('tags of the other code and unknown tags have no description', () => {
  const describe = describeDraco(10, { code: 'cyclic' })
  for (const tag of [
    voteTag(1),
    sumTag(1),
    { ...rowTag(1), round: 1 },
    { ...rowTag(1), part: 0 },
    { ...modelTag(1), origin: 'p000' },
    { ...modelTag(1), kind: 'constructor' },
    { ...rowTag(1), kind: 'constructor' },
  ])
    assert.equal(describe(tag), undefined)
  assert.equal(describeDraco(10, { code: 'repetition' })(rowTag(1)), undefined)
  assert.equal(describe({ step: 0, phase: 'ready', kind: 'word', round: 0 })?.maxBytes, 8)
})

test('there must be exactly one server, and workers keep the order of the members', () => {
  const members = ['a', 'b', 'c'].map((peer) => ({ peer, role: peer === 'b' ? 'server' : 'worker' }))
  assert.deepEqual(readDracoRoles({ members }), { server: 'b', workers: ['a', 'c'] })
  for (const role of ['server', 'worker'])
    assert.throws(
      () => readDracoRoles({ members: members.map(({ peer }) => ({ peer, role })) }),
      (error) => isCodedError(error, 'AGREEMENT_ROLES'),
    )
})
