import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ModelSaver } from '../../../src/daemon/run/model-saver.ts'
import { largeModelParameters } from '../../../src/daemon/state/model-file-pace.ts'
import { silentLog } from '../../../src/util/log.ts'

test('the last save writes a large model after its checkpoint, however recent the previous file is', async () => {
  const written: string[] = []
  const saver = new ModelSaver({
    run: { peer: { data: 'unused', options: {}, log: silentLog }, tracker: { status: () => ({}) } },
    term: { mesh: { clock: { now: () => 0 } }, swarm: { settings: { training: { steps: 3 } } } },
    opened: { learner: { dimension: largeModelParameters }, save: async () => written.push('model') },
    recovery: { savedStep: 0, save: async () => written.push('checkpoint') },
    stored: { step: -1, isFinished: false, hasCheckpoint: false },
  } as never)
  const filesOf = async (step: number, isLast: boolean) => {
    await saver.save(step, isLast)
    return written.splice(0)
  }

  assert.deepEqual(await filesOf(1, false), ['checkpoint', 'model'])
  assert.deepEqual(await filesOf(2, false), ['checkpoint'])
  assert.deepEqual(await filesOf(3, true), ['checkpoint', 'model'])
})
