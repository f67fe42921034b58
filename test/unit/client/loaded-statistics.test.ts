/** Both clients read a model's statistics, and warn of other ones. Each case is a program of its own. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { modelShape, writeModel } from '../../../src/model/files/model-file.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { withPython } from '../model/trainer/line-trainer.ts'

const directory = await makeTemporaryDirectory('medoid-statistics-')
after(() => directory.remove())

/** The moments of the rows [40, 0] and [60, 0.2], as float32. */
const trained = { mean: [50, Math.fround(0.1)], std: [10, Math.fround(0.1)] }
const statistics = JSON.stringify({ columns: ['age', 'dose'], ...trained })
const [sameRows, otherRows] = ['[[40, 0], [60, 0.2]]', '[[20, 0], [40, 0.2]]']

const write = (name: string, metadata: Record<string, string>) =>
  writeModel(join(directory.path, name), modelShape(1), Float32Array.of(7), metadata)
await write('model', { statistics })
await write('plain', {})
await write('foreign', { statistics: '{"columns":["age"],"mean":[50],"std":[0]}' })
const whole = await readFile(join(directory.path, 'model'), 'latin1')
await writeFile(join(directory.path, 'damaged'), whole.replace('[50,', '[51,'), 'latin1')

function run(command: string, ...words: string[]) {
  const env = { ...process.env, PYTHONPATH: join(import.meta.dirname, '../../../python') }
  return spawnSync(command, words, { cwd: directory.path, encoding: 'utf8', env })
}

function runJavaScript(...lines: string[]) {
  const program = [
    `import * as medoid from '${import.meta.resolve('../../../src/client.ts')}'`,
    'const model = { parameters: new Float32Array(1) }',
    'const show = (value) => console.log(JSON.stringify(value))',
    ...lines,
  ]
  return run(process.execPath, '--input-type=module', '-e', program.join('\n'))
}

/** Takes the same calls as `runJavaScript`. */
function runPython(...lines: string[]) {
  const program = [
    'import json, medoid',
    'model = {"parameters": [0.0]}',
    'show = lambda value: print(json.dumps(value._asdict()))',
    ...lines.map((line) =>
      line.replace('await ', '').replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
    ),
  ]
  return run('python3', '-c', program.join('\n'))
}

const load = "await medoid.loadWeights(model, 'model')"
const ask = (rows: string) => `await medoid.commonStatistics(${rows})`

for (const [client, program, options] of [
  ['JavaScript', runJavaScript, {}],
  ['Python', runPython, withPython],
] as const) {
  test(`${client}: one call returns the statistics of a file, or says what is wrong`, options, () => {
    const read = (given: string) => program(`show(await medoid.loadStatistics(${given}))`)
    assert.deepEqual(JSON.parse(read("'model', ['age', 'dose']").stdout), trained)
    for (const [given, message] of [
      ["'model', ['dose', 'age']", /Column 1 of model is age, not dose/],
      ["'model', ['age']", /model has 2 columns: age, dose/],
      ["'plain'", /plain has no common statistics/],
      ["'foreign'", /foreign has no common statistics/],
      ["'damaged'", /MODEL_FILE_DAMAGED|is damaged/],
      ["'missing'", /MODEL_FILE_FAILED|FileNotFoundError/],
    ] as const)
      assert.match(read(given).stderr, message)
  })

  test(
    `${client}: without medoid, a model refuses other statistics, whichever call comes first`,
    options,
    () => {
      for (const { status, stderr } of [program(ask(otherRows), load), program(load, ask(otherRows))]) {
        assert.match(stderr, /model was trained with other statistics.*load_?statistics/i)
        assert.equal(status, 1)
      }
      assert.equal(program(ask(sameRows), load).stderr, '')
      assert.equal(program(ask(otherRows), load.replace("'model'", "'plain'")).stderr, '')
    },
  )

  test(`${client}: a second call warns without medoid, because a swarm refuses it`, options, () => {
    const { stderr, status } = program(ask(sameRows), ask('[[1], [2]]'))
    assert.match(stderr, /twice.*fails in a swarm.*target as a further column/)
    assert.equal(status, 0)
  })
}

test("saveModel warns if the metadata for a browser have other statistics than the model's", () => {
  const save = (userDefinedMetadata: object) => {
    const artifacts = JSON.stringify({ weightSpecs: [], weightData: [], userDefinedMetadata })
    return runJavaScript(load, `await medoid.saveModel({ layers: [], save: () => (${artifacts}) }, 'web')`)
      .stderr
  }
  assert.match(
    save({ scaling: { mean: [30, 0.1], std: [10, 0.1] } }),
    /metadata are not the statistics of model/,
  )
  assert.equal(save({ ...trained, target: { mean: [0.1], std: [0.1] } }), '')
})

test("a file of 0.11.0 has the placeholders' digest, and still tells them from the statistics", async () => {
  const frozen = createHash('sha256')
    .update('["scaling",[2,2]]')
    .update(Float32Array.of(0, 0, 1, 1))
    .digest('hex')
  await write('earlier', { statistics, frozen })
  await write('present', { statistics, frozen, frozenStart: 'with statistics' })
  const warningOf = (file: string, { mean, std }: typeof trained) =>
    runJavaScript(
      `const require = process.getBuiltinModule('module').createRequire('${import.meta.url}')`,
      "const tf = require('@tensorflow/tfjs-core')",
      "require('@tensorflow/tfjs-backend-cpu')",
      'tf.enableProdMode()',
      `const scaling = tf.variable(tf.tensor(${JSON.stringify([mean, std])}), false)`,
      `await medoid.loadWeights({ ...model, scaling }, '${file}')`,
    ).stderr
  const placeholders = { mean: [0, 0], std: [1, 1] }

  assert.equal(warningOf('earlier', trained), '')
  assert.match(warningOf('earlier', placeholders), /scaling have only zeros and ones.*loadStatistics/)
  assert.match(warningOf('earlier', { ...trained, mean: [30, 0.1] }), /do not match/)
  assert.equal(warningOf('present', placeholders), '', 'frozen zeros and ones that are no statistics')
})
