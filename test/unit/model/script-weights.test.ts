import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeModel } from '../../../src/model/files/model-file.ts'
import { readScriptWeights } from '../../../src/model/files/state-dict.ts'
import { layoutOf } from '../../../src/model/flatten.ts'

const layoutFor = (shapes: Record<string, number[]>) =>
  layoutOf(Object.entries(shapes).map(([name, shape]) => ({ name, shape })))

test("a script's weights are found by name, may lack buffers, and must fit and be finite", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-vector-'))
  t.after(() => rm(directory, { recursive: true }))
  const path = join(directory, 'w.safetensors')
  const layout = layoutFor({ b: [1], a: [2], bad: [1] })
  await writeModel(path, { name: 'w', layout, dimension: 4 }, Float32Array.of(3, 1, 2, Number.NaN), {})
  const into = Float32Array.of(0, 0, 0, 7)
  const script = layoutFor({ a: [2], b: [1], mean: [1] })
  assert.deepEqual(await readScriptWeights(path, script, into, 1), ['bad'])
  assert.deepEqual([...into], [1, 2, 3, 7])
  await assert.rejects(readScriptWeights(path, script, into, 0), {
    code: 'MODEL_OTHER_WEIGHTS',
    message: /mean/,
  })
  await assert.rejects(readScriptWeights(path, layoutFor({ a: [1, 2] }), into, 0), {
    message: /1 x 2, not 2/,
  })
  await assert.rejects(readScriptWeights(path, layoutFor({ bad: [1] }), into, 0), { message: /NaN/ })
})

test('an adapter of PEFT fits the names of its model, unless that has two adapters', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-adapter-'))
  t.after(() => rm(directory, { recursive: true }))
  const path = join(directory, 'adapter_model.safetensors')
  const named = (prefix: string, ...names: string[]) =>
    layoutOf(names.map((name) => ({ name: prefix + name, shape: [1] })))
  const layout = named('base_model.model.', 'q.lora_A.weight', 'head.bias', 'k.ia3_l')
  await writeModel(path, { name: 'adapter', layout, dimension: 3 }, Float32Array.of(1, 2, 3), {})
  for (const prefix of ['base_model.model.', '']) {
    const into = new Float32Array(3)
    const script = named(prefix, 'head.modules_to_save.mine.bias', 'q.lora_A.mine.weight', 'k.ia3_l.mine')
    assert.deepEqual([await readScriptWeights(path, script, into, 0), [...into]], [[], [2, 1, 3]])
    const twice = named(prefix, 'q.lora_A.default.weight', 'q.lora_A.mine.weight')
    await assert.rejects(readScriptWeights(path, twice, into, 0), { code: 'MODEL_OTHER_WEIGHTS' })
  }
})
