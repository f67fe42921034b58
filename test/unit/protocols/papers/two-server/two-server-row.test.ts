/** The row of two-server aggregation: which sizes and rules it allows, its roles and its tags. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import { describeTwoServer } from '../../../../../src/protocols/papers/two-server/messages.ts'
import { defaultFixedPoint } from '../../../../../src/protocols/papers/two-server/range-check.ts'
import { readTwoServerRoles, roleNames } from '../../../../../src/protocols/papers/two-server/step-channel.ts'
import {
  assessTwoServer,
  type TwoServerPlan,
} from '../../../../../src/protocols/papers/two-server/two-server-row.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'

interface Case extends Partial<Omit<TwoServerPlan, 'rule'>> {
  readonly rule?: string
}

function assess({ n = 7, rule = 'multikrum', ...rest }: Case) {
  return assessTwoServer({ n, f: 2, dimension: 1000, ...rest, rule: parseAgreementRule(rule) })
}

const cases: readonly [Case, standing: string, words: readonly string[]][] = [
  [{}, 'proven', ['n = 7 workers', 'f = 2', 'multikrum']],
  [{ rule: 'mda', n: 5 }, 'proven', []],
  [{ rule: 'nnm>krum' }, 'proven', []],
  [{ rule: 'average', f: 0, n: 1 }, 'proven', []],
  [{ n: 6 }, 'impossible', ['AGREEMENT_IMPOSSIBLE', 'n = 6', 'f = 2', 'n >= 2f+3', '= 7 members']],
  [{ rule: 'mda', n: 4 }, 'impossible', ['AGREEMENT_IMPOSSIBLE', 'n >= 2f+1']],
  [{ rule: 'average' }, 'impossible', ['AGREEMENT_IMPOSSIBLE', 'f = 0']],
  [{ rule: 'trmean' }, 'impossible', ['AGREEMENT_TWO_SERVER_COORDINATES', 'trmean', 'ranks']],
  [
    { rule: 'midpoint' },
    'impossible',
    ['AGREEMENT_TWO_SERVER_COORDINATES', 'midpoint', 'vectors themselves'],
  ],
  [{ rule: 'arc>krum' }, 'impossible', ['AGREEMENT_TWO_SERVER_COORDINATES', 'norms']],
  [
    { fixedPoint: { clipNorm: 1e6, fractionBits: 18 } },
    'impossible',
    ['AGREEMENT_TWO_SERVER_OVERFLOW', '1000 coordinates', 'Clip to at most 85.3'],
  ],
  [
    { fixedPoint: { clipNorm: 1, fractionBits: 40 } },
    'impossible',
    ['AGREEMENT_TWO_SERVER_OVERFLOW', 'fewer fraction bits'],
  ],
  [{ checksRange: false }, 'outside-proof', ['AGREEMENT_TWO_SERVER_UNCHECKED', '2^63', 'f = 2']],
  [{ checksRange: false, f: 0, rule: 'average' }, 'proven', []],
  [{ n: 0, f: 0, rule: 'average' }, 'impossible', ['AGREEMENT_IMPOSSIBLE', 'n = 0', '= 1 members']],
]
for (const [plan, standing, words] of cases)
  test(`${JSON.stringify(plan)} is ${standing}`, () => {
    const guarantee = assess(plan)
    assert.equal(guarantee.standing, standing)
    for (const part of words) assert.ok(guarantee.sentence.includes(part), guarantee.sentence)
    const [phase] = guarantee.phases
    const expected = { proven: 'proven', impossible: 'refused', 'outside-proof': 'runnable' }[standing]
    assert.deepEqual([phase?.phase, phase?.standing], ['gradient', expected])
    if (guarantee.standing !== 'proven') assert.equal(guarantee.error.message, guarantee.sentence)
  })

test('there must be one member for each server role, and workers keep the order of the members', () => {
  const servers = [roleNames.first, roleNames.second, roleNames.dealer]
  const members = ['worker', ...servers, 'worker'].map((role, i) => ({ peer: `p${i}`, role }))
  const [first, second, dealer] = ['p1', 'p2', 'p3']
  assert.deepEqual(readTwoServerRoles(members), { workers: ['p0', 'p4'], first, second, dealer })
  for (const wrong of [members.slice(0, 3), [...members, { peer: 'p5', role: roleNames.dealer }]])
    assert.throws(
      () => readTwoServerRoles(wrong),
      (error) => isCodedError(error, 'AGREEMENT_ROLES'),
    )
})

test('every tag has its exact size, and unknown tags have no description', () => {
  const describe = describeTwoServer(10, { workers: 3, fixedPoint: defaultFixedPoint })
  const tag = { step: 1, phase: 'share', kind: 'rest', round: 0 }
  assert.equal(describe(tag)?.maxBytes, 80)
  assert.equal(describe(tag)?.codec.byteLength, 80)
  assert.equal(describe(tag)?.audience, 'recipients')
  assert.equal(describe({ ...tag, round: 1 }), undefined)
  assert.equal(describe({ ...tag, origin: 'p000' }), undefined)
  assert.equal(describe({ ...tag, part: 0 }), undefined)
  assert.equal(describe({ ...tag, kind: 'have' }), undefined)
  assert.ok(describe({ ...tag, kind: 'have', part: 2 }))
  assert.equal(describe({ ...tag, kind: 'have', part: 3 }), undefined)
  assert.equal(describe({ ...tag, phase: 'gradient', kind: 'value' }), undefined)
  assert.equal(describe({ ...tag, phase: 'result', kind: 'value' })?.audience, 'all')
  const unchecked = describeTwoServer(10, {
    workers: 3,
    fixedPoint: defaultFixedPoint,
    checksRange: false,
  })
  assert.equal(unchecked({ ...tag, phase: 'check' }), undefined)
  assert.ok(unchecked({ ...tag, phase: 'ready', kind: 'word' }))
})
