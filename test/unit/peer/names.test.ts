import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { openMemberNames, ownName } from '../../../src/daemon/membership/member-names.ts'
import { createSigner, type Identity, newIdentity } from '../../../src/peer/identity.ts'
import { isName, lookAlike, NameBook, signName } from '../../../src/peer/membership/names.ts'
import { rosterOf } from '../../../src/peer/membership/roster.ts'
import { historyOf } from '../../../src/settings/swarm-file/resize-swarm.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { silentLog } from '../../../src/util/log.ts'
import { signedRun } from '../results/record/signed-run.ts'

test('a name is plain text for a terminal, a page and a spreadsheet', () => {
  for (const name of ['A', 'CHU Liège', 'St. Mary', 'site-12', 'Tromsø', 'Łódź', 'Gießen', 'x'.repeat(32)])
    assert.ok(isName(name), name)
  const refused = [
    ...['', ' a', 'a ', 'a  b', 'x'.repeat(33), '12', '…abcdef', 'This Peer', 'a×b'],
    ...['=1+1', '+a', '-a', '@a', 'a,b', 'a;b', 'a"b', '<b>', 'a&amp', 'a|b', 'a\tb', 'a\n', 'a\u001b[2J'],
    ...['Gen\u0435va', 'Gene\u200bva', 'a\u202eb', 'Ｇeneva', 'e\u0301\u0301', 'a\u00a0b'],
  ]
  for (const name of refused) assert.ok(!isName(name), JSON.stringify(name))
})

test('names look alike by case, accents, separators and shapes', () => {
  const pairs = (text: string) => text.split(', ').map((pair) => pair.split('/') as [string, string])
  const alike =
    'Bern/BERN, Bern/Bem, Zürich/Zurich, St. Mary/st-mary, Lille/LiIIe, Oslo/Osl0, Site 1/Site l, Wien/VVien'
  for (const [a, b] of pairs(alike)) assert.ok(lookAlike(a, b) && lookAlike(b, a), `${a} ${b}`)
  for (const [a, b] of pairs('Site I/Site L, Site 1/Site 2, Site 1/Site 10, Bern/Berne'))
    assert.ok(!lookAlike(a, b), `${a} ${b}`)
})

test('a name needs the signature of the founder or of its member, for this roster, and must be free', async () => {
  const [founder, member, later, stranger] = await Promise.all([
    newIdentity(),
    newIdentity(),
    newIdentity(),
    newIdentity(),
  ])
  const members = [founder, member].map(({ peer }) => ({ peer, role: 'peer' }))
  const roster = rosterOf('0'.repeat(64), members)
  const book = new NameBook({ roster, founder: founder.peer, isMember: (peer) => peer !== stranger.peer })
  const signed = (by: Identity, { peer }: Identity, name: string, of = roster) =>
    signName(createSigner(by.key), of, peer, name)
  assert.ok(!book.add(signed(member, founder, 'Liar')))
  assert.ok(!book.add(signed(founder, later, 'Liar')))
  assert.ok(!book.add(signed(stranger, stranger, 'Liar')))
  assert.ok(!book.add(signed(founder, member, 'Old', rosterOf(roster.swarmId, members))))
  assert.ok(!book.add({ ...signed(founder, member, 'Bern'), name: 'Basel' }))
  assert.ok(book.add(signed(member, member, 'Geneva')))
  assert.ok(book.add(signed(founder, founder, 'GENEVA')))
  assert.deepEqual([...book.names()], [[founder.peer, 'GENEVA']])
  assert.ok(!book.add(signed(later, later, 'Genéva')))
  assert.ok(book.add(signed(later, later, 'Bern')))
  assert.ok(!book.add(signed(later, later, 'Basel')))
  assert.equal(book.names().get(later.peer), 'Bern')
})

test('a swarm file with a bad name or with look-alikes is refused', async () => {
  const [a, b] = [(await newIdentity()).peer, (await newIdentity()).peer]
  const swarm = (names: Record<string, string>) => () =>
    resolveSwarm({ defaults: 'plain', membership: { names } })
  assert.throws(swarm({ [a]: '=cmd' }), { code: 'SWARM_BAD_VALUE', message: /start with a letter/ })
  assert.throws(swarm({ [a]: 'Bern', [b]: 'Bem' }), { code: 'SWARM_BAD_VALUE', message: /"Bern" and "Bem"/ })
})

test('of two members that choose one name, the same one has it everywhere, and the other may choose again', async () => {
  const all = await Promise.all([newIdentity(), newIdentity(), newIdentity()])
  const [low, high, founder] = all.sort((a, b) => (a.peer < b.peer ? -1 : 1))
  const roster = rosterOf(
    '0'.repeat(64),
    all.map(({ peer }) => ({ peer, role: 'peer' })),
  )
  const signed = ({ key, peer }: Identity, name: string) => signName(createSigner(key), roster, peer, name)
  for (const order of [
    [low, high],
    [high, low],
  ]) {
    const book = new NameBook({ roster, founder: founder.peer, isMember: () => true })
    for (const one of order) book.add(signed(one, 'Basel'))
    assert.deepEqual([[...book.names()], book.clashing()], [[[low.peer, 'Basel']], [high.peer]])
    assert.ok(!book.add(signed(high, 'BASEL')) && book.add(signed(high, 'Bern')))
    assert.deepEqual([book.names().get(high.peer), book.clashing(), book.signed.length], ['Bern', [], 2])
  }
})

test('a member warns of a clash, and may start with another name if it has lost', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-names-'))
  t.after(() => rm(data, { recursive: true }))
  const { members, swarm: document, roster: signed } = await signedRun(4)
  const [low, high] = members.slice(1).sort((a, b) => (a.peer < b.peer ? -1 : 1)) as [Identity, Identity]
  const swarm = resolveSwarm({ defaults: 'plain', n: 4, model: 2 })
  const warned: unknown[] = []
  const log = { ...silentLog, warn: (_: string, fields: unknown) => warned.push(fields) }
  const host = { self: high.peer, sign: createSigner(high.key) }
  await openMemberNames(
    { data, host, name: 'Basel', names: new Map(), log } as never,
    swarm.settings,
    { document, signed } as never,
    historyOf(swarm, signed.roster),
    [signName(createSigner(low.key), signed.roster, low.peer, 'Basel')],
  )
  assert.deepEqual(warned[0], { peer: high.peer })
  assert.equal(await ownName(data, swarm.settings, high.peer, 'Bern'), 'Bern')
  await assert.rejects(ownName(data, swarm.settings, low.peer, 'Bern'), { code: 'SWARM_BAD_VALUE' })
})
