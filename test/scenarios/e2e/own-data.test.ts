/** Swarms that train a model on the members' own data, started as a user starts them. */
import assert from 'node:assert/strict'
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { seededRandom } from '../../../src/util/prng.ts'
import { MedoidProcess, readReport, startSwarm, temporaryDirectory } from './daemons.ts'

const own = ['task.data=own']

/** Patients, who are ill depending on their age and on the ward. */
function patients(member: number): string {
  const random = seededRandom(member, 'patients')
  const wards = { north: 1, south: -1, west: 0 }
  const rows = Array.from({ length: 200 }, () => {
    const [ward = '', effect = 0] = Object.entries(wards)[random.below(3)] ?? []
    const age = 60 + 20 * (random.uniform() - 0.5)
    return `${age},${ward},${(age - 60) / 10 + effect > 0 ? 'ill' : 'well'}`
  })
  return ['age,ward,outcome', ...rows].join('\n')
}

test('three members learn from tables with spellings of their own, although a fourth one attacks', async () => {
  const directory = await temporaryDirectory()
  const common = join(directory, 'common.csv')
  await writeFile(common, patients(4))
  const files = [
    patients(0),
    `${patients(1).toUpperCase()}\n70,NORTH,DEAD`,
    `Ward list\n${patients(2)}\n71,attic,dead`.replaceAll(',', ';').replaceAll('.', ','),
    patients(3).replace(/\b(?:north|south|west)\b/g, (ward) => `${ward[0]?.toUpperCase()}${ward.slice(1)}`),
  ]
  const flags = await Promise.all(
    files.map(async (text, member) => {
      const file = join(directory, `patients-${member}.csv`)
      await writeFile(file, text)
      return [
        '--dataset',
        file,
        '--common-test',
        common,
        '--no-baseline',
        // Two members have the third class in one row each.
        ...['--min-count', '1'],
        ...(member === 3 ? ['--attack', 'sign-flip:scale=10'] : []),
      ]
    }),
  )
  const settings = [
    ...own,
    ...['model=table:hidden=16', 'data.kind=table', 'data.target=outcome', 'data.classes=[ill, well]'],
    ...['training.steps=8', 'training.batch=32'],
  ]
  const { peers, data } = await startSwarm(4, settings, flags)
  for (const peer of peers) await peer.succeeds()
  for (const member of data.slice(0, 3)) {
    const { evaluation } = await readReport(member)
    assert.ok((evaluation?.accuracy ?? 0) > 0.8, JSON.stringify(evaluation))
    assert.deepEqual([evaluation?.samples, evaluation?.common?.samples], [20, 200])
    assert.deepEqual(
      evaluation?.common?.byClass?.map(({ name }) => name),
      ['ill', 'well'],
    )
  }
  // The founder learns of the class that it has not listed.
  assert.match(`${peers[0]?.errors}`, /members have the classes "DEAD".*data\.classes/)
  assert.deepEqual(
    peers.map(({ errors }) => /does not know the categories (.*?) of/.exec(errors)?.[1]),
    [undefined, undefined, '"attic"', undefined],
  )
})

/** A file in NumPy's format, with `shape` and little-endian numbers of the type `descr`. */
function npy(descr: string, shape: readonly number[], numbers: Float32Array | Int32Array): Uint8Array {
  const header = `{'descr': '${descr}', 'fortran_order': False, 'shape': (${shape.join(', ')},), }`
  const length = 64 * Math.ceil((header.length + 11) / 64) - 10
  const start = Buffer.from(`\x93NUMPY\x01\x00\0\0${header.padEnd(length - 1)}\n`, 'latin1')
  start.writeUInt16LE(length, 8)
  return Buffer.concat([start, new Uint8Array(numbers.buffer)])
}

test('members learn from raw series with the settings of init, and predict in their unit', async () => {
  const directory = await temporaryDirectory()
  const load = (hour: number) => 500 + 120 * Math.sin((hour * Math.PI) / 12)
  const windows = (length: number, from: number) =>
    Float32Array.from({ length: 240 * length }, (_, i) => load(from + Math.floor(i / length) + (i % length)))
  await writeFile(join(directory, 'x.npy'), npy('<f4', [240, 12], windows(12, 0)))
  await writeFile(join(directory, 'label.npy'), npy('<f4', [240, 2], windows(2, 12)))
  const flags = ['--dataset', directory, '--no-baseline']
  // The files show that the kind is arrays.
  const settings = [...own, 'f=0', 'model=mlp:hidden=16', 'data.predict=number', 'training.steps=6']
  const { peers, data } = await startSwarm(2, settings, [flags, flags])
  for (const peer of peers) await peer.succeeds()
  const [, joiner = ''] = data
  const { evaluation } = await readReport(joiner)
  // A constant has an error of 77.
  assert.ok((evaluation?.metrics?.meanAbsoluteError ?? 77) < 25, JSON.stringify(evaluation))
  const predict = new MedoidProcess(directory, 'predict', joiner, join(directory, 'x.npy'))
  await predict.succeeds()
  const [, first, second] = predict.output.split('\n')[7]?.split(',') ?? []
  assert.ok(
    Math.abs(Number(first) - load(18)) < 50 && Math.abs(Number(second) - load(19)) < 50,
    `${first}, ${second}`,
  )
})

test('a member without the model receives the ONNX file that the founder exported from PyTorch', async () => {
  const directory = await temporaryDirectory()
  const source = new URL('../../fixtures/vectors/gradients/file-dynamic-batch.onnx', import.meta.url)
  const model = join(directory, 'own.onnx')
  await copyFile(fileURLToPath(source), model)
  const random = seededRandom(1, 'arrays')
  const classes = Int32Array.from({ length: 60 }, (_, i) => i % 3)
  const inputs = Float32Array.from({ length: 60 * 12 }, () => random.uniform())
  await writeFile(join(directory, 'x.npy'), npy('<f4', [60, 3, 4], inputs))
  await writeFile(join(directory, 'label.npy'), npy('<i4', [60], classes))
  const flags = ['--dataset', directory, '--no-baseline']
  const settings = [...own, 'f=0', 'data.kind=arrays', 'training.steps=3', 'training.batch=8']
  const { peers, data } = await startSwarm(2, [...settings, `model=${model}`], [flags, flags])
  for (const peer of peers) await peer.succeeds()
  const [founder = '', joiner = ''] = data
  assert.equal((await readReport(joiner)).swarm.model, 'own.onnx')
  const read = (member: string, name: string) => readFile(join(member, name))
  assert.deepEqual(await read(joiner, 'first-model.onnx'), await read(founder, 'first-model.onnx'))
  assert.deepEqual(await read(joiner, 'model.onnx'), await read(founder, 'model.onnx'))
  assert.notDeepEqual(await read(joiner, 'model.onnx'), await read(joiner, 'first-model.onnx'))
})
