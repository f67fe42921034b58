import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  type Announcement,
  decodeAnnouncement,
  encodeAnnouncement,
  maxSignedBytes,
  signatureOf,
  signEnvelope,
} from '../../../src/gossip/announcement.ts'
import { maxPayloadBytes } from '../../../src/gossip/chunks.ts'

import type { Tag } from '../../../src/messaging/mesh.ts'

const rosterDigest = new Uint8Array(32).fill(1)
const digest = new Uint8Array(32).fill(2)
const signature = new Uint8Array(64).fill(3)
const tag: Tag = { step: 12, phase: 'gradient', kind: 'value', round: 0 }
const sign = () => signature

interface Case {
  readonly title: string
  readonly from: string
  readonly tag: Tag
  readonly byteLength: number
  readonly inline?: Uint8Array
}

const cases: readonly Case[] = [
  { title: 'without its payload', from: '12D3KooWAlice', tag, byteLength: 318_040 },
  { title: 'with its payload', from: '12D3KooWAlice', tag, byteLength: 3, inline: Uint8Array.of(7, 8, 9) },
  { title: 'with an empty payload', from: 'a', tag, byteLength: 0, inline: new Uint8Array(0) },
  { title: 'of an empty payload that is left out', from: 'a', tag, byteLength: 0 },
  {
    title: 'with every field of the tag',
    from: 'Z'.repeat(64),
    tag: {
      step: 999_999_999,
      phase: 'a'.repeat(16),
      kind: 'b'.repeat(16),
      round: 9999,
      origin: 'c'.repeat(64),
      part: 0,
    },
    byteLength: maxPayloadBytes,
  },
]

function encode({ from, tag, byteLength, inline }: Case): Uint8Array {
  return encodeAnnouncement(signEnvelope({ rosterDigest, from, tag, digest, byteLength }, sign), inline)
}

for (const example of cases) {
  test(`an announcement ${example.title} can be encoded and decoded`, () => {
    const { from, tag, byteLength, inline } = example
    const decoded = decodeAnnouncement(encode(example))
    assert.ok(decoded !== undefined)
    assert.deepEqual(decoded.envelope, { rosterDigest, from, tag, digest, byteLength })
    assert.deepEqual(decoded.inline, inline)
    assert.deepEqual(signatureOf(decoded.signed).signature, signature)
    assert.ok(decoded.signed.byteLength <= maxSignedBytes)
  })

  test(`an announcement ${example.title} that is truncated or too long is rejected`, () => {
    const bytes = encode(example)
    for (let length = 0; length < bytes.byteLength; length++)
      assert.equal(decodeAnnouncement(bytes.subarray(0, length)), undefined, `cut to ${length} bytes`)
    assert.equal(decodeAnnouncement(Buffer.concat([bytes, Buffer.of(0)])), undefined)
  })
}

/** Invalid changes to one byte of the first case. */
const malformed: readonly [string, offset: number, value: number][] = [
  ['another wire version', 0, 1],
  ['a length beyond 2^53', 71, 0x40],
  ['a length beyond the largest payload', 70, 1],
  ['no peer id', 73, 0],
  ['a peer id longer than any', 73, 65],
  ['a peer id with a slash in it', 75, 0x2f],
  ['a peer id with a byte that is no ASCII', 75, 0xff],
  ['a tag that does not parse', 74 + 13 + 1, 0x78],
]
for (const [title, offset, value] of malformed)
  test(`${title} is rejected`, () => {
    const bytes = encode(cases[0] as Case)
    bytes[offset] = value
    assert.equal(decodeAnnouncement(bytes), undefined)
  })

test('unknown flags are rejected', () => {
  const bytes = encode(cases[0] as Case)
  bytes[bytes.byteLength - 1] = 2
  assert.equal(decodeAnnouncement(bytes), undefined)
})

test('any bytes decode to undefined, or to an announcement that encodes to the same bytes', () => {
  const valid = cases.map(encode)
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 400 }),
    fc
      .tuple(fc.constantFrom(...valid), fc.nat(), fc.integer({ min: 0, max: 255 }))
      .map(([original, at, value]) => {
        const changed = original.slice()
        changed[at % changed.byteLength] = value
        return changed
      }),
  )
  fc.assert(
    fc.property(bytes, (candidate) => {
      const decoded: Announcement | undefined = decodeAnnouncement(candidate)
      if (decoded === undefined) return
      assert.deepEqual(encodeAnnouncement(decoded.signed, decoded.inline), candidate)
    }),
    { seed: 1, numRuns: 5_000 },
  )
})

test('a decoded announcement does not refer to the received buffer, except for its payload', () => {
  const bytes = encode(cases[1] as Case)
  const decoded = decodeAnnouncement(bytes)
  bytes.fill(0)
  assert.deepEqual(decoded?.envelope.digest, digest)
  assert.deepEqual(decoded?.signed.subarray(1, 33), rosterDigest)
})
