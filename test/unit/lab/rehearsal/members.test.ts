import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { keyPath } from '../../../../src/daemon/state/key-place.ts'
import { attacksOfMembers, createMembers, withMembers } from '../../../../src/lab/rehearsal/members.ts'
import { newIdentity, readIdentity } from '../../../../src/peer/identity.ts'
import { assignRoles, rosterOf } from '../../../../src/peer/membership/roster.ts'
import { readLedgerFile } from '../../../../src/privacy/ledger-file.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { resizeSwarm } from '../../../../src/settings/swarm-file/resize-swarm.ts'
import { checkFounder, resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'

const newPeers = (length: number) =>
  Promise.all(Array.from({ length }, async () => (await newIdentity()).peer))

test('each attacker gets one of the attacks in turn, and the last one repeats', () => {
  const deal = (attack: string, byzantine: number) => attacksOfMembers({ attack, byzantine }, 7)
  assert.deepEqual(deal('ipm,equivocate', 2), ['ipm', 'equivocate'])
  assert.deepEqual(deal('ipm,equivocate', 4), ['ipm', 'equivocate', 'equivocate', 'equivocate'])
  assert.deepEqual(deal('alie', 2), ['alie', 'alie'])
  assert.deepEqual(deal('alie:tau=1.5,ddof=0,silent', 2), ['alie:tau=1.5,ddof=0', 'silent'])
  assert.deepEqual(deal('ipm:tau=2,./mine.ts,../ours.mjs,alie', 4), [
    'ipm:tau=2',
    './mine.ts',
    '../ours.mjs',
    'alie',
  ])
  assert.deepEqual(deal('silent', 0), [])
})

test('unknown attacks and swarms without honest members are rejected', () => {
  assert.throws(() => attacksOfMembers({ attack: 'ipm,rudeness', byzantine: 1 }, 7), {
    code: 'ATTACK_UNKNOWN',
  })
  assert.throws(() => attacksOfMembers({ attack: 'ipm', byzantine: 7 }, 7), {
    code: 'COMMAND_BAD_OPTION',
  })
})

test('without a number of attackers, there is one for each attack', () => {
  assert.deepEqual(attacksOfMembers({}, 4), [])
  assert.deepEqual(attacksOfMembers({ attack: 'ipm:tau=2,from=3,alie' }, 4), ['ipm:tau=2,from=3', 'alie'])
  assert.throws(() => attacksOfMembers({ attack: 'ipm,alie' }, 2), /--attack .* fewer attacks than the 2/)
  assert.throws(
    () => attacksOfMembers({ byzantine: 1 }, 4),
    /--byzantine is "1" and must be 0 without --attack/,
  )
})

test('member k is k-th in the roster, whoever the swarm file names and in whatever order members join', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'medoid-members-'))
  t.after(() => rm(root, { recursive: true }))
  const named = await newPeers(4)
  const swarm = resolveSwarm({
    defaults: 'plain',
    n: 3,
    agreement: { protocol: 'aggregathor' },
    membership: { policy: 'listed', peers: named, roles: { server: named.slice(3) } },
  })
  const members = await createMembers(root, { swarm, datasets: ['a', 'b', 'c', 'd'], attacks: ['ipm'] })
  assert.deepEqual(
    members.map(({ number, role, dataset, attack }) => [number, role, dataset, attack]),
    [
      [1, 'server', 'a', undefined],
      [2, 'worker', 'b', undefined],
      [3, 'worker', 'c', undefined],
      [4, 'worker', 'd', 'ipm'],
    ],
  )
  for (const { data, peer, number } of members) {
    assert.equal(data, join(root, `peer-${number}`))
    assert.equal((await readIdentity(keyPath(data)))?.peer, peer)
  }
  const rehearsed = resolveSwarm(withMembers(swarm, members))
  const peers = members.map(({ peer }) => peer)
  assert.deepEqual(rehearsed.settings.membership.peers, peers)
  checkFounder(rehearsed, peers[0] ?? '')
  assert.deepEqual(
    rosterOf('', assignRoles(peers.toReversed(), rehearsed.roles)).members,
    members.map(({ peer, role }) => ({ peer, role })),
  )
})

test('private members get ledgers that hold out the samples of the given key', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'medoid-members-'))
  t.after(() => rm(root, { recursive: true }))
  const swarm = resolveSwarm({ defaults: 'plain', n: 2, f: 0, privacy: { epsilon: 3 } })
  const heldOutKey = 'a'.repeat(64)
  const members = await createMembers(root, { swarm, datasets: ['a.csv', 'b.csv'], attacks: [], heldOutKey })
  for (const { ledger } of members) assert.equal((await readLedgerFile(`${ledger}`))?.head.key, heldOutKey)
})

test('sites take the listed sizes in their order, also if one is left out', async (t) => {
  const named = (await newPeers(4)).sort().reverse()
  const whole = newSwarm(['n=5', ...named.map((peer, i) => `membership.sizes.${peer}=${10 ** i}`)])
  for (const [swarm, leftOut, expected] of [
    [whole, undefined, [1, 10, 100, 1000, undefined]],
    [resizeSwarm(whole, 4), 2, [1, 100, 1000, undefined]],
  ] as const) {
    const root = await mkdtemp(join(tmpdir(), 'medoid-members-'))
    t.after(() => rm(root, { recursive: true }))
    const members = await createMembers(root, { swarm, datasets: [], attacks: [], leftOut })
    const { sizes } = resolveSwarm(withMembers(swarm, members)).plan
    assert.deepEqual(
      members.map(({ peer }) => sizes?.get(peer)),
      expected,
    )
  }
})
