import assert from 'node:assert/strict'
import { test } from 'node:test'
import { logFailedSave, saveWhenPossible, tolerateFullDisk } from '../../../../src/daemon/state/save-model.ts'
import { modelError } from '../../../../src/model/errors.ts'
import { createLog } from '../../../../src/util/log.ts'

/** Saves to a disk that is full for the first `failures` attempts. */
function saverTo({ failures }: { failures: number }) {
  const lines: string[] = []
  const log = createLog({ level: 'info', format: 'text', write: (line) => lines.push(line) })
  const saved: number[] = []
  const save = tolerateFullDisk(async (step) => {
    if (failures-- > 0)
      throw modelError({ code: 'MODEL_FILE_FAILED', file: 'model', reason: 'ENOSPC: no space left' })
    saved.push(step)
  }, log)
  return { save, saved, lines }
}

test('a model that does not fit on the disk is a single warning, and the next one is saved', async () => {
  const { save, saved, lines } = saverTo({ failures: 2 })
  assert.deepEqual([await save(5), await save(10), await save(15)], [false, false, true])
  assert.deepEqual(saved, [15])
  assert.equal(lines.length, 1)
  assert.match(lines[0] ?? '', /warn +DAEMON_MODEL_NOT_SAVED .*round 5.*ENOSPC/)
})

test('the final model is saved as soon as there is room, unless the peer is stopped', async () => {
  const { save, saved } = saverTo({ failures: 3 })
  await saveWhenPossible(save, 20, { signal: new AbortController().signal, pauseMs: 1 })
  assert.deepEqual(saved, [20])
  const { save: never } = saverTo({ failures: Number.POSITIVE_INFINITY })
  const stop = new AbortController()
  const waiting = saveWhenPossible(never, 20, { signal: stop.signal })
  stop.abort(new Error('stopped'))
  await assert.rejects(waiting, /stopped/)
})

test('an error that is not about the file is not repeated', async () => {
  const save = tolerateFullDisk(
    () => Promise.reject(new Error('a defect')),
    createLog({ level: 'silent', format: 'text', write: () => {} }),
  )
  await assert.rejects(save(1), /a defect/)
})

test('if the model of an interrupted run cannot be saved, the log says so and nothing is thrown', async () => {
  const lines: string[] = []
  const log = createLog({ level: 'info', format: 'text', write: (line) => lines.push(line) })
  const saved: number[] = []
  await logFailedSave(async (step) => void saved.push(step), log)(7)
  assert.deepEqual([saved, lines], [[7], []])
  await logFailedSave(() => Promise.reject(new Error('no space left')), log)(8)
  assert.match(lines.join('\n'), /warn .*interrupted run .*step=8 .*no space left/)
})
