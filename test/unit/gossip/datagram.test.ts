import assert from 'node:assert/strict'
import { createSecretKey } from 'node:crypto'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  type DatagramContent,
  decodeDatagramContent,
  decodeDatagramHeader,
  decodeDatagramKey,
  decodeKeyInvitation,
  encodeKeyInvitation,
  fitsDatagram,
  type KeyInvitation,
  maxDatagramBytes,
  maxKeyFrameBytes,
  openDatagram,
  ReplayWindow,
  replayWindow,
  sealDatagram,
} from '../../../src/gossip/datagram.ts'

import { seededRandom } from '../../../src/util/prng.ts'

const key = createSecretKey(Buffer.alloc(32, 7))
const keyId = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8)
const tag = { step: 3, phase: 'gradient', kind: 'chunk', round: 0, part: 12 }
const longTag = {
  step: 999_999_999,
  phase: 'a'.repeat(16),
  kind: 'b'.repeat(16),
  round: 9999,
  origin: 'c'.repeat(64),
  part: 999_999_999,
}

/** Sizes in bytes: 8 key id, 8 counter, 1 + tag, payload, 16 authentication tag. */
const cases: readonly [string, DatagramContent, number, number][] = [
  ['a chunk', { tag, payload: new Uint8Array(1_200).fill(5) }, 0, 8 + 8 + 1 + 23 + 1_200 + 16],
  ['nothing', { tag, payload: new Uint8Array(0) }, 1, 8 + 8 + 1 + 23 + 16],
  ['a long tag', { tag: longTag, payload: Uint8Array.of(1) }, 2 ** 32, 8 + 8 + 1 + 127 + 1 + 16],
  ['the last counter', { tag, payload: Uint8Array.of(9) }, 2 ** 53 - 1, 8 + 8 + 1 + 23 + 1 + 16],
]
for (const [title, content, counter, byteLength] of cases)
  test(`${title}: a datagram can be decrypted, but not if a bit is changed or a byte is missing`, () => {
    const datagram = sealDatagram(key, { keyId, counter }, content)
    assert.equal(datagram.byteLength, byteLength)
    assert.deepEqual(decodeDatagramHeader(datagram), { keyId, counter })
    const opened = openDatagram(key, datagram)
    assert.ok(opened !== undefined)
    const { tag: openedTag, payload } = decodeDatagramContent(opened) ?? {}
    assert.deepEqual(openedTag, content.tag)
    assert.deepEqual(new Uint8Array(payload ?? []), content.payload)
    for (let bit = 0; bit < 8 * datagram.byteLength; bit += bit < 400 ? 1 : 97) {
      const changed = Uint8Array.from(datagram)
      changed[bit >> 3] = (changed[bit >> 3] ?? 0) ^ (1 << (bit & 7))
      assert.equal(openDatagram(key, changed), undefined, `bit ${bit}`)
    }
    for (const length of [32, 33, byteLength - 17, byteLength - 1].filter((short) => short < byteLength))
      assert.equal(openDatagram(key, datagram.subarray(0, length)), undefined, `${length} bytes`)
    assert.equal(openDatagram(key, Buffer.concat([datagram, Buffer.of(0)])), undefined)
    assert.equal(openDatagram(createSecretKey(Buffer.alloc(32, 8)), datagram), undefined)
  })

test('the same payload with another counter has a different ciphertext', () => {
  const payload = new Uint8Array(160)
  const [a, b] = [0, 1].map((counter) => sealDatagram(key, { keyId, counter }, { tag, payload }))
  for (let offset = 16; offset + 16 <= (a?.byteLength ?? 0); offset += 16)
    assert.notDeepEqual(a?.subarray(offset, offset + 16), b?.subarray(offset, offset + 16))
})

test('datagrams that are too short or have a counter above 2^53 are rejected', () => {
  for (const length of [0, 8, 16, 31]) assert.equal(decodeDatagramHeader(new Uint8Array(length)), undefined)
  assert.equal(decodeDatagramHeader(new Uint8Array(32).fill(0xff)), undefined)
  assert.notEqual(decodeDatagramHeader(new Uint8Array(32)), undefined)
})

test('encrypted content without a valid tag is rejected', () => {
  for (const opened of [[], [0], [5, 65], [1, 65, 1, 2], [255, ...new Array(255).fill(48)]])
    assert.equal(decodeDatagramContent(Uint8Array.from(opened)), undefined)
})

test('the largest payload that fits gives a datagram of the largest size', () => {
  const most = maxDatagramBytes - 8 - 8 - 1 - 23 - 16
  assert.ok(fitsDatagram(tag, most) && !fitsDatagram(tag, most + 1))
  const datagram = sealDatagram(key, { keyId, counter: 0 }, { tag, payload: new Uint8Array(most) })
  assert.equal(datagram.byteLength, maxDatagramBytes)
})

test('random bytes never decrypt and never throw', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
      const header = decodeDatagramHeader(bytes)
      if (header !== undefined) assert.equal(openDatagram(key, bytes), undefined)
      const content = decodeDatagramContent(bytes)
      if (content !== undefined) assert.ok(content.payload.byteLength < bytes.byteLength)
    }),
    { seed: 3, numRuns: 3_000 },
  )
})

const rosterDigest = new Uint8Array(32).fill(5)
const invitedKeyId = Uint8Array.of(8, 7, 6, 5, 4, 3, 2, 1)

const frameCases: readonly [string, KeyInvitation][] = [
  ['both families', { rosterDigest, keyId: invitedKeyId, ports: { ip4: 4001, ip6: 65_535 } }],
  ['IPv4 alone', { rosterDigest, keyId: invitedKeyId, ports: { ip4: 1, ip6: 0 } }],
  ['IPv6 alone', { rosterDigest, keyId: invitedKeyId, ports: { ip4: 0, ip6: 256 } }],
]
for (const [title, invitation] of frameCases)
  test(`an invitation for ${title} can be encoded and decoded, and no part of it can be decoded`, () => {
    const bytes = encodeKeyInvitation(invitation)
    assert.equal(bytes.byteLength, maxKeyFrameBytes)
    assert.deepEqual(decodeKeyInvitation(bytes), invitation)
    for (let length = 0; length < bytes.byteLength; length++)
      assert.equal(decodeKeyInvitation(bytes.subarray(0, length)), undefined)
    assert.equal(decodeKeyInvitation(Buffer.concat([bytes, Buffer.of(0)])), undefined)
  })

test('an invitation without a port and a key of the wrong length are rejected', () => {
  assert.equal(
    decodeKeyInvitation(
      encodeKeyInvitation({ rosterDigest, keyId: invitedKeyId, ports: { ip4: 0, ip6: 0 } }),
    ),
    undefined,
  )
  for (const length of [0, 31, 33]) assert.equal(decodeDatagramKey(new Uint8Array(length)), undefined)
  assert.deepEqual(decodeDatagramKey(rosterDigest), rosterDigest)
})

test('any bytes decode to undefined, or to an invitation that encodes to the same bytes', () => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 40, maxLength: 48 }), (bytes) => {
      const invitation = decodeKeyInvitation(bytes)
      if (invitation !== undefined) assert.deepEqual(encodeKeyInvitation(invitation), bytes)
    }),
    { seed: 4, numRuns: 3_000 },
  )
})

/** Returns whether a counter is fresh, and adds it if so. */
function take(window: ReplayWindow, counter: number): boolean {
  const isFresh = window.isFresh(counter)
  if (isFresh) window.add(counter)
  return isFresh
}

test('each counter within the window is accepted once, in any order', () => {
  const window = new ReplayWindow()
  for (const counter of [0, 5, 2, 1, 31, 32, 3]) assert.ok(take(window, counter), `${counter}`)
  for (const counter of [0, 1, 2, 3, 5, 31, 32]) assert.ok(!take(window, counter), `${counter}`)
  assert.ok(take(window, 4))
})

test('a counter is too old exactly when it is before the window', () => {
  const window = new ReplayWindow()
  take(window, replayWindow + 10)
  assert.ok(!window.isFresh(10))
  assert.ok(window.isFresh(11))
})

test('a jump beyond the window clears it, and the largest counters work too', () => {
  const window = new ReplayWindow()
  const last = Number.MAX_SAFE_INTEGER
  for (let counter = 0; counter < 100; counter++) take(window, counter)
  assert.ok(take(window, last - 1))
  assert.ok(!window.isFresh(99) && !window.isFresh(last - 1))
  assert.ok(take(window, last - 2) && take(window, last) && !take(window, last))
})

test('the window gives the same results as a set of all received counters', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = seededRandom(seed, 'counters')
    const window = new ReplayWindow()
    const taken = new Set<number>()
    let newest = 0
    for (let i = 0; i < 3_000; i++) {
      const leap = random.below(20) === 0 ? random.below(3 * replayWindow) : random.below(4)
      const counter = Math.max(0, newest + leap - random.below(50) * random.below(100))
      const expected = !taken.has(counter) && counter > newest - replayWindow
      assert.equal(take(window, counter), expected, `fixed seed ${seed}, counter ${counter} at ${newest}`)
      taken.add(counter)
      newest = Math.max(newest, counter)
    }
  }
})
