/** Training uses the processors that the process is given. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { test } from 'node:test'
import { applyDeviceFlags } from '../../../../src/cli/shared/devices.ts'
import { openEngine } from '../../../../src/model/engines/open-engine.ts'
import { trainingThreads } from '../../../../src/model/engines/threads.ts'
import { relativeDistance } from '../helpers.ts'
import { learnerOn } from './steps.ts'

test('OMP_NUM_THREADS lowers the number of threads, and never raises it', () => {
  for (const OMP_NUM_THREADS of ['1', '1,4']) assert.equal(trainingThreads({ OMP_NUM_THREADS }), 1)
  for (const OMP_NUM_THREADS of [undefined, '', '0', 'all', '100000'])
    assert.equal(trainingThreads({ OMP_NUM_THREADS }), availableParallelism())
})

test('the lower of --threads and OMP_NUM_THREADS counts', () => {
  for (const [OMP_NUM_THREADS, expected] of [
    ['8', '2'],
    ['8,4', '2'],
    ['', '2'],
    ['0', '2'],
    ['1', '1'],
  ]) {
    const env = { OMP_NUM_THREADS }
    applyDeviceFlags({ threads: 2, backend: 'cpu' }, env)
    assert.equal(env.OMP_NUM_THREADS, expected)
  }
})

test('three threads compute the gradient of one, within rounding', {
  skip: process.platform !== 'linux',
}, async () => {
  const gradientOn = async (threads: number) =>
    learnerOn(await openEngine('cpu', threads), { model: 'cnn', shape: [1, 28, 28] }).gradient({ step: 1 })
  const expected = await gradientOn(1)
  const before = readdirSync('/proc/self/task').length
  assert.ok(relativeDistance(await gradientOn(3), expected) < 1e-5)
  assert.ok(readdirSync('/proc/self/task').length >= before + 2)
})
