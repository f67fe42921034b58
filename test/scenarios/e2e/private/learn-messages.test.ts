/** Records what the members of a LEARN swarm send, before encryption, and compares it with the privacy guide's table. */
import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { AbstractStream } from '@libp2p/utils'
import type { DaemonOptions } from '../../../../src/daemon/start/options.ts'
import { startTrainer } from '../../../../src/model/trainer/trainer.ts'
import { Publisher } from '../../../../src/peer/messages/publications.ts'
import { newSwarm, withFlagDefaults } from '../../../../src/settings/init/new-swarm.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { pageOf, section } from '../../../harness/markdown.ts'
import { LocalSwarm } from '../../../unit/daemon/local-swarm.ts'
import { normalisedTrainer } from '../../../unit/model/trainer/line-trainer.ts'

/** Words of the guide, and the protocols and kinds of signed message that they disclose. */
const disclosures: Readonly<Record<string, readonly string[]>> = {
  'your id, name, partition, addresses and votes': ['ipfs', 'admission', 'roster', 'process'],
  'your activity': ['note', 'hello', 'data/word', 'ready/word', 'done/word'],
  'whom you missed': ['start'],
  'your gradient': ['gradient/value'],
  'the whole model': ['model/value', 'file'],
  "your model's hash": ['attestation'],
  'which parts of the initial model': ['blocks', 'first-model'],
  'your classes and categories': ['data/said', 'data/view', 'data/king', 'data/done'],
  'signed statement': ['statement', 'record'],
}

/** These protocols only carry the signed messages. */
const carriers = ['meshsub', 'direct', 'inventory', 'pull', 'packed-pull', 'early-pull', 'mirror']

/** Collects the kinds of message that this process sends, each with the text of its unsigned frames. */
function recordMessages(t: TestContext): Map<string, string> {
  const sent = new Map<string, string>()

  const { send } = AbstractStream.prototype
  function recordFrame(this: AbstractStream, data: Parameters<typeof send>[0]): boolean {
    const [, family, , name] = this.protocol.split('/')
    const kind = family === 'medoid' ? name : family
    if (kind !== undefined) sent.set(kind, `${sent.get(kind) ?? ''}${Buffer.from(data.slice())}`)
    return send.call(this, data)
  }
  t.mock.method(AbstractStream.prototype, 'send', recordFrame)

  const { publish } = Publisher.prototype
  async function recordTag(this: Publisher, ...args: Parameters<typeof publish>) {
    const publication = await publish.apply(this, args)
    const { phase, kind } = publication.envelope.tag
    sent.set(`${phase}/${kind}`, '')
    return publication
  }
  t.mock.method(Publisher.prototype, 'publish', recordTag)

  return sent
}

/** Trains a swarm, checks what holds for every kind of model, and returns the text of the members' notes. */
async function checkRun(
  t: TestContext,
  settings: readonly string[],
  memberOptions: (directory: string) => Promise<Partial<DaemonOptions>>,
): Promise<string> {
  const sent = recordMessages(t)
  const local = await LocalSwarm.create(t)
  const swarm = newSwarm(settings)

  const founder = await local.start({ kind: 'found', swarm }, await memberOptions(local.directory))
  while (local.peers.length < swarm.settings.n)
    await local.start(founder.invitation, await memberOptions(local.directory))
  for (const peer of local.peers) assert.equal(await local.outcomeOf(peer), 'done', peer.log)

  const known = new Set([...Object.values(disclosures).flat(), ...carriers])
  const undisclosed = [...sent.keys()].filter((kind) => !known.has(kind))
  assert.deepEqual(undisclosed, [], 'describe these messages in docs/guides/privacy.md')
  assert.ok(sent.has('gradient/value') && sent.has('model/value'))

  const { envelopes } = JSON.parse(await readFile(join(founder.data, 'record.json'), 'utf8'))
  const statement = Buffer.from(envelopes[0].payload, 'base64').toString()
  for (const member of JSON.parse(statement).predicate.members) assert.equal(member.size, undefined)

  const notes = sent.get('note') ?? ''
  assert.doesNotMatch(notes, /"models"/)
  assert.doesNotMatch([...sent.values()].join(), /"measurement"/)
  return notes
}

test('the guide names every kind of message', () => {
  const { text } = section(pageOf('docs/guides/privacy.md'), 'What the other members receive')
  for (const words of Object.keys(disclosures)) assert.ok(text.includes(words), words)
})

test('a built-in model sends its training time, but no size', async (t) => {
  const table = ['model=table:hidden=4,layers=1', 'task.data=own', 'data.target=ill']
  const pair = withFlagDefaults([...table, 'n=2', 'f=0', 'training.steps=2'], { learn: 'mda' })
  const rows = Array.from({ length: 60 }, (_, i) => `${i % 7},${i % 2}`)

  const notes = await checkRun(t, pair, async (directory) => {
    const dataset = join(directory, `${crypto.randomUUID()}.csv`)
    await writeFile(dataset, ['age,ill', ...rows].join('\n'))
    return { learner: undefined, dataset, backend: 'cpu' }
  })

  assert.deepEqual(new Set(notes.match(/"size":\w+/g)), new Set(['"size":0']))
  assert.match(notes, /"trainingMs"/)
})

test('a script under a round limit sends its training time and its size', async (t) => {
  const limited = ['model=3', 'training.steps=2', 'synchrony.roundLimitMs=600000']
  const command = normalisedTrainer({ trained: { samples: 4321, metrics: { loss: 1 } } })

  const notes = await checkRun(t, withFlagDefaults(limited, { learn: 'median', script: true }), async () => {
    const learner = await startTrainer({ command, log: silentLog, signal: t.signal })
    t.after(() => learner.abort())
    return { learner }
  })

  assert.match(notes, /"size":4321/)
  assert.match(notes, /"trainingMs"/)
})
