/** The records that daemons save, for each kind of model. */
import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { verifyRecord } from '../../../src/cli/verify/verify.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { encodeSafetensors } from '../../../src/model/files/safetensors.ts'
import { readGraph } from '../../../src/model/graph/read.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { checkRecord } from '../../../src/results/record/check-record.ts'
import { digestOfFile, digestOfTensors } from '../../../src/results/record/weights.ts'
import type { SwarmInput } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { normalisedModel } from '../results/record/normalised-model.ts'
import { founding, type LocalPeer, LocalSwarm } from './local-swarm.ts'

const settings = { n: 4, training: { steps: 3, momentum: 0 } } satisfies SwarmInput
const textOf = ({ data }: LocalPeer) => readFile(join(data, 'record.json'), 'utf8')
const findingsOf = async (peer: LocalPeer) => checkRecord(JSON.parse(await textOf(peer)), 'record.json')
const subjectsOf = async (peer: LocalPeer) =>
  JSON.stringify(
    JSON.parse(await textOf(peer)).envelopes.map(({ payload = '' }) => JSON.parse(atob(payload)).subject),
  )

async function finish(swarm: LocalSwarm, peers: readonly LocalPeer[]): Promise<void> {
  for (const peer of peers) assert.equal(await swarm.outcomeOf(peer), 'done', peer.log)
}

test('all members save the same record, which a later start keeps', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const peers = await swarm.gather(settings)
  await finish(swarm, peers)
  const [first] = peers as [LocalPeer]
  const text = await textOf(first)
  assert.deepEqual(await Promise.all(peers.map(textOf)), [text, text, text, text])
  const { models, firstWeights, members } = await findingsOf(first)
  const signers = peers.map(({ id }) => id).sort()
  const summary = { path: join(first.data, 'record.json'), digest: models[0]?.weights, signers, needed: 2 }
  assert.deepEqual(first.status.record, summary)
  assert.equal(
    firstWeights,
    await digestOfTensors([{ name: 'parameters', shape: [8], values: new Float32Array(8) }]),
  )
  for (const { observed } of members) assert.deepEqual(observed.rounds, [[1, 3]])
  assert.ok((await subjectsOf(first)).includes(await digestOfFile(join(first.data, 'model.safetensors'))))

  const countersigned = text.replace('"}]', '"},{"sig":"AAAA"}]')
  await writeFile(summary.path, countersigned)
  await writeFile(join(first.data, 'journal.json'), '{')
  const again = await swarm.resume(first)
  await finish(swarm, [again])
  assert.deepEqual([await textOf(again), again.status.record], [countersigned, summary])
})

test('the subject of a statement has only digests that identify the model', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const founder = await swarm.start(founding({ ...settings, n: 2, f: 0 }))
  await swarm.start(founder.invitation)
  await finish(swarm, swarm.peers)
  for (const peer of swarm.peers) {
    assert.doesNotMatch(await subjectsOf(peer), /meaning/)
    assert.match(await verify(peer, join(founder.data, 'model.safetensors')), /Accepted: 2 members/)
  }
})

test('if all models differ, members still vouch for one', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const peers = await swarm.gather(settings, (i) => {
    const center = new Float32Array(8).fill(1)
    const learner = quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.5 } })
    const parameters = async () => (await learner.parameters()).map((x) => x + i ** 2 / 1000)
    return { learner: { ...learner, parameters } }
  })
  await finish(swarm, peers)
  for (const peer of peers) {
    const { models } = await findingsOf(peer)
    assert.deepEqual(
      models.map(({ savedBy }) => savedBy.length),
      [1, 1, 1, 1],
    )
    assert.ok(Number(models[0]?.vouching) > 1)
  }
  const { takeFrom = [] } = peers[3]?.status.record ?? {}
  assert.deepEqual(
    takeFrom.toSorted(),
    peers
      .slice(0, 3)
      .map(({ id }) => id)
      .sort(),
  )
})

async function verify(peer: LocalPeer, model: string, lines: string[] = []): Promise<string> {
  const { roster } = await findingsOf(peer)
  await verifyRecord(join(peer.data, 'record.json'), model, { json: false, roster }, (line) =>
    lines.push(line),
  )
  return lines.join('\n')
}

test('a trusted server vouches alone for its model', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const founder = await swarm.start(
    founding({ ...settings, n: 5, agreement: { protocol: 'aggregathor', rule: 'multikrum' } }),
  )
  for (let i = 0; i < 5; i++) await swarm.start(founder.invitation)
  await finish(swarm, swarm.peers)
  const server = swarm.peers.find(({ status }) => status.role === 'server') ?? assert.fail()
  assert.deepEqual([server.status.record?.signers, server.status.record?.needed], [[server.id], 1])
  for (const { data } of swarm.peers)
    assert.match(await verify(server, join(data, 'model.safetensors')), /Accepted/)
})

async function trainOnTables(t: TestContext, nameOrFile: string | Uint8Array) {
  const swarm = await LocalSwarm.create(t)
  const model = typeof nameOrFile === 'string' ? nameOrFile : join(swarm.directory, 'start.onnx')
  if (typeof nameOrFile !== 'string') await writeFile(model, nameOrFile)
  const dataset = (member: number) => join(swarm.directory, `${member}.csv`)
  for (let member = 0; member < 4; member++) {
    const rows = Array.from(
      { length: 40 },
      (_, i) => `${i + (member === 0 ? 60 : member / 8)},${(i * 7) % 11}.5,${i < 20 ? 'no' : 'yes'}`,
    )
    await writeFile(dataset(member), ['a,b,ill', ...rows].join('\n'))
  }
  const own = { model, task: { data: 'own' }, data: { kind: 'table', target: 'ill' } } satisfies SwarmInput
  const peers = await swarm.gather({ ...settings, ...own }, (i) => ({
    learner: undefined,
    dataset: dataset(i),
    backend: 'cpu',
    name: `Site ${i}`,
  }))
  await finish(swarm, peers)
  return peers as [LocalPeer, LocalPeer]
}

test("any member's ONNX file is accepted, unless its graph or its classes have changed", async (t) => {
  const [first, second] = await trainOnTables(t, 'table:hidden=4')
  const path = join(second.data, 'model.onnx')
  assert.match(await verify(first, path), /Accepted: 4 members/)
  assert.ok((await findingsOf(first)).firstWeights)
  // The file has no result of its site, so members write the same bytes.
  assert.equal(await digestOfFile(path), await digestOfFile(join(first.data, 'model.onnx')))
  const bytes = await readFile(path)
  await writeFile(path, Buffer.from(bytes.toString('latin1').replace('Relu', 'Tanh'), 'latin1'))
  await assert.rejects(verify(first, path), { code: 'RECORD_OTHER_MODEL' })
  for (const file of [path, join(second.data, 'model.safetensors')]) {
    await writeFile(path, bytes)
    assert.match(await verify(first, file), /Accepted: 4 members/)
    const swapped = (await readFile(file, 'latin1')).replace(/no(\\?",\\?")yes/, 'yes$1no')
    await writeFile(file, swapped, 'latin1')
    await assert.rejects(verify(first, file), { code: 'RECORD_OTHER_MODEL' })
  }
  await writeFile(path, bytes.subarray(0, 100))
  await assert.rejects(verify(first, path), { code: 'RECORD_UNREADABLE' })
})

test('one member vouches for its own statistics of batch normalisation, and all for the agreed ones', async (t) => {
  const peers = await trainOnTables(t, normalisedModel())
  const [first, second] = peers
  const path = join(second.data, 'model.safetensors')
  for (const kind of ['safetensors', 'onnx']) {
    const lines: string[] = []
    await assert.rejects(verify(first, join(second.data, `model.${kind}`), lines), {
      code: 'RECORD_NOT_ACCEPTED',
    })
    assert.match(
      lines.join('\n'),
      /\nConsistent, with one site's statistics: 1 member vouches .*\(Site 1\), and 4 for its weights/,
    )
    assert.match(await verify(first, join(second.data, `agreed.${kind}`)), /\nAccepted: 4 members/)
  }
  // The first site's measurements have an offset.
  await assert.rejects(verify(first, join(first.data, 'model.onnx')), { code: 'RECORD_TOO_FEW' })
  const { tensors, metadata } = await readTensorFile(path)
  const [name] = JSON.parse(metadata.ownStatistics ?? '')
  const statisticIn = async (...path: string[]) =>
    Number(readGraph(await readFile(join(...path))).initializers.get(name)?.data[0])
  const all = await Promise.all(peers.map(({ data }) => statisticIn(data, 'model.onnx')))
  const [, low = 0, high = 0] = all.sort((a, b) => a - b)
  assert.ok(low < high && Math.abs((await statisticIn(first.data, 'agreed.onnx')) - (low + high) / 2) < 1e-6)
  const changed = tensors.map((one) =>
    one.name === name ? { ...one, values: one.values.map((x) => x + 1) } : one,
  )
  await writeFile(path, encodeSafetensors({ tensors: changed, metadata }))
  await assert.rejects(verify(first, path), { code: 'RECORD_OTHER_MODEL' })
})
