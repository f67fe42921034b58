import assert from 'node:assert/strict'
import { test } from 'node:test'
import { judgeClaim } from '../../../src/lab/report/judge-claim.ts'
import type { RunResult } from '../../../src/lab/results.ts'
import type { ScenarioClaim } from '../../../src/lab/scenarios/claim.ts'
import { checkScenario, defineScenario } from '../../../src/lab/scenarios/scenario.ts'

const claim: ScenarioClaim = {
  text: 'the median wins',
  minRounds: 10,
  criteria: [
    { figure: 'its lead', measure: ({ accuracy }) => accuracy('median') - accuracy('krum'), atLeast: 0.25 },
    { figure: 'its spread', measure: ({ spread }) => spread('median'), atMost: 1 },
  ],
}

function scenarioOf(steps = 10, rule = ['median', 'krum']) {
  return defineScenario({
    defaults: 'plain',
    name: 'test',
    claim,
    n: 7,
    f: 1,
    agreement: { rule },
    training: { steps },
  })
}

/** Has only the fields that a verdict reads. */
function resultOf(arm: number, accuracy: number | null, change: object = {}): RunResult {
  return { arm, seed: 1, outcome: 'done', final: { accuracy, spread: 0 }, ...change } as RunResult
}

const median = resultOf(1, 0.75)
const sentenceOf = (results: readonly RunResult[], scenario = scenarioOf()) =>
  judgeClaim(scenario, results).at(-1)

test('results that meet every criterion support the claim, and the criteria are listed', () => {
  assert.deepEqual(judgeClaim(scenarioOf(), [median, resultOf(2, 0.5)]), [
    '',
    'criterion   measured  needed         met',
    'its lead    0.25      at least 0.25  yes',
    'its spread  0         at most 1      yes',
    '',
    'This run supports the claim that the median wins: it meets every criterion above.',
  ])
})

test('with several seeds, the mean decides, and the table shows the worst seed of each criterion', () => {
  const scenario = defineScenario({
    defaults: 'plain',
    name: 'test',
    claim,
    seed: [1, 2],
    agreement: { rule: ['median', 'krum'] },
  })
  const second = [
    resultOf(1, null, { seed: 2, final: { accuracy: 1, spread: 0.5 } }),
    resultOf(2, 0.5, { seed: 2 }),
  ]

  assert.deepEqual(judgeClaim(scenario, [median, resultOf(2, 0.75), ...second]).slice(1, 4), [
    'criterion   measured  needed         met  worst seed',
    'its lead    0.25      at least 0.25  yes  0',
    'its spread  0.25      at most 1      yes  0.5',
  ])
})

test('one missed criterion is a no, and rounding does not hide the miss', () => {
  assert.equal(
    sentenceOf([median, resultOf(2, 0.7)]),
    'This run does not support the claim that the median wins: its lead is 0.05 (needed: at least 0.25).',
  )
  assert.match(`${sentenceOf([median, resultOf(2, 0.5001)])}`, /does not support.* is 0\.2499/)
})

test('a run that diverged has no accuracy, and an infinite spread', () => {
  const diverged = { outcome: 'diverged', final: null }
  assert.match(`${sentenceOf([median, resultOf(2, null, diverged)])}`, /^This run supports/)
  assert.match(`${sentenceOf([resultOf(1, null, diverged), resultOf(2, 0.5)])}`, /is -0\.5 .* is Infinity/)
})

test('results that say nothing about the claim get no verdict', () => {
  const idle = { attackers: [{ warnings: ['ATTACK_DID_NOTHING: It forged nothing.'] }] }
  const cases = [
    ['it is partial, with results for 1 of 2 runs', [median]],
    ['it is partial, with results for 1 of 2 runs', [median, resultOf(2, 0.1, { seed: 2 })]],
    ['it is too short, with 9 of the 10 rounds needed', [median, resultOf(2, 0.1)], scenarioOf(9)],
    ['arm 2 was refused', [median, resultOf(2, null, { outcome: 'refused' })]],
    ['arm 2 stalled', [median, resultOf(2, null, { outcome: 'stalled' })]],
    ['the attack of arm 1 did nothing', [resultOf(1, 0.75, idle), resultOf(2, 0.1)]],
    ['arm 2 has no accuracy', [median, resultOf(2, null)]],
    ['no arm has the label "krum"', [median, resultOf(2, 0.1)], scenarioOf(10, ['median', 'trmean'])],
  ] as const
  for (const [reason, results, scenario] of cases)
    assert.equal(
      sentenceOf(results, scenario),
      `This run cannot test the claim that the median wins: ${reason}.`,
    )
})

test('a scenario without a claim gets no sentence, and a claim that cannot fail is refused', () => {
  assert.deepEqual(judgeClaim(defineScenario({ defaults: 'plain', name: 'test', n: 4, f: 1 }), [median]), [])
  for (const criteria of [[], [{ figure: 'one', measure: () => 1 }], [{ figure: 'one', atLeast: 1 }]])
    assert.throws(
      () => checkScenario({ defaults: 'plain', name: 'test', n: 4, f: 1, claim: { ...claim, criteria } }),
      {
        code: 'SCENARIO_BAD_VALUE',
      },
    )
})
