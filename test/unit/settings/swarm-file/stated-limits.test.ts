/** Limits of docs/reference/LIMITS.md that an operator's input can exceed. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { members } from '../../../../src/cli/swarm/members.ts'
import { requireRoomForColumns } from '../../../../src/daemon/learner/founder-data.ts'
import { LabelChecker } from '../../../../src/data/label-check.ts'
import { createSigner } from '../../../../src/peer/identity.ts'
import { sealEnvelope, storedEnvelopeSchema } from '../../../../src/results/record/envelope.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'

const range = (length: number) => [...Array(length).keys()]

test('a swarm has at most 4,096 embedding tables', () => {
  const agreement = { protocol: 'local-steps', rule: 'lenient>clamp' }
  const parse = (count: number) =>
    resolveSwarm({ defaults: 'plain', agreement, lookupTables: range(count).map((i) => `table${i}`) })
  assert.equal(parse(4096).settings.lookupTables?.length, 4096)
  assert.throws(() => parse(4097), { code: 'SWARM_BAD_VALUE' })
})

test('a founder whose columns do not fit into the signed settings is refused', () => {
  const { settings } = resolveSwarm({})
  const requireRoom = (count: number) => {
    const inputs = range(count).map((i) => `${i}`.padStart(100, 'x'))
    requireRoomForColumns({ ...settings, data: { ...settings.data, inputs } }, undefined)
  }
  requireRoom(4000)
  assert.throws(() => requireRoom(5300), /SWARM_BAD_VALUE.*at most 524288 bytes/)
})

test('a vote for more than a week of patience is refused', async () => {
  const flags = { data: 'unused', json: false, outsideProof: false }
  await assert.rejects(members(['patience', '169h'], flags, assert.fail), /COMMAND_BAD_OPTION.*at most 7d/)
})

test('the label check compares the 100 most frequent classes', () => {
  const classes = range(101)
  const checker = new LabelChecker({ isExclusive: true, names: classes.map(String), mask: [], stride: 1 })
  // Class 0 is the rarest, and the only one whose scores are wrong.
  const labels = classes.flatMap((label) => Array<number>(label === 0 ? 20 : 21).fill(label))
  const scores = labels.flatMap((label) =>
    classes.map((column) => (column === label ? Math.sign(label - 0.5) : 0)),
  )
  checker.add(scores, labels)
  assert.partialDeepStrictEqual(checker.result().pairs, { count: (100 * 99) / 2, auc: 1 })
})

test('an envelope has at most 64 signatures', async () => {
  const key = await generateKeyPair('Ed25519')
  const envelope = sealEnvelope({}, `${peerIdFromPrivateKey(key)}`, createSigner(key))
  const isRead = (count: number) =>
    storedEnvelopeSchema.safeParse({ ...envelope, signatures: Array(count).fill(envelope.signatures[0]) })
      .success
  assert.deepEqual([isRead(64), isRead(65)], [true, false])
})

test('a swarm has at most 256 members', () => {
  assert.equal(resolveSwarm({ defaults: 'plain', n: 256 }).settings.n, 256)
  assert.throws(() => resolveSwarm({ defaults: 'plain', n: 257 }), { code: 'SWARM_BAD_VALUE' })
})

test('the settings cannot name an initial model of 2 GiB', () => {
  const withModelOf = (bytes: number) => resolveSwarm({ defaults: 'plain', modelFile: { bytes } })
  assert.equal(withModelOf(2 ** 31 - 1).settings.modelFile.bytes, 2 ** 31 - 1)
  assert.throws(() => withModelOf(2 ** 31), /SWARM_BAD_VALUE.*modelFile.bytes/)
})

test('the window of the default protocol has at least 8 rounds', () => {
  const windowFor = (window: number) =>
    resolveSwarm({ defaults: 'plain', agreement: { protocol: 'local-steps' }, limits: { window } }).window
  assert.deepEqual([2, 9].map(windowFor), [8, 9])
})

test('the label check keeps 200 samples of a class', () => {
  const checker = new LabelChecker({ isExclusive: true, names: ['a', 'b'], mask: [], stride: 1 })
  const labels = range(350).map((i) => Number(i < 50))
  checker.add(labels, labels)
  assert.equal(checker.result().records, 200 + 50)
})
