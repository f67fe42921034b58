import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  buildCandidate,
  CheckpointCollector,
  globalCandidate,
  listCandidates,
} from '../../../../src/daemon/baseline/blends.ts'
import { chooseEntrant } from '../../../../src/daemon/baseline/contest.ts'
import type { Tested } from '../../../../src/daemon/baseline/scores.ts'
import { parseBestMetric } from '../../../../src/daemon/state/best-round.ts'
import { layoutOf } from '../../../../src/model/flatten.ts'
import { plainResult } from './sample-results.ts'

const tensors = {
  layout: layoutOf([
    { name: 'weight', shape: [1] },
    { name: 'pruned', shape: [2] },
    { name: 'count', shape: [1] },
    { name: 'mask', shape: [2] },
  ]),
  exact: new Set(['pruned']),
}

/** The weight is the round plus a half. Each round prunes the other weight, and counts 3 batches. */
const modelAt = (round: number) =>
  Float32Array.of(round + 0.5, (round % 2) * 1.5, (1 - (round % 2)) * 2.5, 3 * round, -Infinity, 0.5)

function checkpointsOf(from: 'swarm' | 'first', planned: number, trained = planned) {
  const collector = new CheckpointCollector(from, planned, tensors)
  for (let round = 1; round <= trained; round++) collector.add(modelAt(round), round)
  return collector.checkpoints
}

test('a fine-tuning averages its last half, and a baseline its last quarter', () => {
  const summary = (...args: Parameters<typeof checkpointsOf>) => {
    const { average, averaged, last } = checkpointsOf(...args) ?? assert.fail()
    return [average[0], averaged, last[0]]
  }
  assert.deepEqual(summary('swarm', 5), [4.5, 3, 5.5])
  assert.deepEqual(summary('first', 8), [8, 2, 8.5])
  assert.deepEqual(summary('swarm', 10, 3), [3.5, 1, 3.5], 'a script has left its loop')
  assert.equal(checkpointsOf('swarm', 10, 0), undefined)
})

test('blends mix the weights, and take exact tensors and whole numbers from the nearer model', () => {
  const ingredients = {
    ...tensors,
    global: modelAt(0),
    swarm: checkpointsOf('swarm', 5),
    first: checkpointsOf('first', 2),
  }
  const models = listCandidates(ingredients).map((candidate) => [...buildCandidate(candidate, ingredients)])
  assert.deepEqual(
    models.map((model) => model.slice(0, 4)),
    [
      [1.5, 0, 2.5, 0],
      [2.5, 1.5, 0, 15],
      [3.5, 1.5, 0, 15],
      [4.5, 1.5, 0, 15],
      [5.5, 1.5, 0, 15],
      [2.5, 0, 2.5, 6],
    ],
  )
  assert.ok(models.every((model) => model[4] === -Infinity && model[5] === 0.5))
  assert.deepEqual(ingredients.global, modelAt(0))
})

function winnerOf(global: Tested, tuned: Tested, metric?: string): string {
  const entrants = [
    { candidate: globalCandidate, heldOut: global },
    { candidate: { from: 'swarm', rounds: 4 } as const, heldOut: tuned },
  ]
  const winner = chooseEntrant(entrants, metric === undefined ? undefined : parseBestMetric(metric))
  return `${winner.candidate.rounds > 0 ? 'tuned' : 'global'} by ${winner.metric.name}`
}

test('the loss chooses although the accuracy falls, unless another metric is named', () => {
  const global = plainResult(1000, { accuracy: 0.95, loss: 1.78, reward: 2 })
  const tuned = plainResult(1000, { accuracy: 0.8, loss: 0.35, reward: 2 })
  assert.deepEqual(
    [undefined, 'accuracy', 'max:reward', 'auc'].map((metric) => winnerOf(global, tuned, metric)),
    ['tuned by loss', 'global by accuracy', 'tuned by reward', 'tuned by loss'],
  )
})

test('a small gain wins among many held-out samples, and among few only a larger one', () => {
  const winner = (samples: number, loss: number) =>
    winnerOf(plainResult(samples, { loss: 0.337 }), plainResult(samples, { loss }))
  assert.deepEqual(
    [
      winner(1000, 0.33),
      winner(20, 0.33),
      winner(20, 0.222),
      winner(2, 0.222),
      winner(0, 0.33),
      winner(20, 0.337),
    ],
    ['tuned', 'global', 'tuned', 'tuned', 'tuned', 'global'].map((name) => `${name} by loss`),
  )
})

test('without a loss another known metric chooses, and a diverged model never wins', () => {
  const of = (metrics: Record<string, number>) => plainResult(10, metrics)
  assert.equal(winnerOf(of({ accuracy: 0.5 }), of({ accuracy: 0.6 })), 'tuned by accuracy')
  assert.equal(winnerOf(of({ loss: 1 }), { ...of({ loss: 0 }), hasDiverged: true }), 'global by loss')
  assert.throws(
    () => winnerOf(of({ reward: 1 }), of({ reward: 2 })),
    /COMMAND_NO_OWN_MODEL.*--metric max:reward/,
  )
})
