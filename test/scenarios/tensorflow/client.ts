/** `medoid/client` with the layers of TensorFlow.js, on the native binding. It runs from dist/, as for users. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { cp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { environmentForWeights } from '../../../src/daemon/launch/founding-model.ts'
import { encodeSafetensors } from '../../../src/model/files/safetensors.ts'
import { startScript } from '../../unit/client/scripts.ts'
import { blocksOf } from '../tutorials/follow-page.ts'
import { makeProject, nodeCommand } from './project.ts'

const run = promisify(execFile)
const project = await makeProject()
const layers = (options: object) => nodeCommand(join(project, 'layers.cjs'), JSON.stringify(options))

test('model.fit trains every kind of weight, under names that are equal at all members, without a leak', async (t) => {
  const { script, train, end, told, warnings } = await startScript(t, layers({}), { run: { member: 1 } })
  const { layout, tables, script: parts } = script.tensors
  const trained =
    '1.embeddings 2.kernel 2.recurrent_kernel 2.kernel_1 2.recurrent_kernel_1 4.kernel 4.bias 5.kernel 5.bias'
  assert.equal(layout.map(({ name }) => name).join(' '), `${trained} 3.1.moving_mean 3.1.moving_variance`)
  assert.deepEqual([tables, parts?.buffers], [['1.embeddings'], 6])

  const start = await script.readFirstModel()
  for (const round of [1, 2, 3, 4]) {
    const { model, report, gradients } = await train(start, round, { probe: true })
    for (const { name, start: from, end: to } of layout)
      assert.notDeepEqual(model.subarray(from, to), start.subarray(from, to), name)
    // Adam's first step goes against the sign of the gradient.
    const signs = Array.from(gradients.loss ?? [], (value) => (Math.abs(value) > 1e-4 ? Math.sign(value) : 0))
    assert.ok(signs.filter((sign) => sign !== 0).length > 10)
    if (round === 1) assert.ok(signs.every((sign, i) => sign * ((model[i] ?? 0) - (start[i] ?? 0)) <= 0))
    assert.ok((report.metrics.loss ?? 0) > 0)
    assert.ok(((await script.evaluate(model)).metrics.loss ?? 0) > 0)
  }
  assert.equal(await end(start.fill(7)), undefined)
  const [, second, ...later] = told('memory')
  assert.deepEqual(later, [second, second])
  assert.deepEqual([told('constrained'), warnings()], [[Array(9).fill(7)], ''])

  const other = await startScript(t, layers({ local: ['head/*'] }), { run: { member: 2, state: project } })
  const names = (tensors: typeof script.tensors) =>
    tensors.layout.map(({ name, shape }) => `${name} ${shape}`)
  assert.deepEqual(
    names(other.script.tensors),
    names(script.tensors).filter((name) => !name.startsWith('5.')),
  )
  assert.match(parts?.frozen ?? '', /^[0-9a-f]{64}$/)
  assert.equal(other.script.tensors.script?.frozen, parts?.frozen)
})

test('stable names and files fit a model however it was built, and a hidden layer is named until it joins', async () => {
  await writeFile(
    join(project, 'stable.safetensors'),
    encodeSafetensors({
      metadata: {},
      tensors: [
        { name: 'w0.kernel', shape: [1, 1], values: Float32Array.of(2) },
        { name: 'w1.kernel', shape: [1, 1], values: Float32Array.of(3) },
      ],
    }),
  )
  const { stdout, stderr } = await run(process.execPath, ['builds.mjs'], { cwd: project })
  assert.deepEqual(stdout.trim().split('\n'), Array(4).fill('2,3'))
  assert.deepEqual(stderr.match(/warning: The script \w+ \S+/g), [
    'warning: The script uses forgotten/kernel',
  ])
})

test('a list of weights trains, and no weight changes outside the exchange in silence', async (t) => {
  const trainOnce = async (joined: string) => {
    const command = nodeCommand(join(project, 'weights.mjs'), joined)
    const { script, train, end, warnings } = await startScript(t, command)
    const start = await script.readFirstModel()
    const { model, report } = await train(start)
    assert.notDeepEqual(model, start)
    assert.equal(await end(model), undefined)
    return {
      buffers: script.tensors.script?.buffers,
      keepsWeights: report.keepsWeights,
      warnings: warnings(),
    }
  }
  assert.deepEqual(await trainOnce('weights'), { buffers: 4, keepsWeights: false, warnings: '' })

  const withoutStatistics = await trainOnce('trainableWeights')
  assert.match(withoutStatistics.warnings, /The script trains norm\/moving_mean \[2\], norm\/moving_variance/)
  assert.ok(withoutStatistics.keepsWeights)

  // TensorFlow.js still trains a frozen model that is the first part of a sequential one.
  const thawed = await trainOnce('frozenBase')
  assert.match(thawed.warnings, /which medoid took as frozen/)
  assert.ok(thawed.keepsWeights)
})

test('arrays and clones that a script keeps are neither overwritten nor freed', async (t) => {
  const { script, train, end, told } = await startScript(t, nodeCommand(join(project, 'kept.cjs')))
  const start = await script.readFirstModel()
  for (const round of [1, 2]) {
    const { model } = await train(start.fill(round).fill(-round, 20_000), round)
    assert.deepEqual([...new Set(model)], [round + 1, -round, 9])
  }
  assert.equal(await end(start.fill(7)), undefined)
  const received = [1, -1, 2, -2]
  assert.deepEqual(told('kept'), [[[9, ...received], received]])
})

test('the example learns, and plain TensorFlow.js loads the final model that it saves', async (t) => {
  const command = nodeCommand(join(project, 'train.mjs'))
  const { script, train, end } = await startScript(t, command, { run: { state: project } })
  let model = await script.readFirstModel()
  for (const round of [1, 2, 3, 4]) ({ model } = await train(model, round))
  const { accuracy } = (await script.evaluate(model)).metrics
  assert.ok((accuracy ?? 0) > 0.4, `${accuracy}`)
  const final = model.map((value) => value / 2)
  assert.equal(await end(final), undefined)
  const { stdout } = await run(process.execPath, ['plain.mjs', project], { cwd: project })
  assert.deepEqual(Float32Array.from(JSON.parse(stdout)), final)
})

test("the guide's three lines fit a line, without a fix of their own for the binding", async (t) => {
  const lines = blocksOf('docs/guides/scripts.md').find(({ code }) => code.includes('await medoid.join'))
  const program = `import * as tf from '@tensorflow/tfjs-node-gpu'
    const model = tf.sequential({ layers: [tf.layers.dense({ inputShape: [1], units: 1 })] })
    model.compile({ optimizer: tf.train.sgd(0.5), loss: 'meanSquaredError' })
    const [xs, ys] = [tf.tensor2d([[-1], [1]]), tf.tensor2d([[-1], [5]])]
    ${lines?.code}`
  await writeFile(join(project, 'readme.mts'), program)
  const { script, train, end } = await startScript(t, nodeCommand(join(project, 'readme.mts')))
  // At this learning rate, one step reaches y = 3 x + 2.
  const { model } = await train((await script.readFirstModel()).fill(0))
  assert.deepEqual([...model], [3, 2])
  assert.equal(await end(model), undefined)
})

test("the tutorial's command for a GPU trains its unchanged script on the binding", async () => {
  const block = blocksOf('docs/start/typescript.md').find(({ code }) => code.includes('tfjs-node-gpu'))
  // `run` has built the binding, because the package's install script downloads a library that needs CUDA.
  const [install, command = ''] = block?.code.split('\n') ?? []
  assert.equal(install, 'npm install @tensorflow/tfjs-node-gpu')
  await cp(join(import.meta.dirname, '../../../examples/tutorial'), project, { recursive: true })
  const { stdout } = await run('bash', ['-c', command], { cwd: project })
  assert.match(stdout, /^Training on partition 1, with the backend tensorflow$/m)
  assert.ok(Number(/^Final accuracy (\S+)/m.exec(stdout)?.[1]) > 0.7, stdout)
})

test('the recipe for BatchNorm stops the statistics after its round, and the scale trains on', async (t) => {
  const recipe = blocksOf('examples/batch-norm/README.md').find(({ language }) => language === 'js')
  const program = `import * as tf from '@tensorflow/tfjs'
    import * as medoid from 'medoid/client'
    const base = tf.sequential({ layers: [tf.layers.batchNormalization({ inputShape: [2, 2, 3] })] })
    const model = tf.sequential({ layers: [base, tf.layers.flatten(), tf.layers.dense({ units: 1 })] })
    model.compile({ optimizer: 'sgd', loss: 'meanSquaredError' })
    const [xs, ys] = [tf.randomNormal([8, 2, 2, 3]), tf.randomNormal([8, 1])]
    ${recipe?.code}`
  const path = join(project, 'freeze.mjs')
  await writeFile(path, program)
  const { script, train, end, warnings } = await startScript(t, nodeCommand(path), { run: { steps: 20 } })
  const first = await script.readFirstModel()
  const unchangedIn = async (round: number) => {
    const { model } = await train(first, round)
    return script.tensors.layout
      .filter(({ start }) => model[start] === first[start])
      .map(({ name }) => name.split('.').at(-1))
  }
  assert.deepEqual(await unchangedIn(10), [])
  assert.deepEqual(await unchangedIn(11), ['moving_mean', 'moving_variance'])
  assert.deepEqual([await end(first), warnings()], [undefined, ''])
})

test("the client's types accept those of TensorFlow.js", async () => {
  const program = `import * as tf from '@tensorflow/tfjs'
    import * as medoid from 'medoid/client'
    declare const xs: tf.Tensor2D, graph: tf.GraphModel, loaded: tf.LayersModel
    const model = tf.sequential()
    const evaluate = () => ({ samples: xs.shape[0], loss: model.evaluate(xs, xs) })
    const swarm = await medoid.join(model, { evaluate, local: ['head/*'] })
    const { history } = await model.fit(xs, xs, { epochs: medoid.config.get('epochs', 1) })
    await swarm.send({ loss: history.loss?.at(-1), accuracy: history.acc })
    await medoid.join({ loaded, scale: tf.variable(xs), list: [tf.variable(tf.scalar(0)), new Float32Array(1)] })
    // @ts-expect-error A tensor cannot change.
    await medoid.join([xs])
    // @ts-expect-error A graph model cannot train.
    await medoid.join(graph)`
  await writeFile(join(project, 'program.mts'), program)
  const tsc = join(import.meta.dirname, '../../../node_modules/.bin/tsc')
  const flags = '--strict --noEmit --skipLibCheck --module nodenext program.mts'
  await run(tsc, flags.split(' '), { cwd: project }).catch(({ stdout }) => assert.fail(stdout))
})

test('the branches of a wrapped model are not swapped, and earlier swarms and files keep their order', async (t) => {
  const receive = async (words: string[], frozen: string[] = [], environment: NodeJS.ProcessEnv = {}) => {
    const command = nodeCommand(join(project, 'wrapped.mjs'), ...words)
    const { script, train, end, warnings } = await startScript(t, command, { run: { frozen }, environment })
    const first = [...(await script.readFirstModel())]
    const { metrics } = (await train([2, 3])).report
    await end([2, 3])
    return { first, metrics, tensors: script.tensors, warnings: warnings() }
  }
  const file = join(project, 'earlier.safetensors')
  const tensors = [
    { name: '0.kernel', shape: [1, 1], values: Float32Array.of(5) },
    { name: '0.kernel_1', shape: [1, 1], values: Float32Array.of(7) },
  ]
  await writeFile(file, encodeSafetensors({ tensors, metadata: {} }))
  const built = await receive(['built', file])
  const loaded = await receive(['loaded'], [built.tensors.script?.frozen ?? ''])
  for (const { metrics } of [built, loaded]) assert.deepEqual(metrics, { left: 2, right: 3 })
  assert.deepEqual([loaded.tensors, loaded.warnings], [built.tensors, ''])
  assert.deepEqual(built.first, [7, 5])

  const earlier = await receive(['built'], ['none'])
  assert.deepEqual([earlier.metrics, earlier.tensors.script?.frozen], [{ left: 3, right: 2 }, 'none'])
  assert.equal(earlier.tensors.layout.map(({ name }) => name).join(), '0.kernel,0.kernel_1')
  assert.match(earlier.warnings, /may be swapped/)

  const founder = await receive(['built'], [], await environmentForWeights(file))
  assert.deepEqual(founder.tensors, earlier.tensors)
})

test('saveModel refuses exactly the models that tf.loadLayersModel cannot load, and warns of a lost argument', async () => {
  const { stdout, stderr } = await run(process.execPath, ['saved-models.mjs'], { cwd: project })
  const refusals: Record<string, RegExp> = {
    unnamedHead: /several weights have the name dense_Dense1\/kernel, .* Give each new layer a name/,
    lostUnits: /has no getConfig/,
    otherUnits: /has no getConfig, and gets other weights/,
    noClassName: /has no className/,
  }
  const results: Record<string, { refusal?: string }> = JSON.parse(stdout)
  assert.equal(Object.keys(results).length, 9)
  for (const [name, { refusal = '', ...result }] of Object.entries(results)) {
    assert.match(refusal, refusals[name] ?? /^$/, name)
    const restores = refusal ? 'throws' : name !== 'lostFactor'
    assert.deepEqual(result, { leaked: 0, isWritten: !refusal, restores }, name)
  }
  assert.match(
    `${stderr.match(/medoid: warning: .*/g)}`,
    /^medoid: warning: The layer \S+ has no getConfig, .* its factor, [^:]*$/,
  )
})
