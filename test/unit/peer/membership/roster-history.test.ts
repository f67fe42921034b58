import assert from 'node:assert/strict'
import { test } from 'node:test'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { RosterService } from '../../../../src/daemon/membership/roster-service.ts'
import { signEnvelope } from '../../../../src/gossip/announcement.ts'
import type { Tag } from '../../../../src/messaging/mesh.ts'
import type { Host } from '../../../../src/peer/host/host.ts'
import { createSigner } from '../../../../src/peer/identity.ts'
import { rosterDigest, rosterOf } from '../../../../src/peer/membership/roster.ts'
import {
  changeBytes,
  type ProvenChange,
  type RosterChange,
} from '../../../../src/peer/membership/roster-change.ts'
import { hasMember, RosterHistory } from '../../../../src/peer/membership/roster-history.ts'
import { positionTags } from '../../../../src/protocols/local-steps/updates/fetch-position.ts'
import { updateTags } from '../../../../src/protocols/local-steps/updates/positions.ts'
import { modelTag } from '../../../../src/protocols/tags.ts'
import { historyOf, requireAdmitted, resizeSwarm } from '../../../../src/settings/swarm-file/resize-swarm.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { sha256 } from '../../../../src/util/digest.ts'
import { silentLog } from '../../../../src/util/log.ts'

async function newPeer() {
  const key = await generateKeyPair('Ed25519')
  return { peer: peerIdFromPrivateKey(key).toString(), sign: createSigner(key) }
}

const [old, one, two] = [await newPeer(), await newPeer(), await newPeer()]
const others = await Promise.all(Array.from({ length: 7 }, newPeer))
const [four, five] = [others.slice(0, 4), others.slice(0, 5)]
const swarm = resolveSwarm({
  defaults: 'plain',
  n: 8,
  f: 1,
  model: 8,
  agreement: { protocol: 'local-steps' },
})
const first = rosterOf(
  '0'.repeat(64),
  [old, ...others].map(({ peer }) => ({ peer, role: 'peer' })),
)
const replacement = { after: [], out: old.peer, in: one.peer }
const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64')

function signed(change: RosterChange, signers = five, run = first.run): ProvenChange {
  return {
    change,
    signatures: signers.map(({ peer, sign }) => [peer, base64(sign(changeBytes(run, change)))]),
  }
}

test('a change needs the signatures of five of eight members, for this change and this run', () => {
  const history = historyOf(swarm, first)
  const invalid = {
    'too few': signed(replacement, four),
    repeated: signed(replacement, [...four, ...four]),
    'of a stranger': signed(replacement, [...four, one]),
    forged: signed(replacement, [...four, { ...one, peer: old.peer }]),
    'for another run': signed(replacement, five, 'another'),
    'for another change': { ...signed(replacement), change: { ...replacement, in: two.peer } },
    'for an unknown roster': signed({ ...replacement, after: ['f'.repeat(64)] }),
  }
  for (const [name, proven] of Object.entries(invalid)) assert.equal(history.add(proven), 'invalid', name)
  assert.deepEqual(history.current.digest, rosterDigest(first))
  assert.equal(history.add(signed(replacement)), 'added')
  assert.equal(history.add(signed(replacement, others)), 'known')
  assert.notDeepEqual(history.current.digest, rosterDigest(first))
})

test('a removed key neither returns nor votes, and its successor votes', () => {
  const history = historyOf(swarm, first, [signed(replacement)])
  const after = [...history.current.latest]
  assert.equal(history.add(signed({ after, in: old.peer })), 'invalid')
  assert.equal(history.add(signed({ after, in: two.peer }, [...four, old])), 'invalid')
  assert.equal(history.add(signed({ after, in: two.peer }, [...four, one])), 'added')
})

test('two replacements of one member let both successors in, with the same roster in either order', () => {
  const changes = [signed(replacement), signed({ ...replacement, in: two.peer })]
  const { current } = historyOf(swarm, first, changes)
  assert.deepEqual(historyOf(swarm, first, changes.toReversed()).current, current)
  assert.deepEqual(
    [old, one, two].map(({ peer }) => hasMember(current, peer)),
    [false, true, true],
  )
  assert.equal(new Set(current.members.map(({ share }) => share)).size, 9)
})

test('an equivocation under a tag for all removes its signer, and proves nothing else', () => {
  const tag = { ...updateTags, step: 3 }
  const announce = (text: string, tag: Tag, { sign } = old, roster = rosterDigest(first)) =>
    base64(
      signEnvelope({ rosterDigest: roster, from: old.peer, tag, digest: sha256(text), byteLength: 1 }, sign),
    )
  const removal = (later: string, first = announce('a', tag)) => ({
    change: { after: [], out: old.peer },
    equivocation: { after: [], first, later },
  })
  const under = (tag: Tag) => removal(announce('b', tag), announce('a', tag))
  const invalid = {
    'one message twice': removal(announce('a', tag)),
    'two tags': removal(announce('b', { ...tag, step: 4 })),
    forged: removal(announce('b', tag, one)),
    'two rosters': removal(announce('b', tag, old, sha256('another'))),
    'no announcement': removal('AAAA'),
    'for recipients': under({ ...positionTags, step: 3, origin: old.peer }),
    'step 0': under({ ...tag, step: 0 }),
    'another member': { ...under(tag), change: { after: [], out: others[0]?.peer } },
    'a successor': { ...under(tag), change: replacement },
  }
  const history = historyOf(swarm, first)
  for (const [name, proven] of Object.entries(invalid)) assert.equal(history.add(proven), 'invalid', name)
  assert.equal(history.add(under(tag)), 'added')
  const again = { ...under(tag), change: { after: [...history.current.latest], out: old.peer } }
  assert.equal(history.add(again), 'invalid')
  assert.deepEqual([history.current.members.length, history.current.f], [7, 1])
})

test('an attacker cannot remove itself if this would lower f by more than 1', () => {
  const removal = (n: number, f: number) => {
    const members = [...others.slice(0, n), old].map(({ peer }, i) => ({
      peer,
      role: i === 0 ? 'server' : 'worker',
    }))
    const roster = rosterOf('0'.repeat(64), members)
    const envelope = { rosterDigest: rosterDigest(roster), from: old.peer, tag: modelTag(1), byteLength: 1 }
    const announce = (text: string) => base64(signEnvelope({ ...envelope, digest: sha256(text) }, old.sign))
    return historyOf(
      resolveSwarm({ defaults: 'plain', n, f, model: 8, agreement: { protocol: 'draco' } }),
      roster,
    ).add({
      change: { after: [], out: old.peer },
      equivocation: { after: [], first: announce('a'), later: announce('b') },
    })
  }
  // DRACO needs groups of 2f + 1 workers, so 4 workers tolerate no attacker.
  assert.deepEqual([removal(3, 1), removal(5, 2)], ['added', 'invalid'])
})

test('a joiner refuses an admission by a change that is not proven', () => {
  const admission = (proven: ProvenChange) => ({
    signed: { roster: first, signature: '' },
    addresses: {},
    changes: [proven],
  })
  requireAdmitted(swarm, admission(signed(replacement)), one.peer)
  assert.throws(() => requireAdmitted(swarm, admission(signed(replacement, four)), one.peer), {
    code: 'PEER_BAD_ROSTER',
  })
})

test('f falls only as far as the guard requires, and never exceeds the declared f', () => {
  const seven = resolveSwarm({ defaults: 'plain', n: 7, f: 2, model: 8, synchrony: { late: 0 } })
  assert.deepEqual(
    [3, 4, 6, 7, 10].map((n) => resizeSwarm(seven, n).plan.f),
    [0, 1, 1, 2, 2],
  )
})

test('after 1,024 changes, neither a proven change nor a vote is taken', async () => {
  const history = new RosterHistory({
    first,
    role: 'peer',
    maxAttackers: () => 1,
    isForAll: () => true,
    verify: () => true,
  })
  const proof = signed(replacement)
  // Concurrent decisions on the end need no new keys.
  const addEnd = (end: number) => history.add({ ...proof, change: { after: [], end } })
  for (let end = 1; end <= 1024; end++) assert.equal(addEnd(end), 'added')
  assert.equal(addEnd(1025), 'invalid')
  const host = { self: old.peer, sign: old.sign, node: new EventTarget() } as unknown as Host
  const service = new RosterService({
    host,
    swarm,
    history,
    requests: [],
    store: async () => {},
    onRemoved: () => {},
    log: silentLog,
  })
  await assert.rejects(
    service.request({ proposal: { in: one.peer }, outsideProof: true }),
    /DAEMON_BAD_CHANGE.*at most 1024 changes/,
  )
})
