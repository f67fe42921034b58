/**
 * Fetching from servers that attack, stall, are slow, leave or have nothing. The servers are scripted; there are no
 * sockets.
 */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Uint8ArrayList } from 'uint8arraylist'
import { chunkAt, chunkBytes, hashPayload, payloadDigest } from '../../../../src/gossip/chunks.ts'
import { packChunk } from '../../../../src/gossip/packing.ts'
import type { FaultKind } from '../../../../src/messaging/fault.ts'
import { defaultWireLimits } from '../../../../src/peer/limits/pulls.ts'
import { type FetchOptions, fetchPayload } from '../../../../src/peer/pull/fetcher.ts'
import { heapMemory, StepMemory, Transfer } from '../../../../src/peer/pull/payload.ts'
import type { RequestOutcome } from '../../../../src/peer/pull/pull-client.ts'
import { loadBytes } from '../../../../src/util/stored-data.ts'

const payload = new Uint8Array(3 * chunkBytes + 10).map((_, i) => (i * 7 + (i >> 13)) & 0xff)
const hashes = hashPayload(payload)
const envelope = {
  rosterDigest: new Uint8Array(32),
  from: 'origin',
  tag: { step: 1, phase: 'note', kind: 'value', round: 0 },
  digest: payloadDigest(hashes, payload.byteLength),
  byteLength: payload.byteLength,
}

const memory = new StepMemory(heapMemory)
const chunkOf = (index: number) => new Uint8ArrayList(chunkAt(payload, index))

/** What a server does when it is asked for the missing chunks. */
type Script = (
  transfer: Transfer,
  signal: AbortSignal,
) => RequestOutcome<void> | Promise<RequestOutcome<void>>

/** Serves up to `count` chunks, then ends with `otherwise`. */
const serves =
  (count: number, otherwise: RequestOutcome<void> = { end: 'nothing' }): Script =>
  (transfer) => {
    assert.ok(transfer.acceptHashes(hashes))
    for (let served = 0; transfer.complete === undefined; served++) {
      if (served === count) return otherwise
      assert.ok(transfer.acceptChunk(transfer.nextChunk, chunkOf(transfer.nextChunk)))
    }
    return { end: 'done', value: undefined }
  }
const servesAll = serves(Number.POSITIVE_INFINITY)
const wrongChunk: RequestOutcome<void> = { end: 'fault', kind: 'PULL_WRONG_CHUNK' }

/** Fetches from `servers`. Each script is for one request, and the last one repeats. */
async function run(
  servers: Readonly<Record<string, readonly Script[]>>,
  options: Partial<FetchOptions> = {},
) {
  const visits: string[] = []
  const faults: [string, FaultKind][] = []
  const stalled: string[] = []
  const patience: number[] = []
  const pauses: number[] = []
  const fetched = await fetchPayload(new Transfer(envelope, memory), {
    limits: defaultWireLimits,
    servers: () => Object.keys(servers),
    pull: async (server, transfer, chunkTimeoutMs, signal) => {
      const before = visits.filter((visit) => visit === server).length
      visits.push(server)
      patience.push(chunkTimeoutMs)
      const scripts = servers[server] ?? []
      const script = scripts[Math.min(before, scripts.length - 1)]
      assert.ok(script !== undefined)
      return script(transfer, signal)
    },
    keepsPace: () => false,
    onFault: (server, kind) => faults.push([server, kind]),
    onStalled: (server) => stalled.push(server),
    pause: async (ms) => {
      pauses.push(ms)
    },
    signal: new AbortController().signal,
    ...options,
  })
  assert.equal(Buffer.compare(loadBytes(fetched.bytes), payload), 0)
  return { visits, faults, stalled, patience, pauses }
}

test('a payload comes from the first server that has it', async () => {
  const { visits, faults } = await run({ origin: [servesAll], other: [servesAll] })
  assert.deepEqual(visits, ['origin'])
  assert.deepEqual(faults, [])
})

test('a server with a wrong chunk is blamed once and not asked again, and the next one continues', async () => {
  const { visits, faults } = await run({
    attacker: [serves(2, wrongChunk)],
    slow: [serves(1), serves(1)],
    idle: [() => ({ end: 'nothing' })],
  })
  assert.deepEqual(faults, [['attacker', 'PULL_WRONG_CHUNK']])
  assert.deepEqual(visits, ['attacker', 'slow', 'idle', 'slow'])
})

test('a server that stalls is reported, and asked again after the others', async () => {
  const { visits, stalled, faults } = await run({
    stops: [serves(1, { end: 'stalled' }), servesAll],
    idle: [() => ({ end: 'nothing' })],
  })
  assert.deepEqual(visits, ['stops', 'idle', 'stops'])
  assert.deepEqual(stalled, ['stops'])
  assert.deepEqual(faults, [])
})

test('the chunk timeout doubles after each round in which a server was too slow', async () => {
  const { patience } = await run({
    origin: [() => ({ end: 'nothing' }), () => ({ end: 'slow' }), () => ({ end: 'slow' }), servesAll],
  })
  const { chunkTimeoutMs } = defaultWireLimits
  assert.deepEqual(patience, [chunkTimeoutMs, chunkTimeoutMs, 2 * chunkTimeoutMs, 4 * chunkTimeoutMs])
})

test('pauses between rounds double up to the longest one', async () => {
  const nothing: Script = () => ({ end: 'nothing' })
  const { pauses } = await run({ origin: [...Array.from({ length: 8 }, () => nothing), servesAll] })
  assert.deepEqual(pauses, [50, 100, 200, 400, 800, 1600, 2000, 2000])
})

test('a server that connects later is asked', async () => {
  let round = 0
  const { visits } = await run({ origin: [servesAll] }, { servers: () => (round++ < 2 ? [] : ['origin']) })
  assert.deepEqual(visits, ['origin'])
})

test('fetchPayload rejects when its signal aborts', async () => {
  const leaving = new AbortController()
  const reason = new Error('the step is over')
  const fetching = run(
    { origin: [() => ({ end: 'nothing' })] },
    { signal: leaving.signal, pause: async () => leaving.abort(reason) },
  )
  await assert.rejects(fetching, reason)
})

test('a transfer rejects wrong hashes, wrong chunks and extra chunks', () => {
  const transfer = new Transfer(envelope, memory)
  const chunk = chunkOf(0)
  assert.equal(transfer.acceptChunk(0, chunk), false, 'before the hashes')
  assert.equal(transfer.acceptHashes(hashes.subarray(32)), false)
  assert.equal(transfer.acceptHashes(hashPayload(payload.map((byte) => byte ^ 1))), false)
  assert.equal(transfer.acceptHashes(hashes), true)
  assert.equal(transfer.acceptChunk(0, chunkOf(1)), false)
  assert.equal(transfer.acceptChunk(0, chunkOf(3)), false)
  assert.equal(transfer.acceptChunk(1, chunkOf(1)), false, 'out of order')
  assert.equal(transfer.nextChunk, 0)
  for (let i = 0; i < 4; i++) assert.ok(transfer.acceptChunk(i, chunkOf(i)))
  assert.equal(transfer.acceptChunk(4, chunk), false)
  assert.equal(loadBytes(transfer.complete?.bytes ?? assert.fail()).byteOffset, 0)
})

test('a chunk that another server has sent already is checked and ignored', () => {
  const transfer = new Transfer(envelope, memory)
  assert.ok(transfer.acceptHashes(hashes))
  assert.ok(transfer.acceptChunk(0, chunkOf(0)))
  assert.equal(transfer.acceptChunk(0, chunkOf(1)), false)
  assert.ok(transfer.acceptChunk(0, chunkOf(0)))
  assert.equal(transfer.nextChunk, 1)
})

test('while a server is slow, others are asked too, and all pulls end when the payload is complete', async () => {
  const given: string[] = []
  /** Never completes a chunk. */
  const trickles =
    (name: string): Script =>
    (transfer, signal) => {
      assert.ok(transfer.acceptHashes(hashes))
      const { promise, resolve } = Promise.withResolvers<RequestOutcome<void>>()
      signal.addEventListener('abort', () => {
        given.push(name)
        resolve({ end: 'nothing' })
      })
      return promise
    }
  const { visits, faults, stalled } = await run(
    {
      origin: [trickles('origin')],
      announcer: [trickles('announcer')],
      other: [servesAll],
      last: [servesAll],
    },
    { limits: { ...defaultWireLimits, headStartMs: 1 } },
  )
  assert.deepEqual(visits, ['origin', 'announcer', 'other'])
  assert.deepEqual(given, ['origin', 'announcer'])
  assert.deepEqual([faults, stalled], [[], []])

  const later = await run(
    { origin: [trickles('origin')], other: [() => ({ end: 'nothing' }), servesAll] },
    { limits: { ...defaultWireLimits, headStartMs: 1 } },
  )
  assert.deepEqual(later.visits, ['origin', 'other', 'other'])
})

test('no other server is asked while a pull keeps pace, but one is as soon as the pull falls behind', async () => {
  let goodChecksLeft = 0
  const hangs: Script = () => {
    goodChecksLeft = 20
    return new Promise(() => {})
  }
  const helps: Script = (transfer, signal) => {
    assert.equal(goodChecksLeft, -1)
    return servesAll(transfer, signal)
  }
  const { visits } = await run(
    { origin: [hangs], other: [helps] },
    { limits: { ...defaultWireLimits, headStartMs: 1 }, keepsPace: () => goodChecksLeft-- > 0 },
  )
  assert.deepEqual(visits, ['origin', 'other'])
})

test('servers that send duplicates are stopped ever more rarely', () => {
  const transfer = new Transfer(envelope, memory)
  const stops = Array.from({ length: 40 }, (_, i) => i + 1).filter(() => transfer.countDuplicate())
  assert.deepEqual(stops, [4, 8, 16, 32])
})

test('packed chunks that arrive in pieces leave no garbage of their size', () => {
  const transfer = new Transfer(envelope, memory)
  transfer.acceptHashes(hashes)
  const frames = [0, 1, 2, 3].map((index) => {
    const packed = packChunk(chunkAt(payload, index))
    return new Uint8ArrayList(packed.subarray(0, 5), packed.subarray(5))
  })
  for (const [index, frame] of frames.entries()) {
    const before = process.memoryUsage().arrayBuffers
    assert.ok(transfer.acceptChunk(index, frame))
    // The first packed frame allocates the buffer that all others use.
    if (index > 0) assert.ok(process.memoryUsage().arrayBuffers - before < chunkBytes / 8)
  }
  assert.equal(Buffer.compare(loadBytes(transfer.complete?.bytes ?? assert.fail()), payload), 0)
})
