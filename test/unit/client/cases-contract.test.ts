/** Each case's labels, scores and losses, from either client to the daemon's real side of the protocol. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, type TestContext, test } from 'node:test'
import { startTrainer } from '../../../src/model/trainer/trainer.ts'
import { silentLog } from '../../../src/util/log.ts'
import { withPython } from '../model/trainer/line-trainer.ts'
import { quoted, startScript } from './scripts.ts'

const model = Float32Array.of(10, 20, 30, 40)

function contract(program: string, extension: string): void {
  const commandOf = (wishes: object) =>
    [program, join(import.meta.dirname, `cases.${extension}`), JSON.stringify(wishes)].map(quoted).join(' ')

  /** Returns the reports for these results of `evaluate`, and all that the script has warned of. */
  async function reportsOf(t: TestContext, ...results: object[]) {
    const { script, end, warnings } = await startScript(t, commandOf(results))
    const reports = []
    for (const _ of results) reports.push(await script.evaluate(model))
    assert.equal(await end(model), undefined)
    return { reports, warnings: warnings() }
  }

  test('all cases arrive in their order, from evaluate and validate, without those of unknown labels', async (t) => {
    const result = {
      labels: [1, -1, 0, 0],
      scores: [2, 'NaN', -3, 0.1 + 0.2],
      losses: [1, 'NaN', 2, 6],
      classes: ['well', 'ill'],
    }
    const { script, end, warnings } = await startScript(t, commandOf([result, result]))
    for (const kind of ['evaluate', 'validate'] as const) {
      const { cases, samples, metrics, labelled } = await script.evaluate(model, kind)
      assert.deepEqual(cases, {
        scored: {
          classes: ['well', 'ill'],
          labels: Int32Array.of(1, 0, 0),
          predicted: Int32Array.of(1, 0, 1),
          logOdds: Float64Array.of(-2, 2, 3, -3, -(0.1 + 0.2), 0.1 + 0.2),
          guessedScale: 'logits',
        },
        losses: Float64Array.of(1, 2, 6),
      })
      assert.deepEqual([samples, metrics, labelled?.classSizes], [3, { loss: 3 }, [2, 1]])
    }
    await end(model)
    assert.equal(warnings(), '')
  })

  test('the label check gets a sample that keeps a rare class, and the cases are complete', async (t) => {
    const labels = Array.from({ length: 900 }, (_, i) => Number(i >= 890))
    const { reports } = await reportsOf(t, { samples: 900, labels, scores: labels.map((label) => 1 - label) })
    const [{ labelled, cases } = assert.fail()] = reports
    assert.deepEqual([labelled?.records, labelled?.smallestClass, labelled?.pairs?.auc], [210, 10, 0])
    assert.deepEqual(cases?.scored?.labels, Int32Array.from(labels))
  })

  test("losses need no classes, and the script's own loss wins", async (t) => {
    const { reports } = await reportsOf(
      t,
      { samples: 2, losses: [1, 3], loss: 9 },
      { losses: Array(33).fill(2) },
    )
    assert.deepEqual(
      reports.map(({ samples, metrics, cases }) => [samples, metrics, cases]),
      [
        [2, { loss: 9 }, { losses: Float64Array.of(1, 3) }],
        [33, { loss: 2 }, { losses: new Float64Array(33).fill(2) }],
      ],
    )
  })

  test('a short list named losses is still a metric, unless it has an entry for each sample', async (t) => {
    const results = [
      { samples: 5, losses: [1, 3] },
      { losses: [1, 3] },
      { samples: 2, losses: { 0: 1, 1: 3 } },
    ]
    const { reports, warnings } = await reportsOf(t, ...results)
    for (const { metrics, cases } of reports)
      assert.deepEqual([metrics, cases], [{ losses_0: 1, losses_1: 3 }, undefined])
    assert.match(warnings, /^[^\n]*2 losses, which become metrics[^\n]*$/)
    const parts = await reportsOf(t, { loss: 4, losses: [1, 3] })
    assert.equal(parts.warnings, '', 'beside a loss, they are its parts')
  })

  test('a part of the cases never stands for all, and each reason is said once', async (t) => {
    const problems: [object, RegExp][] = [
      [{ samples: 2, labels: [0, 1], scores: [0.777, 'NaN'], losses: [1, 2] }, /not finite/],
      [{ samples: 2, labels: [0, 1], scores: [0.777, 1], losses: [1, 'Infinity'] }, /not finite/],
      [{ samples: 3, labels: [0, 1], scores: [0.777, 1] }, /2 labels for 3 samples/],
      [{ samples: 500, losses: Array(40).fill(0.777) }, /40 losses, which are ignored/],
      [{ samples: 2, labels: [0, 1], scores: [0.777, 3], scale: 'probabilities' }, /no probabilities/],
      [{ samples: 2, labels: [1, 1, 0, 1], scores: [0.777, 1, 0, 1] }, /multi-label/],
      [{ losses: 'too many' }, /more than 1048576/],
    ]
    for (const [result, reason] of problems) {
      const { reports, warnings } = await reportsOf(t, result, result)
      assert.ok(reports.every(({ cases, perClass }) => cases === undefined && perClass === undefined))
      assert.match(warnings, reason)
      assert.doesNotMatch(warnings, /777|\n/)
    }
  })

  test('a stated scale decides, and is no metric', async (t) => {
    const results = [
      { labels: [0, 1], scores: [0.2, 0.7], scale: 'logits' },
      { labels: [0, 1], scores: [0.2, 0.7].map(Math.log), scale: 'log-probabilities' },
      { labels: [0, 1], scores: [0.2, 0.7], scale: 2 },
    ]
    const { reports, warnings } = await reportsOf(t, ...results)
    assert.deepEqual(
      reports.map(({ cases, metrics }) => [
        cases?.scored?.predicted.join(),
        cases?.scored?.guessedScale,
        metrics,
      ]),
      [
        ['1,1', undefined, {}],
        ['0,1', undefined, {}],
        ['0,1', 'probabilities', { scale: 2 }],
      ],
    )
    assert.equal(warnings, '')
  })

  test('a run keeps the scale that its scores have shown', async (t) => {
    const { reports } = await reportsOf(
      t,
      ...[1.3, 0.7].map((top) => ({ labels: [0, 1], scores: [0.2, top] })),
    )
    assert.equal(reports[1]?.cases?.scored?.guessedScale, 'logits')
  })

  test('labels that contradict the columns give neither figures nor a label check', async (t) => {
    const scores = [
      [3, 0, 0],
      [0, 3, 0],
      [0, 0, 3],
    ]
    const { reports, warnings } = await reportsOf(
      t,
      { samples: 3, labels: [-1, 0, 1], scores },
      { samples: 3, labels: [-1, 0, 2], scores, classes: [-1, 0, 2] },
      { samples: 3, labels: [-1, 1, 1], scores: [0.1, 0.8, 0.9] },
      { samples: 3, labels: [-100, 0, 1], scores },
      { samples: 3, labels: [0, 1, 2], scores, classes: [-1, 0, 1] },
    )
    assert.deepEqual(
      reports.map(({ cases, labelled }) => [cases?.scored?.labels.length, labelled?.records]),
      [...Array(3).fill([undefined, undefined]), [2, 2], [3, 3]],
    )
    assert.match(warnings, /^[^\n]*number the classes from 0\. To skip a sample, label it -100[^\n]*$/)
  })

  test('tokens get the label check and their losses, but no scores', async (t) => {
    const labels = Array.from({ length: 200 }, (_, i) => i % 2)
    const { reports, warnings } = await reportsOf(t, { samples: 2, labels, scores: labels, losses: [1, 3] })
    const [{ labelled, cases } = assert.fail()] = reports
    assert.deepEqual([labelled?.pairs?.auc, cases, warnings], [1, { losses: Float64Array.of(1, 3) }, ''])
  })

  test('an evaluation has the cases only if its caller keeps them', async (t) => {
    const result = { samples: 2, losses: [1, 3] }
    const trainer = await startTrainer({ command: commandOf([result, result]), log: silentLog })
    t.after(() => trainer.close())
    assert.equal('cases' in (await trainer.evaluate()), false)
    assert.deepEqual((await trainer.evaluate({ keepsCases: true })).cases, { losses: Float64Array.of(1, 3) })
  })
}

describe('the TypeScript client', () => contract(process.execPath, 'mjs'))
describe('the Python client', withPython, () => contract('python3', 'py'))
