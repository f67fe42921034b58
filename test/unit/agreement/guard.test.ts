import assert from 'node:assert/strict'
import { test } from 'node:test'
import { provenContraction } from '../../../src/agreement/contraction.ts'
import { type AgreementPlan, assessLearn, minVectors } from '../../../src/agreement/guard.ts'
import { type AgreementRule, parseAgreementRule } from '../../../src/agreement/rule.ts'
import { ownRule } from '../../../src/gar/own-rule.ts'
import { ruleTable } from '../../../src/gar/rule-table.ts'
import { seededRandom } from '../../../src/util/prng.ts'

type Case = Omit<AgreementPlan, 'rule' | 'modelRule'> & { readonly rule: string; readonly modelRule: string }

const base: Case = {
  n: 7,
  f: 2,
  late: 0,
  policy: 'synchronous',
  rule: 'nnm>trmean',
  modelRule: 'trmean',
  profile: 'practical',
}

function standing(changes: Partial<Case>): string {
  return answer(changes).standing
}

function answer(changes: Partial<Case>) {
  const { rule, modelRule, ...setting } = { ...base, ...changes }
  return assessLearn({ ...setting, rule: parseAgreementRule(rule), modelRule: parseAgreementRule(modelRule) })
}

const cases: readonly [Partial<Case>, string][] = [
  [{}, 'proven'],
  [{ n: 6 }, 'outside-proof'],
  [{ n: 4 }, 'impossible'],
  [{ n: 4, f: 1 }, 'proven'],
  [{ n: 4, f: 1, late: 1 }, 'outside-proof'],
  [{ n: 6, f: 1, late: 1 }, 'proven'],
  [{ policy: 'quorum', late: 2 }, 'outside-proof'],
  [{ policy: 'quorum', n: 11, late: 2 }, 'proven'],
  [{ policy: 'quorum', n: 10, late: 2 }, 'outside-proof'],
  [{ modelRule: 'median' }, 'outside-proof'],
  [{ modelRule: 'nnm>trmean' }, 'outside-proof'],
  [{ modelRule: 'mda' }, 'outside-proof'],
  [{ modelRule: 'mda', n: 9 }, 'proven'],
  [{ rule: 'krum' }, 'proven'],
  [{ rule: 'krum', n: 6 }, 'impossible'],
  [{ rule: 'krum', policy: 'quorum', n: 8, late: 2 }, 'impossible'],
  [{ rule: 'average', modelRule: 'average', f: 0 }, 'proven'],
  // Each member draws its own random numbers.
  [{ rule: 'average', modelRule: 'bucketing>median', f: 0 }, 'outside-proof'],
  [{ rule: 'average', f: 2 }, 'impossible'],
  [{ profile: 'proven' }, 'outside-proof'],
  [{ profile: 'proven', rule: 'trmean' }, 'proven'],
  [{ profile: 'proven', rule: 'midpoint', modelRule: 'midpoint' }, 'proven'],
  // If members do not agree on gradients, they may use any rule for them.
  [{ profile: 'proven', halvings: 0 }, 'proven'],
  [{ profile: 'proven', halvings: 3 }, 'outside-proof'],
  [{ profile: 'proven', halvings: 3, rule: 'trmean' }, 'proven'],
  [{ profile: 'garfield' }, 'proven'],
  [{ profile: 'single' }, 'outside-proof'],
  [{ rounds: 4 }, 'outside-proof'],
  [{ modelRounds: 4 }, 'outside-proof'],
  [{ policy: 'reliable', late: 2 }, 'proven'],
  [{ policy: 'reliable', n: 6 }, 'impossible'],
  [{ policy: 'reliable', modelRule: 'midpoint' }, 'proven'],
  [{ policy: 'reliable', modelRule: 'mda', n: 12 }, 'outside-proof'],
  [{ policy: 'reliable', modelRule: 'mda', n: 13 }, 'proven'],
  // Reliable broadcast may deliver only n - f vectors, and Krum needs 2f + 3.
  [{ policy: 'reliable', rule: 'krum', n: 8 }, 'impossible'],
  [{ policy: 'reliable', rule: 'krum', n: 9 }, 'proven'],
]

for (const [changes, expected] of cases)
  test(`${JSON.stringify(changes)} is ${expected}`, () => assert.equal(standing(changes), expected))

/** The guard's result for a swarm without attackers that combines models by `modelRule`. */
function standingWithoutAttackers(modelRule: AgreementRule): string {
  const rule = parseAgreementRule('average')
  return assessLearn({ ...base, f: 0, rule, modelRule }).standing
}

test('an own rule that draws random numbers is not proven, even with f = 0', () => {
  const lottery = ownRule({
    name: 'lottery',
    // biome-ignore lint/correctness/useYield: it asks for no sums
    *run({ n, random }) {
      return { kind: 'copy', position: random?.below(n) ?? 0 }
    },
  })
  assert.equal(standingWithoutAttackers(lottery), 'outside-proof')
})

test('an own rule is not proven just because it has the name of a proven rule', () => {
  const impostor = ownRule({
    name: 'trmean',
    // biome-ignore lint/correctness/useYield: it asks for no sums
    *run() {
      return { kind: 'copy', position: 0 }
    },
  })
  assert.equal(assessLearn({ ...base, rule: impostor, modelRule: impostor }).standing, 'outside-proof')
})

/** Every rule, every pre-aggregator before a median, and the parameters that give a rule more input than vectors. */
const tableRules = [
  ...[...ruleTable].flatMap(([name, { kind }]) => (kind === 'rule' ? [name] : [`${name}>median`])),
  'midpoint',
  'caf:powerIters=1',
  'centeredclipping:m0=start,tau=0.1',
  'centeredclipping:m0=own,tau=0.1',
].filter((text) => !text.endsWith('-nan'))

test('with f = 0 a rule is proven exactly if members with the same vectors compute the same result', () => {
  const random = seededRandom(1, 'guard')
  const vectors = Array.from({ length: 7 }, () => Float32Array.from({ length: 3 }, () => random.normal()))
  const resultAt = (rule: AgreementRule, own: number) =>
    rule.aggregate(vectors, 0, { own, start: vectors[own], random: seededRandom(own, 'member') })
  const differing = tableRules.filter((text) => {
    const rule = parseAgreementRule(text)
    const results = vectors.map((_, own) => `${resultAt(rule, own)}`)
    return new Set(results).size > 1 && standingWithoutAttackers(rule) === 'proven'
  })
  assert.deepEqual(
    differing,
    [],
    'members differ: correct `sameForAll` of these rules in src/gar/rule-table.ts',
  )
})

test('a refusal names n, f, u, the rule and the bound', () => {
  for (const changes of [{ n: 6 }, { n: 4 }]) {
    const { sentence } = answer(changes)
    for (const part of [`n = ${changes.n}`, 'f = 2', 'u = 0', 'trmean', 'n >= 3f+2u+1 = 7'])
      assert.ok(sentence.includes(part), `"${part}" is not in "${sentence}"`)
  }
})

test('the guarantee names the profile', () => {
  assert.match(answer({}).sentence, /practical/)
  assert.match(answer({ profile: 'proven', rule: 'trmean' }).sentence, /theorem/)
})

test('an exchange waits for n - f vectors, or more if trimmed mean needs more', () => {
  assert.equal(minVectors({ n: 7, f: 2 }), 5)
  assert.equal(minVectors({ n: 6, f: 2 }), 5)
  assert.equal(minVectors({ n: 5, f: 0 }), 5)
})

test('each phase reports bound, factor, rounds, standing and proof', () => {
  const { phases } = answer({ profile: 'proven', rule: 'trmean' })
  assert.deepEqual(
    phases.map(({ phase, bound, needed, standing }) => [phase, bound, needed, standing]),
    [
      ['gradient', 'n >= 3f+2u+1', 7, 'proven'],
      ['model', 'n >= 3f+2u+1', 7, 'proven'],
    ],
  )
  // k(0) = 2/3; one halving of the diameter at h = 5: ceil((ln 2 + 0.5 ln 4) / ln 1.5) = 4.
  for (const { contraction } of phases) assert.equal(contraction?.factor, 2 / 3)
  for (const { contraction } of phases)
    assert.match(contraction?.source ?? '', /^src\/agreement\/PROOFS\.md \d+$/)
  assert.deepEqual(
    phases.map(({ rounds }) => rounds(2)),
    [4, 4],
  )
})

test('the guard names the setting synchrony.late only if a smaller value would help', () => {
  assert.match(answer({ late: 2 }).sentence, /lower f or synchrony\.late/)
  for (const changes of [{ n: 6 }, { policy: 'quorum', late: 2 }] as const)
    assert.match(answer(changes).sentence, /Add members, declare a smaller f, or pass --outside-proof/)
})

test('a phase is runnable without a claim, explains a missing proof, and is refused if it cannot run', () => {
  const [gradient] = answer({}).phases
  assert.equal(gradient?.standing, 'runnable')
  assert.match(gradient?.sentence ?? '', /requires no contraction of gradients/)
  const [, model] = answer({ n: 6 }).phases
  assert.equal(model?.standing, 'runnable')
  assert.match(model?.sentence ?? '', /^AGREEMENT_OUTSIDE_PROOF/)
  assert.equal(answer({ rule: 'krum', n: 6 }).phases[0]?.standing, 'refused')
})

test('reliable broadcast is refused below n = 3f+1, whatever the rule', () => {
  for (const modelRule of ['trmean', 'mda', 'midpoint', 'median'])
    assert.match(
      answer({ policy: 'reliable', n: 6, modelRule }).sentence,
      /AGREEMENT_IMPOSSIBLE.*n >= 3f\+1 = 7/,
    )
})

test('the refusal of a rule for models names every rule that has a proven contraction', () => {
  const { sentence } = answer({ modelRule: 'median' })
  const contracting = tableRules.filter((text) => provenContraction(parseAgreementRule(text), base))
  assert.ok(contracting.includes('trmean'))
  assert.deepEqual(
    contracting.filter((text) => !sentence.includes(text)),
    [],
    'add these rules to AGREEMENT_UNPROVEN_RULE in src/agreement/errors.ts',
  )
})
