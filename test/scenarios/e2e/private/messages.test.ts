/** Records all that the members of a private swarm send, before encryption, and names what covers each kind of message. */

import assert from 'node:assert/strict'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'
import { AbstractStream } from '@libp2p/utils'
import { handoverFiles } from '../../../../src/daemon/recovery/handover.ts'
import type { DaemonOptions } from '../../../../src/daemon/start/options.ts'
import type { ProtocolName } from '../../../../src/gossip/wire.ts'
import { readTensorFile } from '../../../../src/model/files/model-file.ts'
import { Publisher } from '../../../../src/peer/messages/publications.ts'
import type { FileName } from '../../../../src/peer/services/member-files.ts'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { LocalSwarm } from '../../../unit/daemon/local-swarm.ts'

const noRecord = 'depends on no record'
const noise = 'is computed from noised gradients that the ledger has paid for, and from what others have sent'
const carrier = 'carries the kinds of message and file below, and their digests'

/** A new protocol or file does not compile until it has a cover here. Null: a private member must never send it. */
const protocols: Readonly<Record<ProtocolName, string | null>> = {
  admission: `keys, names, addresses and the swarm file: ${noRecord}`,
  roster: `votes: ${noRecord}`,
  process: `a random number: ${noRecord}`,
  'dial-back': `addresses: ${noRecord}`,
  hello: `step numbers: ${noRecord}, apart from computing time`,
  note: `missed steps, the name and the operator's vote, but no size: ${noRecord}, apart from computing time`,
  start: `the run's id, and who was absent at its start: ${noRecord}`,
  attestation: `a step number, and the digest of a model that ${noise}`,
  statement: `has the settings, the limit on epsilon and the steps of the notes; the rest ${noise}`,
  record: 'passes on such statements',
  study: `the states of a study's runs, and codes of errors: ${noRecord}, apart from a script's failure`,
  direct: carrier,
  inventory: carrier,
  pull: carrier,
  file: carrier,
  'packed-pull': carrier,
  'early-pull': carrier,
  mirror: carrier,
  blocks: null,
  facts: null,
  'first-model': null,
  'feature-statistics': null,
  'signed-model': null,
  datagram: null,
  results: null,
  scores: null,
  'score-copies': null,
  'own-scores': null,
  'own-score-copies': null,
  statistics: null,
}
const files: Readonly<Record<FileName, string | null>> = {
  'first-model': `the founder's file, or made from the seed and the swarm file: ${noRecord}`,
  'latest-model': noise,
  'final-weights': noise,
  'data-facts': null,
}
const covers = new Map<string, string | null>([
  ...Object.entries(protocols),
  // A file may have the name of a protocol.
  ...Object.entries(files).map(([name, cover]): [string, string | null] => [`file/${name}`, cover]),
  ['meshsub', carrier],
  ['ipfs', `libp2p's addresses and pings: ${noRecord}`],
  ['ready/word', `one byte: ${noRecord}, apart from the checks at the start`],
  ['done/word', `one byte: ${noRecord}`],
  ['gradient/commit', `the digest of an update that ${noise}`],
  ['gradient/close', 'the digest of such commitments, and whose arrived in time'],
  ['gradient/list', 'the commitments behind such a digest'],
  ['gradient/update', noise],
  ['gradient/position', noise],
  ['model/value', noise],
])

/** A category that one patient has, and an age whose digits survive in a mean. */
const secrets = ['kuru', '77.125']
const rows = Array.from({ length: 60 }, (_, i) => `77.125,${i % 2},${i === 0 ? 'kuru' : 'flu'},${i % 2}`)

const settings = {
  n: 4,
  model: 'table:hidden=4,layers=1',
  task: { data: 'own' },
  data: { kind: 'table', target: 'ill', classes: ['0', '1'] },
  training: { steps: 3 },
  agreement: { protocol: 'local-steps:local=2' },
  evaluation: { everySteps: 1 },
} satisfies SwarmInput

/** Runs a swarm, and returns the kinds of message and the bytes that its members have sent or would serve. */
async function record(
  t: TestContext,
  input: SwarmInput & { n: number },
  options: Partial<DaemonOptions> = {},
) {
  const swarm = await LocalSwarm.create(t)
  process.env.MEDOID_LEDGERS = join(swarm.directory, 'ledgers')
  const kinds = new Set<string>()
  const sent: Uint8Array[] = []
  const unpaid: string[] = []
  const { send } = AbstractStream.prototype
  t.mock.method(
    AbstractStream.prototype,
    'send',
    function (this: AbstractStream, data: Parameters<typeof send>[0]) {
      const [, family, , name] = this.protocol.split('/')
      if (family !== undefined) kinds.add(family === 'medoid' ? `${name}` : family)
      sent.push(data.slice())
      return send.call(this, data)
    },
  )
  for (const method of ['publish', 'publishAnswer'] as const) {
    const sign = Publisher.prototype[method]
    t.mock.method(
      Publisher.prototype,
      method,
      async function (this: Publisher, ...args: Parameters<typeof sign>) {
        const publication = await sign.apply(this, args)
        const { tag, from } = publication.envelope
        kinds.add(`${tag.phase}/${tag.kind}`)
        const ledger = swarm.peers.find(({ id }) => id === from)?.status.privacy?.ledger
        const rounds = ledger && (await readFile(ledger, 'utf8')).match(/"charged":2,/g)?.length
        const needsPayment = tag.kind === 'commit' || tag.kind === 'update'
        if (needsPayment && Number(rounds ?? 0) < tag.step) unpaid.push(`round ${tag.step}`)
        return publication
      },
    )
  }
  const datasets = Array.from({ length: input.n }, (_, i) => join(swarm.directory, `${i}.csv`))
  // Sites on one machine must not have the same file, which would be a copy of one site's records.
  for (const [site, path] of datasets.entries())
    await writeFile(path, ['age,fever,illness,ill', ...rows.slice(site), ...rows.slice(0, site)].join('\n'))
  const peers = await swarm.gather(input, (i) => ({
    learner: undefined,
    dataset: datasets[i],
    backend: 'cpu',
    // The minimum count would hide the rare category and the metrics, also without privacy.
    minCount: 0,
    ...options,
  }))
  for (const peer of peers) assert.equal(await swarm.outcomeOf(peer), 'done', peer.log)
  for (const { data } of peers) {
    for (const name of ['first-model', 'data-facts'] as const) {
      const file = handoverFiles(data, { read: () => [] })(name, 0, undefined, {
        peer: '',
        digest: undefined,
      })
      const served = await buffer(Readable.from(file)).catch(() => undefined)
      if (served === undefined) continue
      kinds.add(`file/${name}`)
      sent.push(served)
    }
    // A member's saved model is meant to be passed on.
    for (const name of await readdir(data))
      if (name.startsWith('model.')) sent.push(await readFile(join(data, name)))
  }
  const { envelopes } = JSON.parse(await readFile(join(peers[0]?.data ?? '', 'record.json'), 'utf8'))
  const payloads: Buffer[] = envelopes.map(({ payload = '' }) => Buffer.from(payload, 'base64'))
  const bytes = Buffer.concat([...sent, ...payloads])
  const { metadata } = await readTensorFile(join(peers[1]?.data ?? '', 'model.safetensors'))
  return {
    kinds,
    uncovered: [...kinds].filter((kind) => !covers.get(kind)).sort(),
    leaked: secrets.filter((secret) => bytes.includes(secret)),
    unpaid,
    statement: JSON.parse(`${payloads[1]}`).predicate,
    notes: Object.keys(metadata).sort(),
  }
}

test('every kind of message of a private member has a cover, and each update was paid for before it left', async (t) => {
  const data = {
    ...settings.data,
    scales: { age: [60, 20], fever: [0, 1] },
    levels: { illness: ['flu'] },
  } satisfies SwarmInput['data']
  const { kinds, uncovered, leaked, unpaid, notes, statement } = await record(t, {
    ...settings,
    data,
    privacy: { epsilon: 3 },
  })
  for (const kind of kinds) t.diagnostic(`${kind}: ${covers.get(kind)}`)
  assert.deepEqual({ uncovered, leaked, unpaid }, { uncovered: [], leaked: [], unpaid: [] })
  for (const kind of [
    'admission',
    'file',
    'file/first-model',
    'gradient/commit',
    'gradient/update',
    'model/value',
  ])
    assert.ok(kinds.has(kind), kind)
  assert.deepEqual(statement.privacy, { epsilon: 3, delta: 1e-5, isDeclared: false })
  assert.equal(
    `${Object.keys(statement).sort()}`,
    'changes,firstWeights,meaning,medoid,members,privacy,roster,scripts,signedAt,step,swarm,watched',
  )
  for (const { meanWeight, ...member } of statement.members)
    assert.equal(`${Object.keys(member)}`, 'peer,rounds,trained,ignored,faults')
  assert.deepEqual(notes, [
    'format',
    'loss',
    'model',
    'needsCalibration',
    'producer',
    'samples',
    'seed',
    'step',
    'steps',
    'swarm',
  ])
})

test('without privacy, the same recorder finds facts, metrics and the rare category', async (t) => {
  const { uncovered, leaked, unpaid } = await record(t, settings, { publishMetrics: true })
  for (const kind of ['file/data-facts', 'data/said', 'results'])
    assert.ok(uncovered.includes(kind), `${uncovered}`)
  assert.deepEqual(leaked, secrets)
  assert.ok(unpaid.length > 0)
})
