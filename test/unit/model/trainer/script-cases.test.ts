/** The field `cases` of a script's answer, and the figures that medoid computes from it. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { CaseRecorder } from '../../../../src/data/case-recorder.ts'
import type { Cases } from '../../../../src/data/cases.ts'
import { figuresOfCases } from '../../../../src/data/class-figures.ts'
import { type Figures, metricsFor } from '../../../../src/data/metrics.ts'
import { maxCaseNumbers } from '../../../../src/model/trainer/case-limits.ts'
import { ScaleMemory } from '../../../../src/model/trainer/decode-scores.ts'
import { maxMessageLength, parseScriptMessage, splitLines } from '../../../../src/model/trainer/messages.ts'

interface Known {
  readonly name: string
  readonly labels: number[]
  readonly scores: number[]
  readonly expected: Record<string, number | (number | null)[]>
}

/** scored_cases.py, beside the fixture, has computed the figures with scikit-learn. */
const fixture = new URL('../../../fixtures/data/scored-cases.json', import.meta.url)
const known: Known[] = JSON.parse(readFileSync(fixture, 'utf8')).cases

const lineOf = (cases: unknown) => JSON.stringify({ kind: 'evaluated', cases })

function decode(line: string): Cases | undefined {
  const message = parseScriptMessage(line)
  assert.ok(typeof message !== 'string' && message.kind === 'evaluated', `${message}`)
  return message.cases
}

function assertFigures({ byClass = [], ...overall }: Figures, expected: Known['expected']): void {
  const found: Record<string, unknown> = {
    ...overall,
    aucs: byClass.map(({ auc }) => auc),
    recalls: byClass.map(({ recall }) => recall),
    precisions: byClass.map(({ precision }) => precision),
  }
  for (const [name, value] of Object.entries(expected)) {
    const [actual, wanted] = [[found[name]].flat(), [value].flat()]
    const isEqual = wanted.every((one, i) =>
      one === null ? actual[i] === null : Math.abs(Number(actual[i]) - one) < 1e-12,
    )
    assert.ok(isEqual && actual.length === wanted.length, `${name} is ${actual}, and not ${wanted}`)
  }
}

for (const { name, labels, scores, expected } of known) {
  test(`a script gets scikit-learn's figures: ${name}`, () => {
    const scored = decode(lineOf({ labels, scores }))?.scored
    assert.ok(scored)
    assert.ok(scored.logOdds.every(Number.isFinite))
    assertFigures(figuresOfCases(scored), expected)
  })

  if (!name.includes('logit')) continue
  test(`so does a built-in model, and its cases give them again: ${name}`, () => {
    const classes = Array.from({ length: Math.max(2, scores.length / labels.length) }, (_, i) => `${i}`)
    const metrics = metricsFor({ name: 'y', type: 'int32', shape: [], classes })
    const recorder = new CaseRecorder(labels.length)
    const targets = {
      name: 'y',
      type: 'int32',
      shape: [labels.length],
      data: Int32Array.from(labels),
    } as const
    recorder.beginBatch(targets)
    metrics.add(Float32Array.from(scores), targets, recorder)

    assertFigures(metrics.figures, expected)
    assert.ok(recorder.cases?.scored)
    assertFigures(figuresOfCases(recorder.cases.scored), expected)
  })
}

test('the cases keep their order, their names and their losses', () => {
  const cases = { classes: ['well', 'ill'], labels: [1, 0, 0], scores: [2, -3, 0.5], losses: [0.1, 0.2, 0.3] }
  assert.deepEqual(decode(lineOf(cases)), {
    scored: {
      classes: ['well', 'ill'],
      labels: Int32Array.of(1, 0, 0),
      predicted: Int32Array.of(1, 0, 1),
      logOdds: Float64Array.of(-2, 2, 3, -3, -0.5, 0.5),
      guessedScale: 'logits',
    },
    losses: Float64Array.of(0.1, 0.2, 0.3),
  })
  assert.deepEqual(decode(lineOf({ losses: [4, 1] })), { losses: Float64Array.of(4, 1) })
})

const scoredOf = (scores: number[], scale?: string) =>
  decode(lineOf({ labels: [0, 1], scores, scale }))?.scored ?? assert.fail()

test('a probability that rounding has taken above 1 does not turn the others into logits', () => {
  const { predicted, logOdds, guessedScale } = scoredOf([0.2, 1.0000001])
  assert.deepEqual([[...predicted], guessedScale], [[0, 1], 'probabilities'])
  assert.ok(Math.abs(Number(logOdds[1]) - Math.log(0.25)) < 1e-12)
})

test('scores of 0 are logits, and neither they nor rows that add up to 1 count as a guess', () => {
  assert.equal(figuresOfCases(scoredOf([0, 0])).loss, Math.LN2)
  for (const scores of [
    [0, 0],
    [0.2, 0.8, 0.6, 0.4],
  ])
    assert.equal(scoredOf(scores).guessedScale, undefined)
})

test('scores that have been logits stay logits when they come to lie between 0 and 1', () => {
  for (const scores of [
    [0.2, 0.7],
    [0.2, 0.7, 0.9, 0.4],
  ]) {
    const memory = new ScaleMemory()
    assert.equal(memory.settle(scoredOf(scores)).guessedScale, 'probabilities')
    memory.settle(scoredOf(scores.map((score) => 5 * score)))
    const [settled, stated] = [memory.settle(scoredOf(scores)), scoredOf(scores, 'logits')]
    assert.deepEqual(settled.predicted, stated.predicted)
    assert.ok(settled.logOdds.every((value, i) => Math.abs(value - Number(stated.logOdds[i])) < 1e-12))
  }
})

test('logits far apart keep finite log-odds and their order', () => {
  const scores = [900, 0, 0, 800, 0, 0, 1e308, -1e308, -1e308]
  const logOdds = decode(lineOf({ labels: [0, 1, 0], scores }))?.scored?.logOdds ?? []
  assert.deepEqual([logOdds[0], logOdds[3], logOdds[4]], [900 - Math.LN2, 800 - Math.LN2, -800])
  assert.deepEqual([logOdds[6], logOdds[7]], [Number.MAX_VALUE, -Number.MAX_VALUE])
})

test('lists that do not fit are refused, and no value is quoted', () => {
  const refusals: [unknown, RegExp][] = [
    [{}, /needs labels and scores, or losses/],
    [{ labels: [0, 1] }, /equally many scores/],
    [{ scores: [0.777] }, /equally many scores/],
    [{ labels: [0, 1], scores: [0.777, 1, 2] }, /equally many scores/],
    [{ labels: [777], scores: [0.777, 1] }, /a label without a score/],
    [{ labels: [-777], scores: [1] }, /class numbers from 0/],
    [{ labels: [0], scores: ['777'] }, /finite numbers/],
    [{ labels: [0], scores: [0.777], classes: ['777'] }, /one name for each class/],
    [{ labels: [0], scores: [0.777], losses: [1, 2] }, /one loss for each label/],
    [{ labels: [0], scores: Array(10_001).fill(0.777) }, /more than 10000 classes/],
    [{ labels: [0], scores: [777], scale: 'probabilities' }, /no probabilities/],
    [{ losses: [0.777, null] }, /finite numbers/],
    [{ labels: [0], scores: [1], losses: Array(maxCaseNumbers).fill(1) }, /more than 1048576 numbers/],
  ]
  for (const [cases, reason] of refusals) {
    const refusal = `${parseScriptMessage(lineOf(cases))}`
    assert.match(refusal, reason)
    assert.doesNotMatch(refusal, /777/)
  }
})

test('a line that is no JSON is quoted only up to its cases', () => {
  for (const line of ['{"cases": {"losses": [0.777, NaN]}}', "{'cases': {'losses': [0.777]}}"])
    assert.equal(parseScriptMessage(line), 'not a line of JSON: {')
})

test("an older script's own count named cases is still ignored", () => {
  assert.equal(decode(lineOf(120)), undefined)
})

test('the most numbers fit into a message, however many digits they have', () => {
  const line = lineOf({ losses: Array(maxCaseNumbers).fill(-1.2345678901234567e-6) }).replaceAll(',', ', ')
  const lines: string[] = []
  const receive = splitLines(maxMessageLength, (one) => lines.push(one))
  for (let start = 0; start < line.length; start += 65_536) receive(line.slice(start, start + 65_536))
  receive('\n')

  assert.equal(lines.length, 1)
  assert.equal(decode(lines.join(''))?.losses?.length, maxCaseNumbers)
})
