/** A founder signs a list of sites, and then a roster in which its own keys have taken their places. */
import assert from 'node:assert/strict'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { openKey } from '../../../src/daemon/state/key.ts'
import { readMembership, writeMembership } from '../../../src/daemon/state/state-directory.ts'
import { resolveSwarm } from '../../../src/daemon/swarm/resolve-swarm.ts'
import { formatSwarmDescription } from '../../../src/daemon/swarm/swarm-file.ts'
import { createHost } from '../../../src/peer/host/host.ts'
import { newIdentity } from '../../../src/peer/identity.ts'
import { AdmissionServer } from '../../../src/peer/membership/admission-server.ts'
import { assignRoles, rosterOf, signRoster } from '../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../src/peer/membership/swarm-document.ts'
import { silentLog } from '../../../src/util/log.ts'
import { LocalSwarm } from '../local-swarm.ts'

const [founder, site, puppet] = await Promise.all([newIdentity(), newIdentity(), newIdentity()])

/** Starts a founder that lists a joiner and `site`, and hands out a roster of that joiner and `third`. */
async function foundWith(t: TestContext, third: string) {
  const local = await LocalSwarm.create(t)
  const data = join(local.directory, 'joiner')
  await mkdir(data, { mode: 0o700 })
  const { peer } = await openKey(data, silentLog)
  const { settings, roles } = resolveSwarm({
    n: 3,
    f: 0,
    model: 8,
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
  for (const heading of ['the swarm lists these other peers', 'the other members are']) {
    const line = log.split('\n').find((line) => line.includes(heading)) ?? assert.fail(log)
    assert.ok(line.includes(`Basel (${site.peer})`) && line.includes(`${founder.peer} (founder)`), line)
  }
})
