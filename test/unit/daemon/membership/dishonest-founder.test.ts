/** A founder gives the places of listed sites to its own keys: in the roster, or in the settings for more rounds. */
import assert from 'node:assert/strict'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { readNextOrigin } from '../../../../src/daemon/launch/continue-run.ts'
import { planNextRun } from '../../../../src/daemon/membership/next-run.ts'
import { openKey } from '../../../../src/daemon/state/key.ts'
import { readMembership, writeMembership } from '../../../../src/daemon/state/state-directory.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { AdmissionServer } from '../../../../src/peer/membership/admission-server.ts'
import { assignRoles, rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { LocalSwarm } from '../local-swarm.ts'

const [founder, site, puppet] = await Promise.all([newIdentity(), newIdentity(), newIdentity()])

/** Starts a founder that lists a joiner and `site`, and hands out a roster of that joiner and `third`. */
async function foundWith(t: TestContext, third: string) {
  const local = await LocalSwarm.create(t)
  const data = join(local.directory, 'joiner')
  await mkdir(data, { mode: 0o700 })
  const { peer } = await openKey(data, silentLog)
  const { settings, roles } = resolveSwarm({
    defaults: 'plain',
    n: 3,
    f: 0,
    model: 8,
    training: { steps: 4 },
    membership: { policy: 'listed', peers: [peer, site.peer], names: { [site.peer]: 'Basel' } },
  })
  const document = await signDocument(founder, formatSwarmDescription(settings))
  const members = assignRoles([founder.peer, peer, third], roles)
  const { roster, signature } = await signRoster(founder, rosterOf(swarmIdOf(document), members))
  const signed = { roster: { ...roster, members: [...roster.members] }, signature }
  const host = await createHost({ key: founder.key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  t.after(() => host.close())
  const server = new AdmissionServer({ host: host.node, identity: founder, document, roles })
  server.settle({ signed, addresses: {} })
  await server.open()
  const startJoiner = async () => {
    const joiner = await local.start({ kind: 'join', address: host.addresses()[0] ?? '' }, { data })
    await local.until(() => joiner.outcome ?? joiner.log.includes('the swarm is complete'))
    return joiner
  }
  return { local, data, startJoiner, membership: { document, signed, addresses: {}, hasBegun: false } }
}

const namesPuppet = new RegExp(`${puppet.peer}.* not in membership.peers`)

test('a joiner refuses a roster with an unlisted member, before it trains or stores the roster', async (t) => {
  const { data, startJoiner } = await foundWith(t, puppet.peer)
  const joiner = await startJoiner()
  assert.equal(joiner.outcome, 'PEER_BAD_ROSTER')
  assert.match(joiner.log, namesPuppet)
  assert.deepEqual(joiner.gradients, [])
  assert.equal(await readMembership(data), undefined)
})

test('a member does not return to such a roster that an earlier release has stored', async (t) => {
  const { local, data, membership } = await foundWith(t, puppet.peer)
  await writeMembership(data, membership)
  const member = await local.resume({ data })
  assert.equal(member.outcome, 'DAEMON_BAD_STATE')
  assert.match(member.log, namesPuppet)
})

test('a joiner accepts the listed members, and shows their whole ids', async (t) => {
  const { startJoiner } = await foundWith(t, site.peer)
  const { outcome, log } = await startJoiner()
  assert.equal(outcome, undefined, log)
  for (const heading of ['the swarm lists these other members', 'the other members are']) {
    const line = log.split('\n').find((line) => line.includes(heading)) ?? assert.fail(log)
    assert.ok(line.includes(`Basel (${site.peer})`) && line.includes(`${founder.peer} (founder)`), line)
  }
})

const swap = { add: [puppet.peer], drop: ['Basel'] }

/** The founder offers more rounds with `swap` and changed settings. A member joins by the id that the founder prints. */
async function continueById(
  t: TestContext,
  flags: object,
  change: (settings: SwarmSettings) => Partial<SwarmSettings> = () => ({}),
) {
  const { local, data, membership } = await foundWith(t, site.peer)
  await writeMembership(data, { ...membership, hasBegun: true })
  const choice = { rounds: 8, outsideProof: false }
  const { swarm } = await planNextRun(data, membership, { ...choice, ...swap })
  const document = await signDocument(
    founder,
    formatSwarmDescription({ ...swarm.settings, ...change(swarm.settings) }),
  )
  const host = await createHost({ key: founder.key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  const server = new AdmissionServer({ host: host.node, identity: founder, document, roles: swarm.roles })
  t.after(() => server.close().then(() => host.close()))
  await server.open()
  const invitation = { join: host.addresses()[0] ?? '', swarmId: swarmIdOf(document) }
  return local.start(await readNextOrigin({ data, ...choice, ...invitation, ...flags }), { data })
}

test('more rounds with other members need the same --add and --drop', async (t) => {
  const namesSwap = new RegExp(`--add ${puppet.peer} --drop .*${site.peer}`)
  const refusing = await continueById(t, {})
  assert.equal(refusing.outcome, 'DAEMON_CANNOT_CONTINUE')
  assert.match(refusing.log, namesSwap)
  const agreeing = await continueById(t, swap)
  assert.equal(agreeing.outcome, undefined, agreeing.log)
})

test("a member with another total of rounds learns the founder's", async (t) => {
  const { outcome, log } = await continueById(t, { ...swap, ...withoutId, rounds: 9 })
  assert.equal(outcome, 'PEER_WRONG_SWARM')
  assert.match(log, /with the founder's --rounds 8,/)
})

test('more rounds cannot open the swarm, or leave its edition', async (t) => {
  const membership = {
    policy: 'open',
    peers: [site.peer, puppet.peer],
    roles: {},
  } satisfies SwarmSettings['membership']
  const { outcome, log } = await continueById(t, swap, () => ({ edition: 2, membership }))
  assert.equal(outcome, 'DAEMON_CANNOT_CONTINUE')
  assert.match(log, /must keep: edition, membership/)
})

/** The offered run continues one that the member has never seen. */
const afterMissedRun = ({ continues }: SwarmSettings) => ({
  continues: { ...(continues ?? assert.fail()), swarm: 'ab'.repeat(32), run: 'cd'.repeat(16), step: 6 },
})
const withoutId = { swarmId: undefined }

test("a member that has missed a run joins the next, with or without the founder's id", async (t) => {
  for (const flags of [swap, { ...swap, ...withoutId }]) {
    const { outcome, log } = await continueById(t, flags, afterMissedRun)
    assert.equal(outcome, undefined, log)
    assert.match(log, /missed a run, which ended with round 6/)
  }
})

test('a founder that claims a missed run can change nothing else', async (t) => {
  const refuses = async (flags: object, change: Parameters<typeof continueById>[2], reason: RegExp) => {
    const { outcome, log } = await continueById(t, { ...swap, ...withoutId, ...flags }, change)
    assert.notEqual(outcome, undefined)
    assert.match(log, reason)
  }
  await refuses({ add: [] }, afterMissedRun, /differs from this member's command by --add/)
  await refuses({ rounds: 9 }, afterMissedRun, /differs from this member's command by --rounds 8/)
  await refuses({ add: [puppet.peer, (await newIdentity()).peer] }, afterMissedRun, /lacks --add/)
  await refuses({}, (settings) => ({ ...afterMissedRun(settings), seed: 99 }), /must keep: seed/)
  const renumbered = (settings: SwarmSettings) => {
    const { continues } = afterMissedRun(settings)
    return { continues: { ...continues, members: continues.members.toReversed() } }
  }
  await refuses({}, renumbered, /PEER_WRONG_SWARM/)
  const falseOrigin = ({ continues }: SwarmSettings) => ({
    continues: { ...(continues ?? assert.fail()), swarm: 'ab'.repeat(32) },
  })
  await refuses({}, falseOrigin, /PEER_WRONG_SWARM/)
})
