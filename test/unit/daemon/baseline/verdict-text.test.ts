import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Baseline, compareWithBaseline } from '../../../../src/daemon/baseline/compare-with-swarm.ts'
import { idleOptions, type OutcomeFlags } from '../../../../src/daemon/baseline/idle-options.ts'
import { recommendModel } from '../../../../src/daemon/baseline/model-choice.ts'
import type { Tested } from '../../../../src/daemon/baseline/scores.ts'
import { showVerdict, verdictLines } from '../../../../src/daemon/baseline/verdict-text.ts'
import { parseBestMetric } from '../../../../src/daemon/state/best-round.ts'
import type { DaemonStatus } from '../../../../src/results/status/status.ts'
import { statusOf } from '../../results/dashboard/sample-swarm.ts'
import { lossResult, plainResult, scoredResult } from './sample-results.ts'

function verdictOf(together: Tested, alone: Tested | null, more: Partial<Baseline> = {}, metric?: string) {
  const baseline = { alone, mostFrequent: null, isScript: true, ...more }
  return compareWithBaseline(together, baseline, metric === undefined ? undefined : parseBestMetric(metric))
}

const textOf = (...args: Parameters<typeof verdictOf>) => verdictLines(new Map([['A', verdictOf(...args)]]))
const sentenceOf = (...args: Parameters<typeof verdictOf>) => textOf(...args).at(-1) ?? ''

/** Of `samples` cases, `ill` have class 1. The model answers wrongly for the first `wrong` of every hundred. */
function classifier(samples: number, ill: number, wrong: number): Tested {
  const labels = Array.from({ length: samples }, (_, i) => Number(i % (samples / ill) === 0))
  return scoredResult(
    labels,
    labels.map((label, i) => ((label === 1) === i % 100 >= wrong ? 0.8 : 0.2)),
  )
}

/** One case in 20 is ill. The model never says so, but ranks `found` of every 10 ill cases first. */
function ranker(found: number): Tested {
  const labels = Array.from({ length: 1000 }, (_, i) => Number(i % 20 === 0))
  return scoredResult(
    labels,
    labels.map((label, i) => (label === 1 && (i / 20) % 10 < found ? 0.3 : 0.04)),
  )
}

test('with a rare class the AUC decides', () => {
  const { judgement } = verdictOf(ranker(8), ranker(4))
  assert.deepEqual([judgement?.metric, judgement?.reason], ['auc', 'rare class'])
  // Half of the ties count: 0.8 + 0.2 / 2, and 0.4 + 0.6 / 2.
  assert.deepEqual(
    judgement?.together?.values.map((x) => x.toFixed(6)),
    ['0.900000', '0.700000'],
  )
  const text = textOf(ranker(8), ranker(4)).join('\n')
  assert.match(text, /^A +auc +0\.9000 +0\.7000 +\+0\.200 \(\+0\.130 to \+0\.270\)$/m)
  assert.match(text, /^The auc decides for A, because a class is rare.*\nThe swarm helped A\.$/m)
})

test('the metric suits the task', () => {
  const metricOf = (result: Tested) => verdictOf(result, result).judgement?.metric
  const both = { accuracy: 0.95, loss: 0.2 }
  assert.deepEqual(
    [
      classifier(100, 50, 10),
      classifier(100, 10, 10),
      scoredResult([1, 1, 1], [0.9, 0.8, 0.4]),
      plainResult(100, both),
      plainResult(100, { ...both, roc_auc: 0.7 }),
      plainResult(100, { ...both, dice: 0.7 }),
      { ...plainResult(100, both), classSizes: [45, 55] },
      { ...plainResult(100, both), classSizes: [95, 5] },
      { ...plainResult(100, { accuracy: 0.95 }), classSizes: [95, 5] },
      plainResult(100, { accuracy: 0.95 }),
    ].map(metricOf),
    ['accuracy', 'auc', 'loss', 'loss', 'roc_auc', 'dice', 'accuracy', 'loss', undefined, 'accuracy'],
  )
})

test('a named metric decides, and one that is absent is reported', () => {
  const [together, alone] = [plainResult(50, { reward: 9 }), plainResult(50, { reward: 7 })]
  assert.match(sentenceOf(together, alone), /cannot tell whether the swarm helped A.*--metric/)
  assert.match(
    sentenceOf(together, alone, {}, 'max:reward'),
    /^The swarm raised the reward of A\. The uncertainty is unknown/,
  )
  assert.match(
    sentenceOf(together, alone, {}, 'min:reward'),
    /^The swarm may not have helped A: training alone has the better reward\./,
  )
  assert.match(
    textOf(ranker(8), ranker(4), {}, 'dice').join('\n'),
    /The auc decides.*--metric has no effect there.*no dice/,
  )
})

test('the same gain is clear among many cases, and may be chance among few', () => {
  assert.equal(sentenceOf(classifier(1000, 500, 10), classifier(1000, 500, 12)), 'The swarm helped A.')
  assert.equal(
    sentenceOf(classifier(100, 50, 10), classifier(100, 50, 12)),
    'The swarm may have helped A, but 100 test samples are too few to rule out chance.',
  )
  assert.equal(
    sentenceOf(classifier(1000, 500, 12), classifier(1000, 500, 10)),
    'The swarm did not help A: training alone has the better accuracy.',
  )
})

test('without the cases no variance is assumed, and only a share can differ clearly', () => {
  const lossOf = (loss: number) => plainResult(20, { loss })
  assert.match(
    textOf(lossOf(0.222), lossOf(0.337)).join('\n'),
    /return labels and scores.*\nThe swarm lowered the loss of A\. The uncertainty is unknown/,
  )
  const dices = Array.from({ length: 20 }, (_, i) => 0.1 + i / 50)
  assert.equal(
    sentenceOf(lossResult(dices), lossResult(dices.map((x, i) => x + 0.1 + i / 1000))),
    'The swarm helped A.',
  )
  const shareOf = (accuracy: number) => plainResult(1000, { accuracy })
  assert.equal(sentenceOf(shareOf(0.8), shareOf(0.7)), 'The swarm helped A.')
  assert.match(sentenceOf(shareOf(0.8), shareOf(0.79)), /The uncertainty is unknown/)
})

test('a swarm has not helped if a constant answer is better, or if its model is not finite', () => {
  assert.match(
    sentenceOf(classifier(1000, 500, 60), classifier(1000, 500, 90), {
      mostFrequent: { name: '1', samples: 500 },
    }),
    /^The swarm did not help A: always answering "1" has the better accuracy\./,
  )
  assert.match(
    sentenceOf(plainResult(9, {}), plainResult(9, { loss: 1 })),
    /did not help A: the global model has no finite loss/,
  )
  assert.match(
    sentenceOf(plainResult(9, { loss: 1 }), null),
    /helped A, because training alone gave no finite loss/,
  )
})

test('test samples of one class give no verdict, and a computed loss never replaces one that was not finite', () => {
  const healthy = (risk: number) =>
    scoredResult(
      new Array(200).fill(0),
      Array.from({ length: 200 }, (_, i) => risk + i / 1e4),
    )
  assert.match(
    sentenceOf(healthy(0.1), healthy(0.01)),
    /cannot tell.*all its test samples have the same class/,
  )
  const diverged = { ...ranker(9), loss: null, reported: ['loss'] }
  assert.match(sentenceOf(ranker(4), diverged, {}, 'loss'), /training alone gave no finite loss/)
})

test('a metric that contradicts the verdict is named', () => {
  assert.equal(
    sentenceOf(ranker(8), ranker(4), {}, 'accuracy').replace(/ \(.*?\)/g, ''),
    'The swarm may not have helped A: training alone has the same accuracy, but 1000 test samples are too few to rule out chance. But the global model is clearly better by the loss and the auc.',
  )
  assert.match(
    sentenceOf(
      plainResult(2000, { loss: 0.35, accuracy: 0.8 }),
      plainResult(2000, { loss: 1.78, accuracy: 0.953 }),
    ),
    /But the global model is clearly worse by the accuracy \(0\.8000 against 0\.9530 alone\)\.$/,
  )
})

test('the verdict counts a fine-tuned model, but none that was trained alone', () => {
  const of = (wrong: number) => classifier(1000, 500, wrong)
  const advice = 'The personalised model is clearly better than the global one there, so use it.'
  const tuned = { own: of(10), ownModel: { from: 'swarm', rounds: 4 } } as const
  assert.equal(
    sentenceOf(of(90), of(20), tuned),
    `The swarm helped A through its personalised model. ${advice}`,
  )
  assert.equal(
    sentenceOf(of(90), of(20), { ...tuned, ownModel: { from: 'first', rounds: 8 } }),
    `The swarm did not help A: training alone has the better accuracy. ${advice}`,
  )
  assert.match(sentenceOf(of(4), of(20), tuned), /^The swarm helped A\. The global model is clearly better/)
})

test('members with the same outcome share a sentence', () => {
  const [helped, harmed] = [verdictOf(ranker(8), ranker(4)), verdictOf(ranker(4), ranker(8))]
  assert.deepEqual(verdictLines(new Map(Object.entries({ A: helped, B: harmed, C: helped }))).slice(-2), [
    'The swarm helped A, C.',
    'The swarm did not help B: training alone has the better auc.',
  ])
})

test('a verdict holds no case, and one of an earlier release is still shown', () => {
  const verdict = verdictOf(ranker(8), ranker(4), { own: ranker(9), ownModel: { from: 'swarm', rounds: 1 } })
  assert.doesNotMatch(JSON.stringify(verdict), /cases"|labels|logOdds|byClass/)
  const { judgement, ...stored } = verdict
  assert.match(showVerdict('A', stored).sentence, /^The swarm lowered the loss of A\./)
})

test('an option that can have no effect is known from the status at the start', () => {
  const status = statusOf(0, 1)
  const warnings = (flags: OutcomeFlags, changes: Partial<DaemonStatus>) =>
    idleOptions(flags, { ...status, ...changes })
      .map(({ message }) => message)
      .join('\n')
  const metric = parseBestMetric('auc')
  const evaluation = { step: 0, accuracy: null, loss: 1, samples: 9, metrics: { meanAbsoluteError: 2 } }
  assert.equal(warnings({ baseline: true, metric: parseBestMetric('loss') }, { evaluation }), '')
  assert.match(
    warnings({ metric }, { evaluation }),
    /--metric has no effect.*no auc\. Name one of meanAbsoluteError, loss/,
  )
  assert.match(warnings({ metric, baseline: false }, {}), /--metric has no effect.*--no-baseline/)
  assert.match(warnings({ personalise: true }, { scriptFunctions: ['evaluate'] }), /^COMMAND_NO_VALIDATION/)
  assert.match(warnings({ baseline: true }, { scriptFunctions: [] }), /--baseline has no effect.*no evaluate/)
  const swarm = { ...status.swarm, evaluators: [status.peer] }
  assert.match(warnings({ personalise: true }, { swarm }), /--personalise has no effect.*does not train/)
})

test('the short answer is yes or no only if the difference is clear, or if there is none', () => {
  const answerOf = (together: number, alone: number) =>
    showVerdict('A', verdictOf(classifier(100, 50, together), classifier(100, 50, alone))).answer
  assert.deepEqual(
    [answerOf(5, 40), answerOf(40, 5), answerOf(10, 10), answerOf(10, 11), answerOf(11, 10)],
    ['yes', 'no', 'no', 'unclear', 'unclear'],
  )
})

test('the held-out samples choose the model, unless the test samples clearly contradict them', () => {
  const choiceOf = (together: number, own: number, rounds = 4) => {
    const ownModel = { from: 'swarm', rounds, path: 'own.safetensors', heldOut: 20 } as const
    const more = { own: classifier(100, 50, own), ownModel }
    return recommendModel({
      verdict: verdictOf(classifier(100, 50, together), classifier(100, 50, 20), more),
      ownModel,
    })
  }
  assert.deepEqual(
    [choiceOf(40, 5), choiceOf(10, 11), choiceOf(5, 40), choiceOf(10, 10, 0)].map((one) => one?.model),
    ['personalised', 'personalised', 'global', 'global'],
  )
  assert.match(
    `${choiceOf(10, 11)?.reason}`,
    /no clear difference.* 0\.8900 for the personalised .* 0\.9000 /,
  )

  const withoutOwn = (together: number) =>
    recommendModel({ verdict: verdictOf(classifier(100, 50, together), classifier(100, 50, 5)) })
  assert.match(`${withoutOwn(40)?.reason}`, /training alone did better/)
  assert.equal(withoutOwn(5), undefined)
})
