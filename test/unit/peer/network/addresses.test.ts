import assert from 'node:assert/strict'
import dns from 'node:dns'
import { once } from 'node:events'
import { type AddressInfo, createServer, isIP } from 'node:net'
import { type TestContext, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import { multiaddr } from '@multiformats/multiaddr'
import { readNetwork } from '../../../../src/daemon/launch/network-options.ts'
import { componentsOf, socketOf, transportOf } from '../../../../src/peer/base/internals.ts'
import type { Host } from '../../../../src/peer/host/host.ts'
import { maxAddresses, maxInvitedAddresses } from '../../../../src/peer/limits/network.ts'
import { dialableAddresses, lookupDialable } from '../../../../src/peer/network/addresses.ts'
import { requestDialBacks } from '../../../../src/peer/network/dial-back.ts'
import { dialFirst } from '../../../../src/peer/network/dial-first.ts'
import { formatInvitation, parseInvitation } from '../../../../src/peer/network/invitation.ts'
import { directConnection } from '../../../../src/peer/network/relay.ts'
import { quoteWord } from '../../../../src/util/shell-command.ts'
import { connect } from '../loopback.ts'
import { dialOnly, startMembers, tcp, until, webSocket } from './members.ts'

const peer = '12D3KooWQ2DZBCf9esPm8wqVmHcuCzkmpwGiUPmBp8mRnGfNw2bQ'
const swarmId = 'ab'.repeat(32)
const at = (ip: string, port = 1) => `/ip4/${ip}/tcp/${port}/p2p/${peer}`

test('an invitation is one shell word, and a member with many addresses does not crowd out the others', () => {
  const many = Array.from({ length: 20 }, (_, i) => at('192.0.2.1', i + 1))
  const text = formatInvitation(swarmId, [many, [], [at('127.0.0.1'), at('192.0.2.2')]]) ?? ''
  assert.equal(quoteWord(text), text)
  const address = [many[0], at('192.0.2.2'), ...many.slice(1, maxInvitedAddresses - 1)].join()
  assert.deepEqual(parseInvitation(text), { swarmId, address })
  for (const damaged of [text.slice(0, 40), text.slice(0, 90), `medoid:${swarmId},/unix/a/p2p/${peer}`])
    assert.throws(() => parseInvitation(damaged), { code: 'PEER_BAD_ADDRESS' })
})

test('a member may name a WebSocket, but no path, no circuit and no disguised IP address', () => {
  const allowed = ['/dns4/example.org/tcp/443/tls/ws', '/ip6/2001:db8::1/tcp/443/wss']
  const refused = [
    `/dns4/${'a'.repeat(200)}/tcp/1`,
    ...['/ip4/127.0.0.1/tcp/443/tls/ws', '/dns4/127.0.0.1/tcp/80/ws', '/dns4/0x7f000001/tcp/80'],
    ...[
      '/dns4/a@localhost/tcp/80/ws',
      '/dns4/example.org/tcp/80/ws/http-path/admin',
      `${at('192.0.2.1')}/p2p-circuit`,
    ],
  ]
  assert.deepEqual(
    dialableAddresses(peer, [...allowed, ...refused], false),
    allowed.map((text) => `${text}/p2p/${peer}`),
  )
})

test('a host announces its public address, also if it has too many private ones', async (t) => {
  const [host] = await startMembers(t, dialOnly)
  const own = [...Array.from({ length: 12 }, (_, i) => `/ip4/10.0.0.${i}/tcp/1`), '/ip6/3fff::1/tcp/1']
  t.mock.method(componentsOf(host.node).transportManager, 'getAddrs', () =>
    own.map((text) => multiaddr(text)),
  )
  assert.equal(host.addresses().length, maxAddresses)
  assert.equal(host.addresses().at(-1), `${own.at(-1)}/p2p/${host.self}`)
})

test('a member whose first identify fails is asked again for its addresses', async (t) => {
  const [a, b] = await startMembers(t, dialOnly, tcp)
  t.mock.method(a.node.services.identify, 'identify', () => Promise.reject(new Error('too late')), {
    times: 1,
  })
  await connect(a, b)
  a.links.probe()
  await until(t, () => a.links.addressesOf(b.self).length > 0)
  assert.deepEqual(a.links.addressesOf(b.self), b.addresses())
})

test('a connection on which no ping is answered is closed after 24 s, also that of a stranger', async (t) => {
  const [a, b] = await startMembers(t, dialOnly, tcp)
  await connect(a, b)
  a.setMembers(() => false)
  const [ours = assert.fail(), theirs = assert.fail()] = [a, b].flatMap(({ node }) => node.getConnections())
  socketOf(transportOf(theirs))?.pause()
  for (let i = 0; i < 6; i++) a.links.probe()
  assert.equal(ours.status, 'open')
  for (let i = 0; i < 3; i++) a.links.probe()
  assert.equal(ours.status, 'aborted')
})

test('a dial-back goes to the IP address of the asker, and counts only if the asker answers', async (t) => {
  const [asker, member, bystander] = await startMembers(t, webSocket, tcp, tcp)
  await connect(asker, member)
  const ports = [...asker.addresses(), ...bystander.addresses()].map((text) => text.replace(/\/p2p.*/, ''))
  const claimed = ports.map((text) => text.replace('127.0.0.1', '127.0.0.9'))
  assert.deepEqual(await requestDialBacks(directConnection(asker.node, member.self), claimed), [
    { address: ports[0], isReached: true },
    { address: ports[1], isReached: false },
  ])
})

test('a connection that closes while a stream opens causes no uncaught error', async (t) => {
  const [a, b] = await startMembers(t, dialOnly, tcp)
  await connect(a, b)
  const connection = directConnection(a.node, b.self)
  const opening = connection.newStream('/test/none')
  connection.abort(new Error('closed at once'))
  await assert.rejects(opening)
  await setImmediate()
})

test('--dial-only opens no port, and excludes the options that need one', async () => {
  const flags = { listen: [], announce: [], dialOnly: true }
  assert.deepEqual((await readNetwork(flags)).listen, [])
  for (const more of [tcp, { upnp: true }])
    await assert.rejects(readNetwork({ ...flags, ...more }), { code: 'COMMAND_CONFLICT' })
  await assert.rejects(readNetwork(flags, 'swarm.yaml'), { code: 'COMMAND_CONFLICT' })
  await assert.rejects(readNetwork({ ...flags, certificate: import.meta.filename }), {
    code: 'COMMAND_BAD_OPTION',
  })
})

test('an --announce that is no multiaddr is refused with a code', () =>
  assert.rejects(readNetwork({ listen: [], announce: ['nowhere'] }), {
    code: 'COMMAND_BAD_OPTION',
    message: /--announce is "nowhere"/,
  }))

/** Makes every DNS name resolve to `ips`, as the owner of a domain can. */
function resolveNamesTo(t: TestContext, ...ips: readonly string[]): void {
  const found = ips.map((address) => ({ address, family: isIP(address) }))
  t.mock.property(process, 'env', {})
  t.mock.method(dns, 'lookup', (_: string, __: unknown, answer: (error: null, all: typeof found) => void) =>
    process.nextTick(answer, null, found),
  )
}

const dial = (t: TestContext, { node }: Host, address: string) =>
  dialFirst(node, [multiaddr(address)], { timeoutMs: 60_000, signal: t.signal })

for (const suffix of ['', '/ws', '/tls/ws']) {
  for (const ip of ['127.0.0.1', '127.0.1.1', '::ffff:127.0.0.1', '0.0.0.0'])
    test(`a DNS name that resolves to ${ip} does not reach a service on loopback by /tcp${suffix}`, async (t) => {
      const [host] = await startMembers(t, dialOnly)
      let visits = 0
      const service = createServer((socket) => {
        visits++
        socket.destroy()
      }).listen(0, ip === '127.0.1.1' ? ip : '127.0.0.1')
      await once(service, 'listening')
      t.after(() => service.close())
      resolveNamesTo(t, ip)
      const { port } = service.address() as AddressInfo
      const error = await dial(t, host, `/dns/evil.example/tcp/${port}${suffix}/p2p/${peer}`).catch(String)
      assert.equal(visits, 0)
      assert.match(`${error}`, new RegExp(`evil.example resolves to ${ip}`))
    })

  test(`localhost can be dialled by /tcp${suffix}`, async (t) => {
    const [a, b] = await startMembers(t, dialOnly, { listen: [`/ip4/127.0.0.1/tcp/0${suffix}`] })
    resolveNamesTo(t, '0.0.0.0', '127.0.0.1')
    const connection = await dial(t, a, `${b.addresses()[0]}`.replace('/ip4/127.0.0.1', '/dns4/localhost'))
    assert.equal(connection.remotePeer.toString(), b.self)
  })
}

test('a member that connects through a reverse proxy on this machine may not name loopback', async (t) => {
  const announce = ['/ip4/127.0.0.1/tcp/1/ws', '/ip4/192.0.2.1/tcp/1']
  const [member, proxied] = await startMembers(
    t,
    { ...tcp, announce },
    { listen: ['/ip4/127.0.0.1/tcp/0/ws'] },
  )
  await connect(member, proxied)
  await until(t, () => proxied.links.addressesOf(member.self).length > 0)
  assert.deepEqual(proxied.links.addressesOf(member.self), [`${announce[1]}/p2p/${member.self}`])
})

test('a DNS name keeps its public and private addresses, and loses those of metadata services', async (t) => {
  resolveNamesTo(
    t,
    '169.254.169.254',
    '10.0.0.7',
    'fe80::1',
    'fd00:ec2::254',
    '64:ff9b::a9fe:a9fe',
    '2001:db8::1',
  )
  const lookup = promisify(lookupDialable)
  assert.deepEqual(await lookup('peer.example', { all: true }), [
    { address: '10.0.0.7', family: 4 },
    { address: '2001:db8::1', family: 6 },
  ])
  assert.equal(await lookup('peer.example', {}), '10.0.0.7')
})
