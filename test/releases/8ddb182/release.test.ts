/** Programs of the release 8ddb182 get the results that they got from it. */
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import * as lab from '../../../src/lab.ts'
import { readTensorFile, writeModel } from '../../../src/model/files/model-file.ts'
import { modelShape } from '../../../src/protocol.ts'
import { readScriptFile } from '../../../src/settings/script-file.ts'
import { formatSwarmDescription, parseSwarmDescription } from '../../../src/swarm-file/swarm-file.ts'
import { folderOf } from '../releases.ts'
import { idxFile, writeDigits } from './digits.ts'
import { scenario } from './examples/own-adversary.ts'
import { printed } from './program.ts'
import * as m from './src/index.ts'

const pathOf = (name: string) => folderOf('8ddb182', name)
const directory = mkdtempSync(join(tmpdir(), 'medoid-8ddb182-'))
after(() => rmSync(directory, { recursive: true }))

test('a program that uses the changed shapes prints what it printed under that release', () => {
  assert.deepEqual(JSON.parse(printed), JSON.parse(readFileSync(pathOf('stored/program.json'), 'utf8')))
})

test('each of the 130 names that have left medoid is deprecated in favour of a name that exists', () => {
  const source = (name: string) => readFileSync(new URL(`../../../src/${name}.ts`, import.meta.url), 'utf8')
  const text = source('compat/deprecated')
  const notes = [...text.matchAll(/@deprecated Use `(\w+)` from `medoid\/?(\w*)`\. \*\/\n {2}[\w ]+,\n/g)]
  assert.deepEqual([notes.length, text.match(/,\n/g)?.length], [130, 130])
  for (const [, successor, entry] of notes)
    assert.match(source(entry || 'index'), new RegExp(`\\b${successor}(?:,| \\})`))
})

test('own-adversary.ts attacks alike as a scenario and as the script file of --attack', async () => {
  const { settings } = scenario.arms.find(({ label }) => label === 'trimmed mean, two-faced') ?? assert.fail()
  const short = { ...settings, training: { ...settings.training, steps: 5 } }
  const { attack } = await readScriptFile(pathOf('examples/own-adversary.ts'))
  const [inScenario, unharmed] = [await m.runArm(short), await m.runArm({ ...short, attack: 'none' })]
  const asFile = await lab.runArm({ ...(short as lab.ArmSettings), attack })
  assert.equal(inScenario.outcome, 'done')
  assert.deepEqual(asFile.final, inScenario.final)
  assert.notDeepEqual(unharmed.final, inScenario.final)
})

test('a script file may name a round by hop or by round, also in a copy of a tag', async () => {
  const file = join(directory, 'rounds.mjs')
  const body =
    'await liars.find((one) => one === attacker).say({ ...tag, hop: tag.hop + 1 }, payload); await attacker.publish({ ...tag, round: tag.round + 2 }, payload)'
  writeFileSync(
    file,
    `export async function script({ liars, intents }) { for await (const { attacker, tag, payload } of intents()) { ${body} } }`,
  )
  const { attack } = await readScriptFile(file)
  const lines: string[] = []
  const { arms } = lab.defineScenario({
    name: 'rounds',
    attack,
    task: { data: 'quadratic' },
    training: { steps: 1 },
  })
  await lab.runArm(arms[0]?.settings ?? assert.fail(), { onTrace: (line) => lines.push(line) })
  const rounds = lines.flatMap((line) => / p00[56] 1\/gradient\/value\/(\d+)/.exec(line)?.[1] ?? [])
  assert.deepEqual([...new Set(rounds)].filter((round) => round !== '0').sort(), ['1', '2'])
})

test('readModel reads the files of both releases, each in the layout that the program asks for', async () => {
  const stored = pathOf('stored/finished/model.safetensors')
  const { tensors } = await readTensorFile(stored)
  const old = await m.readModel(stored, m.modelOf('mlp'))
  assert.deepEqual(
    [...old.parameters],
    tensors.flatMap(({ values }) => [...values]),
  )
  const { parameters } = await m.readModel(stored, modelShape('mlp'))
  // The weight from input 400 to unit 7.
  assert.equal(parameters[7 * 784 + 400], old.parameters[400 * 100 + 7])

  for (const name of ['mlp', 'cnn'] as const) {
    const [first, second] = [join(directory, `${name}-old`), join(directory, `${name}-new`)]
    const counting = Float32Array.from({ length: m.modelOf(name).dimension }, (_, i) => i)
    await writeModel(first, m.modelOf(name), counting, { model: name })
    const converted = await m.readModel(first, modelShape(name))
    await writeModel(second, modelShape(name), converted.parameters, { model: name, format: 'pt' })
    assert.deepEqual((await m.readModel(second, m.modelOf(name))).parameters, counting)
  }
  for (const model of [m.modelOf('cnn'), modelShape('cnn')])
    await assert.rejects(m.readModel(stored, model), { code: 'MODEL_SAFETENSORS_BAD_TENSOR' })
})

test('bad IDX files give their old codes', async () => {
  const cases = [
    ['DATA_COUNT_MISMATCH', { labels: idxFile([39]) }],
    ['DATA_IDX_WRONG_MAGIC', { images: Buffer.from('this is no IDX file') }],
    ['DATA_IDX_WRONG_MAGIC', { images: idxFile([40]) }],
    ['DATA_IDX_WRONG_TYPE', { images: idxFile([40, 28, 28], 13) }],
  ] as const
  for (const [i, [code, files]] of cases.entries()) {
    const data = await writeDigits(join(directory, `bad-${i}`), files)
    const [arm] = m.defineScenario({ name: 'bad', n: 1, f: 0, task: { data }, training: { batch: 4 } }).arms
    const error = await m.runArm(arm?.settings ?? assert.fail()).catch((error: unknown) => error)
    assert.ok(m.isCoded(error), code)
    assert.equal(error.code, code)
    // A joiner's runDaemon throws today's error, and only isCoded knows its old code.
    assert.ok(m.isCoded(error.cause, code) && !m.isCodedError(error.cause, code))
    assert.ok(!m.isCoded(error.cause, 'MODEL_NO_BACKEND'))
  }
})

test('a directory in task.data serves its own peer, is never signed, and is refused in a received description', () => {
  const swarm = m.parseSwarmFile('task: { data: /data/digits }')
  assert.deepEqual(
    [swarm.dataset, swarm.settings.task.data, swarm.modelKind],
    ['/data/digits', 'own', 'reference'],
  )
  const description = formatSwarmDescription(swarm.settings)
  assert.doesNotMatch(description, /digits/)
  assert.equal(parseSwarmDescription(description).dataset, undefined)
  assert.throws(() => parseSwarmDescription(description.replace('"data":"own"', '"data":"/data/digits"')), {
    code: 'SWARM_BAD_VALUE',
  })
  assert.throws(() => m.parseSwarmFile('task: { data: minst }'), { code: 'SWARM_BAD_VALUE' })
})

test('a script file gets the values of `means` that it names', async () => {
  for (const value of ['said', 'published']) {
    const file = join(directory, `${value}.mjs`)
    const body = `if (means === '${value}') await liar.say({ ...tag, hop: 1 }, payload)`
    writeFileSync(
      file,
      `export async function script({ intents }) { for await (const { liar, means, tag, payload } of intents()) ${body} }`,
    )
    const { attack } = await readScriptFile(file)
    const { arms } = lab.defineScenario({
      name: 'means',
      attack,
      task: { data: 'quadratic' },
      training: { steps: 1 },
    })
    const lines: string[] = []
    await lab.runArm(arms[0]?.settings ?? assert.fail(), { onTrace: (line) => lines.push(line) })
    assert.ok(
      lines.some((line) => / p00[56] 1\/gradient\/value\/1/.test(line)),
      value,
    )
  }
})

test("the simulator's network and clock take and give the old fields", async () => {
  const description = { maxBytes: 1, codec: m.bytes, audience: 'all' } as const
  const { clock, network, meshes } = m.simulate({ n: 2, seed: 1, describe: () => () => description })
  const [asker = assert.fail(), holder = assert.fail()] = meshes
  const tag = { step: 1, phase: 'a', kind: 'value', hop: 3 }
  const { signal } = new AbortController()
  const seen: unknown[] = []
  network.tap(({ tag, reach, isForAll }) => seen.push([tag.hop, reach.has(1), isForAll]))
  await clock.until(holder.publish(tag, Uint8Array.of(7)))
  const answer = await clock.until(network.ask(asker, holder.self, tag, signal))
  assert.deepEqual([seen, answer.tag.hop, answer.payload], [[[3, true, true]], 3, Uint8Array.of(7)])
  assert.deepEqual(
    [...network.publications].map(({ tag }) => tag.hop),
    [3],
  )

  const happened: number[] = []
  clock.series({ length: 2, delayOf: (i) => i, happen: (i) => happened.push(i) })
  const life = { isOver: false }
  void clock
    .forMember(0, life)
    .sleep(1)
    .then(() => happened.push(-1))
  life.isOver = true
  await clock.until(clock.forMember(1).sleep(5))
  assert.deepEqual(happened, [0, 1])
})
