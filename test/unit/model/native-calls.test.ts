/** Without the guard of native-calls.ts, both processes die of SIGABRT. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'

function endBusyLearner(way: 'close' | 'exit') {
  const program = join(import.meta.dirname, 'busy-learner.ts')
  const { status, signal, stderr } = spawnSync(process.execPath, [program, way], { encoding: 'utf8' })
  return { status, signal, stderr }
}

test('a program goes on after it has closed a learner in the middle of a gradient', () => {
  assert.deepEqual(endBusyLearner('close'), { status: 0, signal: null, stderr: '' })
})

test('a program that exits in the middle of a gradient keeps its exit code', () => {
  assert.deepEqual(endBusyLearner('exit'), { status: 130, signal: null, stderr: '' })
})
