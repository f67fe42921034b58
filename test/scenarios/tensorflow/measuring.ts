/** The measuring round with the layers of TensorFlow.js, against statistics that are computed here. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { startScript } from '../../unit/client/scripts.ts'
import { makeProject, nodeCommand } from './project.ts'

const project = await makeProject()

/** The batches differ in their size, mean and variance. */
const rows = Array.from({ length: 80 }, (_, i) => [(i * (i % 7)) / 64, (i % 5) - i / 16])
const batches = [rows.slice(0, 32), rows.slice(32, 64), rows.slice(64)]

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0)
const mean = (values: readonly number[]) => sum(values) / values.length

/** The first layer is the identity. So these are the two means, and then the two variances. */
const expected = [mean, (values: number[]) => mean(values.map((x) => (x - mean(values)) ** 2))].flatMap(
  (moment) =>
    [0, 1].map(
      (column) =>
        sum(batches.map((batch) => batch.length * moment(batch.map((row) => row[column] as number)))) /
        rows.length,
    ),
)

/** Rounds 1 and 3 measure, from statistics that an attack has made huge. Rounds 2 and 4 train. */
async function play(t: TestContext, loop: string) {
  const command = nodeCommand(join(project, 'measured-loops.mjs'), loop, JSON.stringify(rows))
  const { script, train, end, told } = await startScript(t, command)
  const first = await script.readFirstModel()
  const attacked = first.slice().fill(1e9, -4)

  const measurements = []
  for (const round of [1, 3]) {
    measurements.push(await train(attacked, round, { measure: true }))
    const { model } = await train(first, round + 1)
    if (loop !== 'restoringTheReceivedModel') assert.notDeepEqual(model.slice(0, -4), first.slice(0, -4))
  }

  assert.equal(await end(first), undefined)
  const [, second, ...later] = told('tensors')
  assert.deepEqual(later, [second, second], 'tensors have leaked')
  return { attacked, measurements }
}

for (const loop of [
  'fit',
  'fitDataset',
  'trainOnBatch',
  'compileInEachRound',
  'minimize',
  'frozenBase',
  'gan',
  'earlyStopping',
  'restoringTheReceivedModel',
  'batchWithMomentumOne',
  'batchThatIsUndone',
  'resetAndEstimate',
  'estimateByMomentum',
])
  test(`${loop}: the weights stay, and the statistics are the mean of the batches`, async (t) => {
    const { attacked, measurements } = await play(t, loop)

    for (const { model, report } of measurements) {
      assert.deepEqual(model.slice(0, -4), attacked.slice(0, -4))
      const statistics = [...model.slice(-4)]
      assert.ok(
        statistics.every((value, i) => Math.abs(value - (expected[i] as number)) < 1e-4),
        `${statistics} instead of ${expected}`,
      )
      assert.equal(report.measured, true)
    }
  })

for (const [loop, reason] of Object.entries({
  oneSmallBatch: /fewer than 16 samples/,
  joiningOnlyTheWeights: /Join the model that trains/,
}))
  test(`${loop}: the model stays, and the script says that it has not measured`, async (t) => {
    const { attacked, measurements } = await play(t, loop)

    for (const { model, report } of measurements) {
      assert.deepEqual(model, attacked)
      assert.equal(report.measured, false)
      assert.match(report.notMeasured ?? '', reason)
    }
  })

test('a momentum of 1 keeps the statistics', async (t) => {
  const { attacked, measurements } = await play(t, 'frozenStatistics')

  for (const { model } of measurements) assert.deepEqual(model, attacked)
})
