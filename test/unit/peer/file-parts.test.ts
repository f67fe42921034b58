/** A large first model comes in parts from all members that have it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fetchFirstModel } from '../../../src/daemon/learner/first-model.ts'
import { simulate } from '../../../src/lab/simulator/world.ts'
import type { FetchFile } from '../../../src/peer/services/member-files.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { sha256, toHex } from '../../../src/util/digest.ts'

const megabyte = 2 ** 20
const file = new Uint8Array(40 * megabyte)
for (let i = 0; i < file.length; i += 4099) file[i] = 1 + (i % 251)
const modelFile = { sha256: toHex(sha256(file)), bytes: file.length, parameters: 1 }
const { settings } = resolveSwarm({ defaults: 'plain', model: 'table', modelFile })

interface Holder {
  /** @default 1,000 */
  readonly msPerMegabyte?: number
  /** The time from which it has the file. @default 0 */
  readonly fromMs?: number
  readonly lies?: boolean
}

/** The first holder is the founder. Returns the virtual seconds, and the megabytes that each holder has sent. */
async function join(holders: readonly Holder[]) {
  const world = simulate({ n: holders.length + 1, seed: 1, describe: () => () => undefined })
  const joiner = world.meshes.at(-1) ?? assert.fail()
  const sent = holders.map(() => 0)
  const fetchFile: FetchFile = async (peer, { part: given, onBytes, signal }) => {
    const index = Number(peer.slice(1))
    const { msPerMegabyte = 1_000, fromMs = 0, lies } = holders[index] ?? assert.fail()
    const part = given ?? { bytes: new Uint8Array(file.length), length: 0, end: file.length }
    await joiner.clock.sleep(Math.max(1, fromMs - joiner.clock.now()), { signal })
    while (part.length < part.end) {
      await joiner.clock.sleep(msPerMegabyte, { signal })
      signal.throwIfAborted()
      const piece = file.subarray(part.length, Math.min(part.end, part.length + megabyte))
      part.bytes.set(lies ? new Uint8Array(piece.length) : piece, part.length)
      part.length += piece.length
      sent[index] = (sent[index] ?? 0) + piece.length / megabyte
      onBytes?.(piece.length)
    }
    signal.throwIfAborted()
    return part.bytes
  }
  const { signal } = new AbortController()
  const received = await world.clock.until(
    fetchFirstModel(joiner, settings, { fetchFile, founder: 'p000', signal }),
  )
  assert.equal(Buffer.compare(received, file), 0)
  return { seconds: Math.round(world.clock.now() / 1000), sent, blamed: world.blames.map(({ peer }) => peer) }
}

test('four members send a quarter each, in a quarter of the time', async () => {
  assert.deepEqual(await join([{}, {}, {}, {}]), { seconds: 10, sent: [10, 10, 10, 10], blamed: [] })
})

test('the founder sends all while nobody else has the file, and another member helps once it has it', async () => {
  assert.deepEqual(await join([{}, { fromMs: 1e9 }]), { seconds: 40, sent: [40, 0], blamed: [] })
  assert.deepEqual(await join([{}, { fromMs: 20_500 }]), { seconds: 31, sent: [30, 10], blamed: [] })
})

test('the others take over the part of a member that stops', async () => {
  const { seconds, sent } = await join([{}, { msPerMegabyte: 1e9 }, {}])
  assert.ok(seconds < 30, `${seconds} s`)
  assert.equal((sent[0] ?? 0) + (sent[2] ?? 0), 40)
})

test('a wrong part costs one more download, and only its sender is blamed', async () => {
  const { sent, blamed } = await join([{}, { lies: true }, {}])
  assert.deepEqual([...new Set(blamed)], ['p001'])
  assert.equal(
    sent.reduce((sum, megabytes) => sum + megabytes),
    80,
  )
})

test('the founder finishes the parts of three members that stop, while nobody else has the file', async () => {
  const [stopped, waiting] = [{ msPerMegabyte: 1e9 }, { fromMs: 1e9 }]
  const { seconds, sent } = await join([{}, stopped, stopped, stopped, ...Array(11).fill(waiting)])
  assert.equal(sent[0], 40)
  assert.ok(seconds < 80, `${seconds} s`)
})
