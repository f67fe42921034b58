import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Envelope } from '../../../../src/gossip/announcement.ts'
import type { Payload } from '../../../../src/peer/pull/payload.ts'
import { RunningDownloads } from '../../../../src/peer/pull/running-downloads.ts'
import { positionTags } from '../../../../src/protocols/local-steps/updates/fetch-position.ts'

const answer = (from: string, content = 0): Envelope => ({
  rosterDigest: new Uint8Array(32),
  from,
  tag: { ...positionTags, step: 2, origin: 'origin' },
  digest: new Uint8Array(32).fill(content),
  byteLength: 8,
})
const payloadOf = (mark: number): Payload => ({
  bytes: new Uint8Array(8).fill(mark),
  hashes: new Uint8Array(32),
})
const delivering = (mark: number) => ({ run: async () => payloadOf(mark), isFast: () => false })
const never = () => new Promise<Payload>(() => {})

test('equal answers share a download until its caller is done with it', async (t) => {
  const downloads = new RunningDownloads(1)
  const caller = new AbortController()
  await downloads.get(answer('a'), delivering(1), caller.signal)
  assert.deepEqual(await downloads.get(answer('b'), delivering(2), t.signal), payloadOf(1))
  caller.abort()
  assert.deepEqual(await downloads.get(answer('c'), delivering(3), t.signal), payloadOf(3))
})

test('an attacker holds up the right position only while it sends fast', async (t) => {
  const downloads = new RunningDownloads(1)
  let checks = 0
  await downloads.get(answer('forger', 9), delivering(9), t.signal)
  void downloads.get(answer('staller', 8), { run: never, isFast: () => ++checks < 3 }, t.signal)
  assert.deepEqual(await downloads.get(answer('honest'), delivering(1), t.signal), payloadOf(1))
  assert.equal(checks, 3)
})
