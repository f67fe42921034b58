import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { ProbeOptions } from '../../../../src/model/learner.ts'
import { ScriptGradients } from '../../../../src/model/trainer/script-gradients.ts'
import { ScriptWarnings } from '../../../../src/model/trainer/script-warnings.ts'
import { startTrainer } from '../../../../src/model/trainer/trainer.ts'
import { createLog, silentLog } from '../../../../src/util/log.ts'
import { lineTrainer, nodeTrainer, probedTrainer, withPython } from './line-trainer.ts'

async function open(context: TestContext, command: string) {
  const failure = Promise.withResolvers<string>()
  const write = (line: string) => line.includes('BAD_MESSAGE') && failure.resolve(line)
  const trainer = await startTrainer({ command, log: createLog({ level: 'warn', format: 'json', write }) })
  context.after(() => trainer.abort())
  const probe = async (objective: ProbeOptions['objective']) => {
    const found = await trainer.probe({ model: new Float32Array(trainer.dimension), objective })
    return found && [...found.gradient]
  }
  return { trainer, probe, failure: failure.promise }
}

test('a script is asked only for an attack, and then in the first request of each round', async (context) => {
  const gradients = { later: [9, 9, 9], margin: [9, 3, 4], loss: [9, 1, 2] }
  const { trainer, probe } = await open(context, probedTrainer({ gradients }))
  await trainer.gradient({ step: 1, round: 1 })
  assert.deepEqual([trainer.size(), await probe('loss')], [0, undefined])

  trainer.recordGradients()
  for (const step of [2, 3]) await trainer.descend({ step, round: 2 }, () => false)
  // medoid puts buffers last.
  assert.deepEqual(await probe('loss'), [2, 4, 0])
  assert.deepEqual(await probe('margin'), [6, 8, 0])
  await trainer.gradient({ step: 4, round: 3 })
  assert.deepEqual(await probe('loss'), [4, 8, 0])
})

test('the loss stands in for a missing margin, with a warning', async (context) => {
  const { trainer, probe } = await open(context, probedTrainer({ gradients: { loss: [0, 1, 2] } }))
  const hasWarned = () => trainer.warnings.all.some(({ code }) => code === 'MODEL_TRAINER_NO_MARGIN')
  trainer.recordGradients()
  await trainer.gradient({ step: 1 })
  assert.deepEqual([await probe('loss'), hasWarned()], [[1, 2, 0], false])
  assert.deepEqual([await probe('margin'), hasWarned()], [[1, 2, 0], true])
})

test('a private script is never asked', async (context) => {
  const command = probedTrainer({ gradients: { loss: [0, 1, 2] }, isPrivate: true })
  const { trainer, probe } = await open(context, command)
  trainer.recordGradients()
  await trainer.gradient({ step: 1 })
  assert.deepEqual([trainer.size(), await probe('loss')], [0, undefined])
})

test(
  'an older client, and a script without PyTorch, train and give no gradient',
  withPython,
  async (context) => {
    for (const command of [nodeTrainer(0), lineTrainer(0)]) {
      const { trainer, probe } = await open(context, command)
      trainer.recordGradients()
      assert.equal((await trainer.gradient({ step: 1 }))[1], 0.75)
      assert.equal(await probe('margin'), undefined)
    }
  },
)

test('a gradient that is too short or not finite is a failure of the script', async (context) => {
  for (const loss of [
    [0, 1],
    [0, 1, null],
  ]) {
    const { trainer, failure } = await open(context, probedTrainer({ gradients: { loss } }))
    trainer.recordGradients()
    const training = assert.rejects(trainer.gradient({ step: 1 }))
    assert.match(await failure, /the gradient of the loss is missing or not finite/)
    await trainer.abort()
    await training
  }
})

test('one round without a margin causes no warning about it', async () => {
  const warnings = new ScriptWarnings(silentLog)
  const gradients = new ScriptGradients(warnings)
  const loss = Float32Array.of(1)
  gradients.keep(1, { loss, margin: Float32Array.of(2) })
  gradients.keep(2, { loss })
  assert.deepEqual((await gradients.probe({ model: loss, objective: 'margin' }))?.gradient, loss)
  assert.deepEqual(
    warnings.all.map(({ code }) => code),
    ['MODEL_TRAINER_NO_PROBE'],
  )
})
