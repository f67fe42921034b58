/** Which swarms get the ramps of the model `table`. */

import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { type InitFlags, init } from '../../../../src/cli/swarm/init.ts'
import { defineScenario } from '../../../../src/lab/scenarios/scenario.ts'
import { initScenario, initSettings } from '../../../../src/lab/sweeps/init-settings.ts'
import { parseBuiltInModel } from '../../../../src/model/built-in/built-in-models.ts'
import { writeGraph } from '../../../../src/model/graph/write.ts'
import { parseSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-ramps-'))
after(() => rm(directory, { recursive: true }))

const table = ['model=table', 'task.data=own']

async function written(set: readonly string[], flags: Partial<InitFlags> = {}) {
  const file = join(await mkdtemp(join(directory, 'swarm-')), 'swarm.yaml')
  const lines: string[] = []
  await init({ file, data: join(directory, 'founder'), set, ...flags }, (line) => lines.push(line))
  const text = await readFile(file, 'utf8')
  return { file, text, printed: lines.join('\n'), swarm: parseSwarmFile(text) }
}

test('init adds ramps and more regularisation under both protocols', async () => {
  for (const flags of [{}, { learn: 'mda' }] as const) {
    const { model, training } = (await written(table, flags)).swarm.settings
    assert.deepEqual([model, training.weightPrior], ['table:ramps=24,rampsUpTo=50', 5])
  }
})

test('init keeps a stated number of ramps', async () => {
  const { settings } = (await written([...table, 'model=table:ramps=8', 'data.predict=number'])).swarm
  assert.deepEqual([settings.model, settings.training.weightPrior], ['table:ramps=8', 5])
  const { model, training } = (await written([...table, 'model=table:ramps=0'])).swarm.settings
  assert.deepEqual([model, training.weightPrior], ['table:ramps=0', 3])
})

test('init adds no ramps where they do not fit, or where the user has fixed the model', async () => {
  for (const other of [
    'privacy.epsilon=3',
    'data.predict=number',
    'weights=earlier.safetensors',
    'data.normalise=none',
    'data.encoding=one-hot',
    'data.kind=arrays',
    'task.data=mnist',
  ]) {
    const set = ['model=table', ...(other.startsWith('task.') ? [] : ['task.data=own']), other]
    assert.equal((await written(set)).swarm.settings.model, 'table', other)
  }
  assert.equal((await written(table, { learn: 'median' })).swarm.settings.model, 'table')
})

test('a model with parameters stays as written, and init offers ramps unless it is linear or has declined them', async () => {
  const { swarm, printed } = await written([...table, 'model=table:hidden=8'])
  assert.equal(swarm.settings.model, 'table:hidden=8')
  assert.match(printed, /^note .*name table:hidden=8,ramps=24$/m)
  for (const model of ['table:layers=0', 'table:hidden=8,ramps=0', 'table'])
    assert.doesNotMatch((await written([...table, `model=${model}`])).printed, /has no ramps/, model)
})

test('the default model has ramps for 50 numeric columns, and none for 51', async () => {
  const sizeOf = (model: unknown, columns: number) => {
    const inputs = [{ name: 'numbers', type: 'float32', shape: [columns] }] as const
    return writeGraph(parseBuiltInModel(`${model}`).toGraph({ inputs, outputs: 2 }, 1)).length
  }
  const { model } = (await written(table)).swarm.settings
  assert.ok(sizeOf(model, 50) > 5 * sizeOf('table', 50))
  assert.ok(sizeOf(model, 51) < 1.01 * sizeOf('table', 51))
})

test('a scenario gets the ramps too, unless it declines them', () => {
  for (const fieldsOf of [initScenario, initSettings]) {
    const modelOf = (...set: string[]) => {
      const fields = fieldsOf([...table, ...set], {})
      const [arm] = defineScenario({ name: 'ramps', ...fields, task: { data: 'table.csv' } }).arms
      return [arm?.settings.model, arm?.settings.training.weightPrior]
    }
    assert.deepEqual(modelOf(), ['table:ramps=24,rampsUpTo=50', 5])
    assert.deepEqual(modelOf('model=table:ramps=0'), ['table:ramps=0', 3])
  }
})
