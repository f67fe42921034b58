/** Every check of announcements: the fault, who is blamed, and what gossip does with the message. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  type Envelope,
  encodeAnnouncement,
  maxAnnouncementBytes,
  signEnvelope,
} from '../../../src/gossip/announcement.ts'
import { hashPayload, payloadDigest } from '../../../src/gossip/chunks.ts'

import {
  type Arrival,
  effectsOf,
  type ValidationContext,
  type ValidationEffects,
  type ValidationResult,
  validateAnnouncement,
} from '../../../src/gossip/validate.ts'
import { bytes, f32 } from '../../../src/messaging/codec.ts'
import { type FaultKind, verdictOf } from '../../../src/messaging/fault.ts'
import { Inbox } from '../../../src/messaging/inbox.ts'

const rosterDigest = new Uint8Array(32).fill(1)
const members = new Set(['alice', 'bob', 'carol'])
/** Replaces Ed25519: a signature is the signer's name, repeated. */
const signatureBy = (name: string) => Buffer.alloc(64, name)
const context: ValidationContext = {
  rosterDigest,
  inlineLimit: 1000,
  verify: (from, _, signature) => {
    if (!members.has(from)) return 'stranger'
    return Buffer.compare(signature, signatureBy(from)) === 0 ? 'valid' : 'invalid'
  },
  describe: ({ phase }) => {
    if (phase === 'gradient') return { maxBytes: 8, codec: f32(2), audience: 'all' }
    if (phase === 'note') return { maxBytes: 100, codec: bytes, audience: 'all' }
    return phase === 'share' ? { maxBytes: 100, codec: bytes, audience: 'recipients' } : undefined
  },
}
const limits = { window: 2, maxPendingPerPeer: 2, maxPendingBytesPerPeer: 1000 }

function inboxAt(step: number): Inbox {
  const inbox = new Inbox(context.describe, limits)
  inbox.advance(step)
  return inbox
}

const note = { step: 5, phase: 'note', kind: 'value', round: 0 }
const payload = Uint8Array.of(1, 2, 3)

interface AnnouncementChanges extends Partial<Envelope> {
  readonly signer?: string
  readonly payload?: Uint8Array
  readonly inline?: Uint8Array | undefined
}

/** By default, alice's note with its payload inside. */
function announced({
  signer,
  payload: announcedPayload = payload,
  ...rest
}: AnnouncementChanges = {}): Uint8Array {
  const { inline, ...fields } = { inline: announcedPayload, ...rest }
  const envelope: Envelope = {
    rosterDigest,
    from: 'alice',
    tag: note,
    digest: payloadDigest(hashPayload(announcedPayload), announcedPayload.byteLength),
    byteLength: announcedPayload.byteLength,
    ...fields,
  }
  return encodeAnnouncement(
    signEnvelope(envelope, () => signatureBy(signer ?? envelope.from)),
    inline,
  )
}

const viaBob: Arrival = { relay: 'bob', via: 'gossip' }
const direct: Arrival = { relay: 'alice', via: 'direct' }

interface Rule {
  readonly title: string
  readonly bytes: Uint8Array
  readonly arrival: Arrival
  /** Announcements that were accepted before. */
  readonly before?: readonly Uint8Array[]
  readonly kind: FaultKind
  readonly culprit: 'alice' | 'bob'
  readonly gossip: ValidationEffects['gossip']
}

const rules: readonly Rule[] = [
  {
    title: 'no bytes',
    bytes: new Uint8Array(0),
    arrival: viaBob,
    kind: 'GOSSIP_BAD_ENVELOPE',
    culprit: 'bob',
    gossip: 'reject',
  },
  {
    title: 'an announcement that is too large',
    bytes: new Uint8Array(maxAnnouncementBytes(context.inlineLimit) + 1),
    arrival: viaBob,
    kind: 'GOSSIP_BAD_ENVELOPE',
    culprit: 'bob',
    gossip: 'reject',
  },
  {
    title: 'an announcement for another roster',
    bytes: announced({ rosterDigest: new Uint8Array(32) }),
    arrival: viaBob,
    kind: 'GOSSIP_WRONG_ROSTER',
    culprit: 'bob',
    gossip: 'reject',
  },
  {
    title: 'an announcement in the name of a stranger',
    bytes: announced({ from: 'mallory' }),
    arrival: viaBob,
    kind: 'GOSSIP_NOT_A_MEMBER',
    culprit: 'bob',
    gossip: 'reject',
  },
  {
    title: 'an announcement that another member signed',
    bytes: announced({ signer: 'bob' }),
    arrival: viaBob,
    kind: 'GOSSIP_BAD_SIGNATURE',
    culprit: 'bob',
    gossip: 'reject',
  },
  {
    title: 'a private announcement that is relayed',
    bytes: announced({ tag: { ...note, phase: 'share' } }),
    arrival: { relay: 'bob', via: 'direct' },
    kind: 'GOSSIP_BAD_ENVELOPE',
    culprit: 'bob',
    gossip: 'reject',
  },
  {
    title: 'a private announcement by gossip',
    bytes: announced({ tag: { ...note, phase: 'share' } }),
    arrival: { relay: 'alice', via: 'gossip' },
    kind: 'GOSSIP_BAD_ENVELOPE',
    culprit: 'alice',
    gossip: 'reject',
  },
  {
    title: 'an announcement with another payload',
    bytes: announced({ inline: Uint8Array.of(3, 2, 1) }),
    arrival: viaBob,
    kind: 'GOSSIP_DIGEST_MISMATCH',
    culprit: 'bob',
    gossip: 'reject',
  },
  {
    title: 'a tag that the protocol does not have',
    bytes: announced({ tag: { ...note, phase: 'nonsense' } }),
    arrival: viaBob,
    kind: 'MESH_UNKNOWN_TAG',
    culprit: 'alice',
    gossip: 'ignore',
  },
  {
    title: 'a payload that is larger than its tag allows',
    bytes: announced({ payload: new Uint8Array(101) }),
    arrival: direct,
    kind: 'MESH_TOO_LARGE',
    culprit: 'alice',
    gossip: 'reject',
  },
  {
    title: 'a vector of the wrong length',
    bytes: announced({ tag: { ...note, phase: 'gradient' }, payload: new Uint8Array(4) }),
    arrival: viaBob,
    kind: 'CODEC_WRONG_LENGTH',
    culprit: 'alice',
    gossip: 'ignore',
  },
  {
    title: 'a step before the window',
    bytes: announced({ tag: { ...note, step: 2 } }),
    arrival: viaBob,
    kind: 'MESH_STALE',
    culprit: 'alice',
    gossip: 'ignore',
  },
  {
    title: 'a step after the window',
    bytes: announced({ tag: { ...note, step: 8 } }),
    arrival: viaBob,
    kind: 'MESH_TOO_FAR_AHEAD',
    culprit: 'alice',
    gossip: 'ignore',
  },
  {
    title: 'a repeated announcement',
    bytes: announced(),
    before: [announced({ inline: undefined })],
    arrival: viaBob,
    kind: 'MESH_REPLAY',
    culprit: 'bob',
    gossip: 'ignore',
  },
  {
    title: 'a second, different message under one tag',
    bytes: announced({ payload: Uint8Array.of(9) }),
    before: [announced()],
    arrival: viaBob,
    kind: 'MESH_EQUIVOCATION',
    culprit: 'alice',
    gossip: 'ignore',
  },
  {
    title: 'more messages than a member may send',
    bytes: announced({ tag: { ...note, round: 2 } }),
    before: [announced(), announced({ tag: { ...note, round: 1 } })],
    arrival: viaBob,
    kind: 'MESH_TOO_MANY_PENDING',
    culprit: 'alice',
    gossip: 'ignore',
  },
]

for (const { title, bytes, arrival, before = [], kind, culprit, gossip } of rules)
  test(`${title}: ${kind}, the culprit is ${culprit}, and gossip must ${gossip} it`, () => {
    const inbox = inboxAt(5)
    for (const earlier of before)
      assert.equal(validateAnnouncement(context, inbox, earlier, direct).verdict, 'accept')
    const result = validateAnnouncement(context, inbox, bytes, arrival)
    assert.ok(result.verdict !== 'accept')
    assert.deepEqual([result.kind, result.culprit, result.verdict], [kind, culprit, verdictOf(kind)])
    const effects = effectsOf(result, arrival.relay)
    assert.equal(effects.gossip, gossip)
    assert.equal(effects.fault?.kind, verdictOf(kind) === 'reject' ? kind : undefined)
    assert.equal(effects.dropped?.kind, verdictOf(kind) === 'ignore' ? kind : undefined)
  })

test('a valid announcement is accepted from any relay and claimed', () => {
  for (const arrival of [viaBob, direct, { relay: 'carol', via: 'ask' } as const]) {
    const inbox = inboxAt(5)
    const result: ValidationResult = validateAnnouncement(context, inbox, announced(), arrival)
    assert.ok(result.verdict === 'accept')
    assert.deepEqual(result.announcement.inline, payload)
    assert.equal(inbox.claimed('alice', note)?.byteLength, payload.byteLength)
    assert.deepEqual(effectsOf(result, arrival.relay), { gossip: 'accept' })
  }
})

test('a private announcement is accepted from its sender', () => {
  const share = { ...note, phase: 'share' }
  assert.equal(validateAnnouncement(context, inboxAt(5), announced({ tag: share }), direct).verdict, 'accept')
})

test('a rejected announcement does not use up a quota in the inbox', () => {
  const inbox = inboxAt(5)
  validateAnnouncement(context, inbox, announced({ signer: 'bob' }), viaBob)
  validateAnnouncement(context, inbox, announced({ inline: Uint8Array.of(1, 1, 1) }), viaBob)
  assert.equal(inbox.claimed('alice', note), undefined)
  assert.equal(validateAnnouncement(context, inbox, announced(), viaBob).verdict, 'accept')
})

test('the two announcements of an equivocation are kept as evidence', () => {
  const inbox = inboxAt(5)
  const [first, later] = [
    announced({ inline: undefined }),
    announced({ payload: Uint8Array.of(9), inline: undefined }),
  ]
  for (const bytes of [first, later]) validateAnnouncement(context, inbox, bytes, viaBob)
  const [evidence] = inbox.evidence
  assert.deepEqual(evidence?.first.proof, first.subarray(0, -1))
  assert.deepEqual(evidence?.later.proof, later.subarray(0, -1))
})

test('any bytes get a verdict and never throw', () => {
  const inbox = inboxAt(5)
  const valid = announced()
  const changed = fc
    .tuple(fc.nat({ max: valid.byteLength - 1 }), fc.integer({ min: 0, max: 255 }))
    .map(([at, value]) => valid.map((byte, i) => (i === at ? value : byte)))
  fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 300 }), changed), (bytes) => {
      const { verdict } = validateAnnouncement(context, inbox, bytes, viaBob)
      assert.ok(verdict === 'accept' || verdict === 'reject' || verdict === 'ignore')
    }),
    { seed: 3, numRuns: 5_000 },
  )
})
