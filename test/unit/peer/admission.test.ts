import assert from 'node:assert/strict'
import { once } from 'node:events'
import { afterEach, test } from 'node:test'
import { noise } from '@chainsafe/libp2p-noise'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { identify } from '@libp2p/identify'
import type { Connection, Libp2p, MessageStream, Stream } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import * as lengthPrefixed from 'it-length-prefixed'
import { createLibp2p } from 'libp2p'
import { protocolId } from '../../../src/gossip/wire.ts'
import { componentsOf } from '../../../src/peer/base/internals.ts'
import { createHost } from '../../../src/peer/host/host.ts'
import { type Identity, newIdentity } from '../../../src/peer/identity.ts'
import { maxStrangers } from '../../../src/peer/limits/connections.ts'
import { fetchDocument, type JoinOptions, join } from '../../../src/peer/membership/admission-client.ts'
import type { CompleteSwarm } from '../../../src/peer/membership/admission-frames.ts'
import {
  AdmissionServer,
  type AdmissionServerOptions,
} from '../../../src/peer/membership/admission-server.ts'
import type { SwarmRoles } from '../../../src/peer/membership/roster.ts'
import { type SwarmDocument, signDocument, swarmIdOf } from '../../../src/peer/membership/swarm-document.ts'
import { dialableAddresses } from '../../../src/peer/network/addresses.ts'
import { parseAddress } from '../../../src/peer/network/invitation.ts'
import { yamuxHeader } from '../../harness/hostile-peer.ts'
import { imitatePlatform } from '../../harness/platform.ts'

interface Node {
  readonly identity: Identity
  readonly host: Libp2p
  readonly address: string
}

const nodes: Node[] = []
const servers: AdmissionServer[] = []
const never = new AbortController().signal

afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.close()))
  await Promise.all(nodes.splice(0).map(({ host }) => host.stop()))
})

async function node(): Promise<Node> {
  const identity = await newIdentity()
  const host = await createLibp2p({
    privateKey: identity.key,
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    services: { identify: identify() },
  })
  const made = { identity, host, address: String(host.getMultiaddrs()[0]) }
  nodes.push(made)
  return made
}

/** The roles of a swarm without servers. */
const rolesFor = (n: number): SwarmRoles => ({ servers: [], trainer: 'peer', trainers: n, named: new Map() })

async function startServer(
  node: Node,
  options: Pick<AdmissionServerOptions, 'document' | 'roles'> & Partial<AdmissionServerOptions>,
) {
  const made = new AdmissionServer({ host: node.host, identity: node.identity, ...options })
  servers.push(made)
  await made.open()
  return made
}

async function foundSwarm(n: number, options: Partial<AdmissionServerOptions> = {}) {
  const founder = await node()
  const document = await signDocument(founder.identity, `{"n":${n}}`)
  return {
    founder,
    document,
    server: await startServer(founder, { document, roles: rolesFor(n), ...options }),
  }
}

const joining = (
  at: Node,
  document: SwarmDocument,
  n: number,
  more: Partial<JoinOptions> = {},
): JoinOptions => ({
  address: at.address,
  document,
  roles: rolesFor(n),
  signal: never,
  ...more,
})

/** Records why a joiner tries again, and ends its attempts at the first retry. */
function retries() {
  const controller = new AbortController()
  const problems: string[] = []
  const onRetry = ({ code }: { readonly code: string }) => {
    problems.push(code)
    controller.abort()
  }
  return { controller, problems, onRetry }
}

/** Sends a request for admission on a new stream, and returns the stream. */
async function ask(joiner: Node, at: Node, document: SwarmDocument, process = 'a'): Promise<Stream> {
  const stream = await joiner.host.dialProtocol(parseAddress(at.address), protocolId('admission'))
  const request = { ask: 'admission', swarmId: swarmIdOf(document), addresses: [], process }
  stream.send(lengthPrefixed.encode.single(Buffer.from(JSON.stringify(request))))
  return stream
}

const peersOf = (members: readonly Node[]) => members.map(({ identity }) => identity.peer).sort()

test('a joiner gets the document, waits, and gets the roster when the swarm is complete', async () => {
  const { founder, document, server } = await foundSwarm(3)
  const [one, two] = [await node(), await node()]
  const fetched = await fetchDocument(one.host, { address: founder.address, signal: never })
  assert.deepEqual(fetched, document)

  const presents: number[] = []
  const waiting = Promise.withResolvers<void>()
  const onPresent = (present: number) => {
    presents.push(present)
    waiting.resolve()
  }
  const first = join(one.host, joining(founder, document, 3, { onPresent }))
  await waiting.promise
  assert.deepEqual(presents, [2])
  const second = join(two.host, joining(founder, document, 3))
  const swarm = await server.complete()
  await server.announce()
  for (const got of [await first, await second]) {
    assert.deepEqual(got.signed, swarm.signed)
    assert.deepEqual(
      got.signed.roster.members.map(({ peer }) => peer),
      peersOf([founder, one, two]),
    )
    assert.deepEqual(got.addresses[two.identity.peer], [two.address])
  }
})

test('a joiner with several addresses passes over a member that is away and one of another swarm', async () => {
  const [away, joiner, other] = [await node(), await node(), await foundSwarm(3)]
  const { founder, document, server } = await foundSwarm(2)
  await away.host.stop()
  const address = [away, other.founder, founder].map((member) => member.address).join()
  const swarmId = swarmIdOf(document)
  assert.deepEqual(await fetchDocument(joiner.host, { address, swarmId, signal: never }), document)
  const [{ signed }] = await Promise.all([
    join(joiner.host, joining(founder, document, 2, { address })),
    server.announce(),
  ])
  assert.equal(signed.roster.swarmId, swarmId)
})

test('a joiner whose stream fails on a write loses its place, and the others keep theirs', async (t) => {
  const { founder, document, server } = await foundSwarm(4)
  const [one, two, stop] = [await node(), await node(), new AbortController()]
  t.after(() => stop.abort())
  const wait = ({ host }: Node) =>
    new Promise((onPresent, onRetry) => {
      join(host, joining(founder, document, 4, { onPresent, onRetry, signal: stop.signal })).catch(onRetry)
    })
  await wait(one)
  for (const stream of founder.host.getConnections().flatMap(({ streams }) => streams))
    t.mock.method(stream, 'send', () => assert.fail('the connection is closing'))
  await wait(two)
  assert.deepEqual(
    [one, two].map(({ identity }) => server.isWaiting(identity.peer)),
    [false, true],
  )
})

test('a joiner of a continued run asks again while the founder answers for the earlier one', async () => {
  const { founder, document } = await foundSwarm(2)
  const { controller, problems, onRetry } = retries()
  const ids = { swarmId: 'a'.repeat(64), earlierId: swarmIdOf(document) }
  await assert.rejects(
    fetchDocument((await node()).host, {
      ...ids,
      address: founder.address,
      onRetry,
      signal: controller.signal,
    }),
  )
  assert.deepEqual(problems, ['PEER_ADMISSION_LOST'])
})

test('a joiner that leaves frees its place for the next one', async () => {
  const presents: number[] = []
  const left = Promise.withResolvers<void>()
  const { founder, document, server } = await foundSwarm(3, {
    onPresent: (present) => {
      presents.push(present)
      if (presents.length === 2) left.resolve()
    },
  })
  const [quitter, one, two] = [await node(), await node(), await node()]
  const quitting = new AbortController()
  const quit = join(
    quitter.host,
    joining(founder, document, 3, { signal: quitting.signal, onPresent: () => quitting.abort() }),
  )
  await assert.rejects(quit, { name: 'AbortError' })
  await left.promise
  assert.deepEqual(presents, [2, 1])
  const joins = [one, two].map(({ host }) => join(host, joining(founder, document, 3)))
  await server.complete()
  await server.announce()
  for (const { signed } of await Promise.all(joins))
    assert.deepEqual(
      signed.roster.members.map(({ peer }) => peer),
      peersOf([founder, one, two]),
    )
})

test('in a complete swarm, strangers are refused, and returning members get the roster from any member', async () => {
  const { founder, document, server: founders } = await foundSwarm(2)
  const member = await node()
  const joined = join(member.host, joining(founder, document, 2))
  await founders.complete()
  await founders.announce()
  const swarm = await joined
  const members = await startServer(member, { document, roles: rolesFor(2) })
  members.settle(swarm)

  const stranger = await node()
  for (const at of [founder, member])
    await assert.rejects(join(stranger.host, joining(at, document, 2)), { code: 'PEER_SWARM_FULL' })
  assert.deepEqual((await join(founder.host, joining(member, document, 2))).signed, swarm.signed)
  assert.deepEqual((await join(member.host, joining(founder, document, 2))).signed, swarm.signed)
})

test('a member without a roster redirects joiners to the founder', async () => {
  const { founder, document, server: founders } = await foundSwarm(2)
  const [member, joiner] = [await node(), await node()]
  await startServer(member, { document, roles: rolesFor(2), founderAddresses: [founder.address] })
  const joined = join(joiner.host, joining(member, document, 2))
  await founders.complete()
  await founders.announce()
  assert.deepEqual(
    (await joined).signed.roster.members.map(({ peer }) => peer),
    peersOf([founder, joiner]),
  )
})

test('a swarm with a list admits only listed peers', async () => {
  const [guest, stranger] = [await node(), await node()]
  const { founder, document, server } = await foundSwarm(2, { listed: new Set([guest.identity.peer]) })
  await assert.rejects(join(stranger.host, joining(founder, document, 2)), {
    code: 'PEER_NOT_LISTED',
    message: new RegExp(stranger.identity.peer),
  })
  // Other strangers cannot use up the connections of a listed peer.
  assert.deepEqual(
    [guest, stranger].map(({ identity }) => server.isExpected(identity.peer)),
    [true, false],
  )
  const joined = join(guest.host, joining(founder, document, 2))
  await server.complete()
  await server.announce()
  await joined
})

test('fixed roles are assigned first, then the others in the order of admission, and places with fixed roles are reserved', async () => {
  const [one, two, late] = [await node(), await node(), await node()]
  const named = new Map([[late.identity.peer, 'server']])
  const roles: SwarmRoles = { servers: ['server', 'server'], trainer: 'worker', trainers: 2, named }
  const { founder, document, server } = await foundSwarm(4, { roles })
  const more = { roles }
  const seated = async (joiner: Node) => {
    const { promise, resolve } = Promise.withResolvers<void>()
    const onPresent = () => resolve()
    const joined = join(joiner.host, joining(founder, document, 4, { roles, onPresent }))
    await promise
    return { joined }
  }
  const { joined: first } = await seated(one)
  const { joined: second } = await seated(two)
  const stranger = await node()
  await assert.rejects(join(stranger.host, joining(founder, document, 4, more)), { code: 'PEER_NOT_LISTED' })
  const third = join(late.host, joining(founder, document, 4, more))
  await server.complete()
  await server.announce()
  const { signed } = await first
  assert.deepEqual(
    (await Promise.all([second, third])).map((got) => got.signed),
    [signed, signed],
  )
  const roleOf = new Map(signed.roster.members.map(({ peer, role }) => [peer, role]))
  assert.deepEqual(
    [founder, one, two, late].map(({ identity }) => roleOf.get(identity.peer)),
    ['server', 'worker', 'worker', 'server'],
  )
})

test('a joiner is told if it asks for another swarm, or gets another one than it wants', async () => {
  const { founder, document } = await foundSwarm(2)
  const joiner = await node()
  const other = await signDocument(founder.identity, '{"n":2,"name":"other"}')
  await assert.rejects(join(joiner.host, joining(founder, other, 2)), { code: 'PEER_OTHER_SWARM' })
  const options = { address: founder.address, signal: never }
  await assert.rejects(fetchDocument(joiner.host, { ...options, swarmId: swarmIdOf(other) }), {
    code: 'PEER_WRONG_SWARM',
    message: new RegExp(swarmIdOf(document)),
  })
  assert.deepEqual(await fetchDocument(joiner.host, { ...options, swarmId: swarmIdOf(document) }), document)
})

test('the error for a peer with another wire version names both versions', async () => {
  const [joiner, newer] = [await node(), await node()]
  await newer.host.handle(protocolId('admission', 4), () => {})
  await assert.rejects(fetchDocument(joiner.host, { address: newer.address, signal: never }), {
    code: 'PEER_WIRE_VERSION',
    message: /a newer medoid: it speaks version 4 .* this member version 3/,
  })
})

test('on a Mac, a missing route also names the permission for the local network', async (t) => {
  const [joiner, member] = [await node(), await node()]
  const dial = t.mock.method(componentsOf(joiner.host).transportManager, 'dial')
  const messageFor = async (code: string) => {
    dial.mock.mockImplementation(() => Promise.reject(new Error(`connect ${code} 192.168.1.7:4001`)))
    const stop = new AbortController()
    const onRetry = (problem: Error) => stop.abort(problem)
    await assert.rejects(
      fetchDocument(joiner.host, { address: member.address, onRetry, signal: stop.signal }),
    )
    return `${stop.signal.reason.message}`
  }

  await t.test('on macOS', async (t) => {
    imitatePlatform(t, 'darwin')
    assert.match(await messageFor('EHOSTUNREACH'), /^PEER_UNREACHABLE.*Privacy & Security > Local Network/)
    assert.doesNotMatch(await messageFor('ECONNREFUSED'), /macOS/)
  })
  await t.test('on Linux', async (t) => {
    imitatePlatform(t, 'linux')
    assert.doesNotMatch(await messageFor('EHOSTUNREACH'), /macOS/)
  })
})

test('unreachable and invalid addresses have different error codes', async () => {
  const [joiner, gone] = [await node(), await node()]
  await gone.host.stop()
  const { controller, onRetry, problems } = retries()
  const fetching = fetchDocument(joiner.host, { address: gone.address, onRetry, signal: controller.signal })
  await assert.rejects(fetching, { name: 'AbortError' })
  assert.deepEqual(problems, ['PEER_UNREACHABLE'])
  for (const text of ['', 'localhost:4001', '/ip4/127.0.0.1/tcp/4001'])
    assert.throws(() => parseAddress(text), { code: 'PEER_BAD_ADDRESS' })
})

test('an invalid request closes the stream, is reported once, and does not affect later requests', async () => {
  const problems: string[] = []
  const { founder, document } = await foundSwarm(2, { onProblem: ({ code }) => problems.push(code) })
  const hostile = await node()
  const oversized = lengthPrefixed.encode.single(Buffer.alloc(5000, '{'))
  const attempts: Record<string, (stream: Stream) => void> = {
    'random bytes': (stream) => void stream.send(Buffer.from('\x05hello')),
    'an oversized frame': (stream) => void stream.send(oversized),
    'a length of four gigabytes': (stream) => void stream.send(Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x0f)),
    'an unknown request': (stream) =>
      void stream.send(lengthPrefixed.encode.single(Buffer.from('{"ask":"key"}'))),
    'an unknown field': (stream) =>
      void stream.send(lengthPrefixed.encode.single(Buffer.from('{"ask":"document","x":1}'))),
  }
  let count = 0
  for (const [what, attempt] of Object.entries(attempts)) {
    const stream = await hostile.host.dialProtocol(parseAddress(founder.address), protocolId('admission'))
    const closed = once(stream, 'close')
    attempt(stream)
    await closed
    count++
    assert.deepEqual(problems, Array(count).fill('PEER_BAD_REQUEST'), what)
  }
  assert.deepEqual(await fetchDocument(hostile.host, { address: founder.address, signal: never }), document)
})

test('a joiner that leaves before its request is complete is not reported', async () => {
  const problems: string[] = []
  const { founder } = await foundSwarm(2, { onProblem: ({ code }) => problems.push(code) })
  const { host } = await node()
  for (const sent of [[], [100, 1, 2]]) {
    const stream = await host.dialProtocol(parseAddress(founder.address), protocolId('admission'))
    stream.send(Uint8Array.from(sent))
    await Promise.all([once(stream, 'close'), stream.close()])
  }
  assert.deepEqual(problems, [])
})

for (const [what, protocol, sent] of [
  ['does not answer joiners yet', 'hello', []],
  ['stops before its answer', 'admission', []],
  ['stops within its answer', 'admission', [100, 1, 2]],
] as const)
  test(`a joiner asks again if the member ${what}`, async () => {
    const [joiner, { host, address }] = [await node(), await node()]
    await host.handle(protocolId(protocol), async (stream) => {
      await once(stream, 'message')
      stream.send(Uint8Array.from(sent))
      await stream.close()
    })
    const { controller, onRetry, problems } = retries()
    const fetching = fetchDocument(joiner.host, { address, onRetry, signal: controller.signal })
    await assert.rejects(fetching, { name: 'AbortError' })
    assert.deepEqual(problems, ['PEER_ADMISSION_LOST'])
  })

test('a joiner follows no redirect to a local socket, and asks again', async () => {
  const { founder, document } = await foundSwarm(2)
  const [member, joiner] = [await node(), await node()]
  const founderAddresses = [`/unix/%2Fno-such.sock/p2p/${founder.identity.peer}`]
  await startServer(member, { document, roles: rolesFor(2), founderAddresses })
  const { controller, onRetry, problems } = retries()
  const joined = join(joiner.host, joining(member, document, 2, { onRetry, signal: controller.signal }))
  await assert.rejects(joined, { name: 'AbortError' })
  assert.deepEqual(problems, ['PEER_ADMISSION_LOST'])
})

test('a joiner that asks again does not get the roster before the founder has stored it', async () => {
  const { founder, document, server } = await foundSwarm(2)
  const joiner = await node()
  await ask(joiner, founder, document)
  await server.complete()
  const { controller, onRetry } = retries()
  const early = join(joiner.host, joining(founder, document, 2, { onRetry, signal: controller.signal }))
  await assert.rejects(early, { name: 'AbortError' })
  await server.announce()
  await join(joiner.host, joining(founder, document, 2))
})

test('a joiner whose connection breaks asks again, and gets its place back', async () => {
  const { founder, document, server } = await foundSwarm(2 + 1)
  const [one, two] = [await node(), await node()]
  const problems: string[] = []
  const seated = Promise.withResolvers<void>()
  const first = join(
    one.host,
    joining(founder, document, 3, {
      onPresent: () => seated.resolve(),
      onRetry: ({ code }) => problems.push(code),
    }),
  )
  await seated.promise
  for (const connection of founder.host.getConnections()) connection.abort(new Error('reset'))
  const second = join(two.host, joining(founder, document, 3))
  await server.complete()
  await server.announce()
  assert.deepEqual((await first).signed, (await second).signed)
  assert.deepEqual(problems, ['PEER_ADMISSION_LOST'])
})

test('a second process with the same key gets PEER_KEY_IN_USE, and the first keeps its place', async () => {
  const { founder, document, server } = await foundSwarm(3)
  const twin = await node()
  const seated = Promise.withResolvers<void>()
  const joined = join(twin.host, joining(founder, document, 3, { onPresent: () => seated.resolve() }))
  await seated.promise
  const other = await ask(twin, founder, document, 'another process')
  assert.match(Buffer.from((await once(other, 'message'))[0].data.subarray()).toString(), /PEER_KEY_IN_USE/)
  const last = join((await node()).host, joining(founder, document, 3))
  await server.announce()
  assert.deepEqual((await joined).signed, (await last).signed)
})

test('a joiner that sends more than its request loses its place', async () => {
  const presents: number[] = []
  const { founder, document } = await foundSwarm(3, { onPresent: (present) => presents.push(present) })
  const stream = await ask(await node(), founder, document)
  await once(stream, 'message')
  const closed = once(stream, 'close')
  stream.send(new Uint8Array(1000))
  await closed
  assert.deepEqual(presents, [2, 1])
})

test('a joiner that is gone when its request is read gets no place', async () => {
  const presents: number[] = []
  const { founder, document, server } = await foundSwarm(3, {
    onPresent: (present) => presents.push(present),
  })
  const ghost = await node()
  const stream = await ghost.host.dialProtocol(parseAddress(founder.address), protocolId('admission'))
  const request = { ask: 'admission', swarmId: swarmIdOf(document), addresses: [] }
  const frame = lengthPrefixed.encode.single(Buffer.from(JSON.stringify(request))).subarray()
  const id = Number(stream.id)
  const [connection] = ghost.host.getConnections()
  const { maConn } = Reflect.get(connection as Connection, 'muxer') as { readonly maConn: MessageStream }
  // The request and the reset of its stream arrive together.
  maConn.send(Buffer.concat([yamuxHeader(0, 0, id, frame.byteLength), frame, yamuxHeader(1, 8, id)]))
  // The answer to a later request comes after the decision on this one.
  await fetchDocument(ghost.host, { address: founder.address, signal: never })
  assert.deepEqual([presents, server.isExpected(ghost.identity.peer)], [[], false])
})

test('a joiner rejects a roster that does not match the swarm', async () => {
  const { founder, document, server } = await foundSwarm(2)
  const joiner = await node()
  const joined = join(joiner.host, joining(founder, document, 3))
  await server.complete()
  await Promise.all([server.announce(), assert.rejects(joined, { code: 'PEER_BAD_ROSTER' })])
})

test('joiners that wait in a place do not count towards the limit of strangers', async () => {
  const n = maxStrangers + 3
  const identity = await newIdentity()
  const host = await createHost({ key: identity.key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  const document = await signDocument(identity, `{"n":${n}}`)
  const server = new AdmissionServer({ host: host.node, identity, document, roles: rolesFor(n) })
  host.gater.setExpected((peer) => server.isExpected(peer))
  await server.open()
  const address = host.addresses()[0] ?? ''
  const joins: Promise<CompleteSwarm>[] = []
  for (let i = 1; i < n; i++) {
    const joiner = await node()
    const seated = Promise.withResolvers<void>()
    const joined = join(joiner.host, {
      address,
      document,
      roles: rolesFor(n),
      signal: never,
      onPresent: () => seated.resolve(),
    })
    joins.push(joined)
    // The last joiner does not wait, because it completes the swarm.
    if (i < n - 1) await Promise.race([seated.promise, joined])
  }
  const { signed } = await server.complete()
  assert.equal(signed.roster.members.length, n)
  await server.announce()
  assert.equal((await Promise.all(joins)).length, n - 1)
  await server.close()
  await host.close()
})

test('a stream that stays open after the answer is closed', async () => {
  const { founder } = await foundSwarm(2)
  const stranger = await node()
  const stream = await stranger.host.dialProtocol(parseAddress(founder.address), protocolId('admission'))
  const closed = once(stream, 'close')
  stream.send(lengthPrefixed.encode.single(Buffer.from('{"ask":"document"}')))
  await closed
  const connections = founder.host.getConnections(stranger.host.peerId)
  assert.ok(connections.length > 0, 'the stream alone was closed')
  for (const { streams } of connections)
    assert.ok(streams.every(({ protocol }) => protocol !== protocolId('admission')))
})

test('members dial only TCP and WebSockets, at addresses where another peer can be', () => {
  const peer = '12D3KooWGzh4qJcVqYnFqg5g2k6Jrk9VUS1nNw6WnFzGnNzB5mZ1'
  const kept = (address: string, isSameMachine = false) =>
    dialableAddresses(peer, [address], isSameMachine).length === 1
  for (const host of ['ip4/192.0.2.1', 'ip4/10.0.0.7', 'ip6/2001:db8::1', 'dns4/peer.example.org'])
    assert.ok(kept(`/${host}/tcp/4001`), host)
  for (const host of ['ip4/127.0.0.1', 'ip6/::1', 'dns/localhost', 'ip6/::ffff:7f00:1'])
    assert.deepEqual([kept(`/${host}/tcp/4001`), kept(`/${host}/tcp/4001`, true)], [false, true], host)
  for (const address of [
    '/unix/%2Ftmp%2Fservice.sock',
    '/ip4/169.254.169.254/tcp/80',
    '/ip4/0.0.0.0/tcp/4001',
    '/ip4/192.0.2.1/udp/4001',
    '/ip4/192.0.2.1/tcp/4001/http',
  ])
    assert.equal(kept(address, true), false, address)
})

test('all addresses in a roster end in the id of their peer', async () => {
  const [{ peer }, other] = [await newIdentity(), await newIdentity()]
  const bare = '/ip4/127.0.0.1/tcp/4001'
  const own = `${bare}/p2p/${peer}`
  assert.deepEqual(dialableAddresses(peer, [bare, own, `${bare}/p2p/${other.peer}`, 'nowhere'], true), [
    own,
    own,
  ])

  const wrong = `${bare}/p2p/${other.peer}`
  const { founder, document, server: founders } = await foundSwarm(2)
  const joiner = await node()
  const stream = await joiner.host.dialProtocol(parseAddress(founder.address), protocolId('admission'))
  const request = { ask: 'admission', swarmId: swarmIdOf(document), addresses: [wrong, bare] }
  stream.send(lengthPrefixed.encode.single(Buffer.from(JSON.stringify(request))))
  const swarm = await founders.complete()
  const self = joiner.identity.peer
  assert.deepEqual(swarm.addresses[self], [`${bare}/p2p/${self}`])
  await founders.announce()

  const attacker = await startServer(joiner, { document, roles: rolesFor(2) })
  attacker.settle({ ...swarm, addresses: { [self]: [wrong] } })
  const { addresses } = await join(founder.host, joining(joiner, document, 2))
  assert.deepEqual(addresses, { [self]: [joiner.address] })
})

test('a joiner with another type of key gets no place, because it would make the roster invalid', async (t) => {
  const { founder, document } = await foundSwarm(2)
  const host = await createLibp2p({
    privateKey: await generateKeyPair('secp256k1'),
    ...{ transports: [tcp()], connectionEncrypters: [noise()], streamMuxers: [yamux()] },
  })
  t.after(() => host.stop())
  await assert.rejects(join(host, joining(founder, document, 2)), { code: 'PEER_NOT_LISTED' })
})

test('a member that answers cannot hide the other addresses of an invitation', async () => {
  const { founder, document, server } = await foundSwarm(2)
  const [joiner, hidden] = [await node(), await node()]
  await hidden.host.stop()
  const joined = join(
    joiner.host,
    joining(founder, document, 2, { address: `${founder.address},${hidden.address}` }),
  )
  await server.complete()
  await server.announce()
  assert.deepEqual((await joined).addresses[hidden.identity.peer], [hidden.address])
})

test('a swarm with listed members sends its settings only to their keys', async () => {
  const [listed, stranger] = [await node(), await node()]
  const { founder, document } = await foundSwarm(3, { listed: new Set([listed.identity.peer]) })
  const options = { address: founder.address, signal: never }
  const refusal = { code: 'PEER_NOT_LISTED' }
  await assert.rejects(fetchDocument(stranger.host, options), refusal)
  await assert.rejects(fetchDocument(stranger.host, { ...options, swarmId: swarmIdOf(document) }), refusal)
  // It names the listed id, but signs with its own key.
  const pretender = { ...stranger.identity, peer: listed.identity.peer }
  await assert.rejects(fetchDocument(stranger.host, { ...options, actsFor: pretender }), refusal)

  assert.deepEqual(await fetchDocument(listed.host, options), document)
  assert.deepEqual(await fetchDocument(stranger.host, { ...options, actsFor: listed.identity }), document)
})
