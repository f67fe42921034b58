import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fixedOptimiserState } from '../../../../src/agreement/step-report.ts'
import { downloadAttested } from '../../../../src/daemon/recovery/download-attested.ts'
import { modelBytes } from '../../../../src/daemon/recovery/handover.ts'
import { attestationOf } from '../../../../src/daemon/recovery/model-digest.ts'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import { ServedModels } from '../../../../src/daemon/recovery/served-models.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'

const dimension = 250_001
const vector = (first: number) => new Float32Array(dimension).map((_, i) => first + i)
const modelOf = (step: number): StepModel => ({
  step,
  parameters: vector(step),
  optimiserState: fixedOptimiserState([bytesOf(vector(-step))]),
})
const [wanted, later] = [modelOf(5), modelOf(6)]

interface Sender {
  readonly mbitPerSecond: number
  readonly forges?: boolean
}

/** The link is down during `outage`, at whose start the senders complete another round. */
async function download(senders: readonly Sender[], [downAt, upAt] = [Number.POSITIVE_INFINITY, 0]) {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const peers = senders.map((_, i) => `${i}`)
  const isDown = () => clock.now() >= downAt && clock.now() < upAt
  const servers = senders.map(
    () => new ServedModels({ latest: () => (clock.now() < downAt ? wanted : later) }),
  )
  let bytes = 0
  const model = await virtual.until(
    downloadAttested(peers, once.attested, {
      ...{ dimension, stateVectors: 1, f: 1, onMissing() {}, graceMs: 2_500, clock },
      signal: new AbortController().signal,
      holders: {
        connected: () => (isDown() ? [] : peers),
        async fetch(peer, signal, { digest, download } = assert.fail()) {
          const { mbitPerSecond, forges } = senders[Number(peer)] ?? assert.fail()
          for (const piece of servers[Number(peer)]?.read('self', download.length, digest) ?? []) {
            await clock.sleep(isDown() ? 1e9 : piece.length / (125 * mbitPerSecond), { signal })
            signal.throwIfAborted()
            download.append(forges ? new Uint8Array(piece.length) : piece)
            bytes += piece.length
          }
          return download.model()
        },
      },
    }),
  )
  return { attested: model && (await attestationOf(model)), copies: bytes / modelBytes(dimension, 1) }
}

const once = { attested: await attestationOf(wanted), copies: 1 }

test('on the slowest allowed link, no byte is downloaded twice', async () => {
  assert.deepEqual(await download([{ mbitPerSecond: 1 }]), once)
  assert.deepEqual(await download([{ mbitPerSecond: 1 }, { mbitPerSecond: 1 }]), once)
})

test('a download goes on after an outage of an hour, although the senders have a newer model by then', async () => {
  assert.deepEqual(await download([{ mbitPerSecond: 4 }, { mbitPerSecond: 4 }], [2_000, 3_600_000]), once)
})

test('an attacker that forges a part costs one more copy, and the honest sender is not blamed', async () => {
  const senders = [{ mbitPerSecond: 0.5, forges: true }, { mbitPerSecond: 10 }]
  assert.deepEqual(await download(senders), { ...once, copies: 2 })
})

test('after a forgery, many honest senders on a slow link cost less than three further copies', async () => {
  const honest = Array.from({ length: 6 }, () => ({ mbitPerSecond: 2 }))
  const { attested, copies } = await download([{ mbitPerSecond: 10, forges: true }, ...honest])
  assert.deepEqual(attested, once.attested)
  assert.ok(copies < 4, `${copies} copies`)
})

test('an attacker that trickles is given up', async () => {
  assert.equal((await download([{ mbitPerSecond: 0.05 }])).attested, undefined)
})

test('a slow forger cannot spoil a second copy of a slow honest sender', async () => {
  const { attested, copies } = await download([{ mbitPerSecond: 0.5, forges: true }, { mbitPerSecond: 1 }])
  assert.deepEqual(attested, once.attested)
  // The spoiled copy, one unfinished turn of each sender, and the true copy.
  assert.ok(copies < 4, `${copies} copies`)
})

test('a member does not pass on a blend of old and new models', () => {
  const served = new ServedModels({ latest: () => ({ ...wanted, isBlend: true }) })
  assert.throws(() => served.read('asker', 0).next(), /no trained model/)
})
