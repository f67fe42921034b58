/** An exchange of vectors of three chunks over sockets, among members that keep payloads in files. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { type AgreementWait, averagingAgreement } from '../../../src/agreement/averaging-agreement.ts'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { chunkBytes } from '../../../src/gossip/chunks.ts'
import { synchronousWait } from '../../../src/messaging/exchange.ts'
import { describeLearn } from '../../../src/protocols/learn-row.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { scratchFor } from '../../harness/scratch.ts'
import { connectAll, newKeys, rosterOf, startNode, stop } from './loopback.ts'

const d = 700_001
const tag = { step: 1, phase: 'gradient', kind: 'value', round: 0 }
const rule = parseAgreementRule('arc>caf')
const vectorOf = (member: number) => new Float32Array(d).map((_, k) => (k % (7 + member)) - member)

/** Three honest members, and a liar whose files pass through `onRead`. */
async function open(t: TestContext, onRead: (offset: number) => void = () => {}) {
  t.after(() => stop(nodes))
  const scratch = scratchFor(t)
  const create = () => {
    const file = scratch.create()
    const { readLater = assert.fail() } = file
    file.readLater = async (offset, into) => {
      onRead(offset)
      await readLater(offset, into)
    }
    return file
  }
  const keys = await newKeys(4)
  const options = { describe: describeLearn(d), hostLimits: { handshakeTimeoutMs: 60_000 } }
  const nodes = await Promise.all(
    keys.map((key, i) =>
      startNode(key, rosterOf(keys), {
        ...options,
        scratch: i === 0 ? Object.assign(scratchFor(t), { create }) : scratch,
      }),
    ),
  )
  await connectAll(nodes.map(({ host }) => host))
  const [liar = assert.fail(), ...honest] = nodes
  const assertLiarIgnored = async (wait: AgreementWait) => {
    const reports = honest.map(({ mesh }, i) =>
      averagingAgreement(mesh, vectorOf(i), { ...tag, rounds: 1, rule, f: 1, wait, signal: t.signal }),
    )
    for (const { after, missing } of await Promise.all(reports)) {
      assert.deepEqual(missing, [liar.mesh.self])
      assert.deepEqual(after, rule.aggregate([0, 1, 2].map(vectorOf), 1))
    }
  }
  return { liar: liar.mesh, honest, assertLiarIgnored }
}

test('a vector with NaN in its middle counts in no block, and its sender is blamed', async (t) => {
  const { liar, honest, assertLiarIgnored } = await open(t)
  await liar.publish(tag, bytesOf(vectorOf(3).with(350_000, Number.NaN)))
  await assertLiarIgnored(synchronousWait({ deadlineMs: 600_000, missLimit: 2 }, { f: 1, canAdapt: false }))
  for (const { faults } of honest)
    assert.deepEqual(faults, [{ peer: liar.self, kind: 'CODEC_NOT_FINITE', tag }])
})

test('a vector whose sender stops before the last chunk counts in no block', async (t) => {
  let isAnnounced = false
  const stopped = Promise.withResolvers<void>()
  const { liar, assertLiarIgnored } = await open(t, (offset) => {
    if (offset < 2 * chunkBytes) return
    // The first read is for the digest.
    if (!isAnnounced) {
      isAnnounced = true
      return
    }
    stopped.resolve()
    throw new Error('the liar stops')
  })
  await liar.publish(tag, bytesOf(vectorOf(3)))
  await stopped.promise
  await assertLiarIgnored({ policy: 'quorum' })
})
