import assert from 'node:assert/strict'
import { test } from 'node:test'
import { members } from '../../../../src/cli/swarm/members.ts'
import {
  type InterfaceOptions,
  listenAddresses,
  refuseOpenNetwork,
} from '../../../../src/daemon/start/interfaces.ts'
import { openKey } from '../../../../src/daemon/state/key.ts'
import { makeStateDirectory } from '../../../../src/daemon/state/state-directory.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { type Identity, newIdentity } from '../../../../src/peer/identity.ts'
import { fetchDocument } from '../../../../src/peer/membership/admission-client.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { founding, LocalPeer, LocalSwarm } from '../local-swarm.ts'

const peer = '12D3KooWNqVSPaWxJAJkJdNy4mHzPVe5hDiLHCuaNPamFKMP1Me5'
const listed: SwarmInput = { membership: { policy: 'listed', peers: [peer] } }
const [loopback, everywhere] = [['/ip4/127.0.0.1/tcp/0'], ['/ip4/0.0.0.0/tcp/0']]
const at = (ip: string) => `/ip4/${ip}/tcp/4001/p2p/${peer}`

function founder(options: Partial<InterfaceOptions>, settings: SwarmInput = {}) {
  const swarm = resolveSwarm({ defaults: 'plain', n: 2, f: 0, ...settings })
  return { swarm, options: { origin: { kind: 'found', swarm }, announce: [], ...options } as const }
}

test('a founder opens the network only for listed members, or with admitAnyone', () => {
  assert.deepEqual(listenAddresses(founder({}).options, peer, undefined), loopback)
  assert.deepEqual(listenAddresses(founder({}, listed).options, peer, undefined), everywhere)
  assert.deepEqual(listenAddresses(founder({ admitAnyone: true }).options, peer, undefined), everywhere)
})

test('a joiner opens the network only for a swarm on another machine', () => {
  const joining = (address: string) =>
    listenAddresses({ origin: { kind: 'join', address }, announce: [] }, peer, undefined)
  assert.deepEqual(joining(at('127.0.0.1')), loopback)
  assert.deepEqual(joining(at('192.0.2.1')), everywhere)
})

test('a restarted member listens where it did at its admission', () => {
  const resumed = (addresses: Record<string, string[]>) =>
    listenAddresses({ origin: { kind: 'resume' }, announce: [] }, peer, { addresses })
  assert.deepEqual(resumed({ [peer]: [at('127.0.0.1')], other: [at('192.0.2.1')] }), loopback)
  assert.deepEqual(resumed({ [peer]: [at('127.0.0.1'), at('192.0.2.2')] }), everywhere)
  assert.deepEqual(resumed({ other: [at('192.0.2.1')] }), everywhere)
})

test('each way in which other machines could reach a swarm without listed members needs admitAnyone', () => {
  const check = (given: Partial<InterfaceOptions>, settings?: SwarmInput) => {
    const { swarm, options } = founder(given, settings)
    refuseOpenNetwork(swarm, options)
  }
  for (const way of [
    { listen: everywhere },
    { listen: ['/ip6/::/tcp/1'] },
    { listen: [...loopback, '/ip4/10.0.0.1/tcp/1/ws'] },
    { listen: loopback, announce: ['/dns4/a.invalid/tcp/1'] },
    { upnp: true },
    { mdns: true },
  ]) {
    assert.throws(() => check(way), { code: 'PEER_OPEN_SWARM', message: /--admit ID.*--admit-anyone/ })
    check({ ...way, admitAnyone: true })
    check(way, listed)
    check(way, { n: 1 })
  }
  check({ listen: ['/ip4/127.0.0.1/tcp/1', '/ip6/::1/tcp/1'] })
})

test('without listen, all members of a swarm without listed members stay on loopback', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const peers = await swarm.gather({ n: 2, f: 0 }, () => ({ listen: undefined }))
  for (const { status } of peers) assert.match(status.addresses.join(), /^\/ip4\/127\.0\.0\.1\/[^,]+$/)
  assert.match(`${peers[0]?.log}`, /only daemons on this machine can join/)
})

test('a founder that would announce such a swarm is refused', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const refused = await swarm.start(founding({ n: 4 }), { announce: ['/ip4/192.0.2.1/tcp/4001'] })
  assert.equal(refused.outcome, 'PEER_OPEN_SWARM')
})

test('a running swarm with listed members sends no settings to an unlisted peer, even if it knows the swarm id', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const data = `${swarm.directory}/listed`
  await makeStateDirectory(data)
  const member = await openKey(data, silentLog)
  const membership = { policy: 'listed' as const, peers: [member.peer] }
  const first = await swarm.start(founding({ n: 2, f: 0, membership }))
  await swarm.learnTogether([first, await swarm.start(first.invitation, { data })])

  const ask = async (options: { readonly swarmId?: string; readonly actsFor?: Identity }) => {
    const host = await createHost({ key: (await newIdentity()).key, listen: [] })
    const address = first.status.addresses.join()
    return fetchDocument(host.node, { address, actsFor: 'nobody', signal: t.signal, ...options }).finally(
      () => host.close(),
    )
  }
  await assert.rejects(ask({}), { code: 'PEER_NOT_A_MEMBER_YET' })
  await assert.rejects(ask({ swarmId: '0'.repeat(64) }), { code: 'PEER_OTHER_SWARM' })
  await assert.rejects(ask({ swarmId: first.status.swarm.id }), { code: 'PEER_NOT_A_MEMBER_YET' })
  assert.match((await ask({ actsFor: member })).description, /"listed"/)
})

test('an invited peer joins a swarm with listed members once they have voted for it', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const [listedData, data] = [`${swarm.directory}/listed`, `${swarm.directory}/invited`]
  for (const directory of [listedData, data]) await makeStateDirectory(directory)
  const [member, invited] = [await openKey(listedData, silentLog), await openKey(data, silentLog)]
  const first = await swarm.start(
    founding({ n: 2, f: 0, membership: { policy: 'listed', peers: [member.peer] } }),
  )
  const voters = [first, await swarm.start(first.invitation, { data: listedData })]
  await swarm.learnTogether(voters)

  const {
    addresses,
    swarm: { id: swarmId },
  } = first.status
  const added = new LocalPeer({
    data,
    name: 'Oslo',
    origin: { kind: 'join', address: addresses.join(), swarmId },
  })
  swarm.peers.push(added)
  await swarm.until(() => added.log.includes(`members add ${invited.peer}`))
  assert.equal(added.isStarting, true, 'it does not know the settings')

  for (const voter of voters)
    await members(['add', invited.peer], { data: voter.data, json: false, outsideProof: false }, () => {})
  await swarm.until(() => !added.isStarting)
  await swarm.learnTogether([...voters, added])
  await swarm.until(() => first.status.names?.[invited.peer] === 'Oslo')
})
