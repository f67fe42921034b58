import assert from 'node:assert/strict'
import { test } from 'node:test'
import { shortPeer } from '../../../../src/results/dashboard/member-view.ts'
import { SwarmSource } from '../../../../src/results/dashboard/swarm-source.ts'
import { statusOf } from './sample-swarm.ts'

test('every result that a member publishes between two samples is plotted, once its round has come', () => {
  const resultAt = (step: number) => ({ step, accuracy: null, loss: step, samples: 9 })
  const { peer } = statusOf(1, 0)
  let step = 2
  const read = () => {
    const status = statusOf(0, step)
    const members = status.members.map((one) =>
      one.peer === peer ? { ...one, published: resultAt(4) } : one,
    )
    return [{ name: 'this peer', status: { ...status, members } }]
  }
  const source = new SwarmSource(read, () => '')
  const newSteps = () =>
    source.sample()?.points.flatMap((one) => (one.curve === shortPeer(peer) ? one.step : []))
  for (const one of [1, 2, 3, 4]) source.addPublished(peer, resultAt(one))
  assert.deepEqual(newSteps(), [1, 2])
  step = 4
  assert.deepEqual([newSteps(), newSteps()], [[3, 4], []])
  // A member that rewrites its past gets one point at a time.
  for (const one of [1, 2, 3]) source.addPublished(peer, resultAt(one))
  assert.ok(Number(newSteps()?.length) <= 1)
})

test('a training is plotted once its round is complete, or has failed', () => {
  let status = { ...statusOf(0, 1), doing: 'computing' }
  const source = new SwarmSource(
    () => [{ name: 'this peer', status }],
    () => '',
  )
  const newTrainings = () => source.sample()?.points.flatMap(({ training }) => (training ? [training] : []))
  source.addTraining(1, { loss: 1 })
  source.addTraining(2, { loss: null })
  assert.deepEqual([newTrainings(), newTrainings()], [[{ loss: 1 }], []])
  status = { ...status, failure: { code: 'AGREEMENT_DIVERGED', message: '' } }
  assert.deepEqual(newTrainings(), [{ loss: null }])
})

test('the last test of a script that was busy at the end is plotted', () => {
  const result = { step: 3, accuracy: null, loss: 1, samples: 9, fromScript: 'evaluation' } as const
  const status = { ...statusOf(0, 3), evaluation: result }
  const source = new SwarmSource(
    () => [{ name: 'this peer', status }],
    () => '',
  )
  source.addMeasurement('this peer', { ...result, loss: 2, fromScript: 'training' })
  assert.deepEqual(
    source.sample()?.points.flatMap(({ figures }) => figures.loss ?? []),
    [1],
  )
})

test('a training whose update a restart will send is plotted before its round ends', () => {
  let status = { ...statusOf(0, 1), doing: 'computing' }
  const source = new SwarmSource(
    () => [{ name: 'this peer', status }],
    () => '',
  )
  const plottedRounds = () => source.sample()?.points.flatMap(({ step, training }) => (training ? step : []))
  source.addTraining(2, { loss: 1 })
  source.keepOpenTrainings()
  assert.deepEqual(plottedRounds(), [2])
  source.addTraining(3, { loss: 1 })
  status = { ...statusOf(0, 2), doing: 'exchanging gradients' }
  assert.deepEqual(plottedRounds(), [3])
})

test('after a restart, only later rounds get points', () => {
  const after = (step: number) => ({
    ...statusOf(0, step),
    evaluation: { step, accuracy: null, loss: 1, samples: 9 },
  })
  let status = after(2)
  const source = new SwarmSource(
    () => [{ name: 'this peer', status }],
    () => '',
  )
  source.continueAfter('this peer', after(3))
  const newSteps = () => source.sample()?.points.flatMap((one) => (one.curve === 'this peer' ? one.step : []))
  assert.deepEqual(newSteps(), [])
  status = after(4)
  assert.deepEqual(newSteps(), [4, 4])
})
