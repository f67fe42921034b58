import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import { noise } from '@chainsafe/libp2p-noise'
import { circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import { identify } from '@libp2p/identify'
import type { Stream } from '@libp2p/interface'
import { tcp as tcpTransport } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { keepConnected } from '../../../../src/peer/host/connections.ts'
import type { Host } from '../../../../src/peer/host/host.ts'
import { maxConnectionsPerMember } from '../../../../src/peer/limits/connections.ts'
import { circuitWindowBytes, maxCircuitsPerPair } from '../../../../src/peer/limits/relays.ts'
import { forward } from '../../../../src/peer/network/circuit.ts'
import { receiveMessage, sendMessage } from '../../../../src/peer/network/control-messages.ts'
import { punchProtocol } from '../../../../src/peer/network/hole-punch.ts'
import {
  confirmCircuit,
  directConnection,
  hopProtocol,
  requestCircuit,
  stopProtocol,
} from '../../../../src/peer/network/relay.ts'
import { connect } from '../loopback.ts'
import { dialOnly, startMembers, tcp, transfer, until, webSocket } from './members.ts'

const quick = { tieBreakMs: 50, firstPauseMs: 20, lastPauseMs: 100, relayAfterMs: 0, timeoutMs: 60_000 }

const circuitStreams = ({ node }: Host) =>
  node
    .getConnections()
    .flatMap(({ streams }) => streams)
    .filter(({ protocol }) => protocol === hopProtocol.protocol || protocol === stopProtocol.protocol)

/** Two members that only dial out, both connected to a third. */
async function startTriangle(t: TestContext) {
  const [a, b, relay] = await startMembers(t, dialOnly, dialOnly, tcp)
  await Promise.all([connect(a, relay), connect(b, relay)])
  return { a, b, relay }
}

/** Makes `host` accept every circuit without a handshake. Returns the list of their streams. */
async function acceptRaw(host: Host, leg: typeof hopProtocol, signal: AbortSignal): Promise<Stream[]> {
  const streams: Stream[] = []
  const accept = async (stream: Stream) => {
    await receiveMessage(stream, signal)
    confirmCircuit(stream, leg)
    streams.push(stream)
  }
  await host.node.handle(leg.protocol, accept, { force: true })
  return streams
}

test('members that only dial out exchange megabytes through a member, which sees ciphertext', async (t) => {
  const [a, b, relay] = await startMembers(t, dialOnly, dialOnly, webSocket)
  t.after(keepConnected(b, { [relay.self]: relay.addresses() }, quick).close)
  t.after(keepConnected(a, { [relay.self]: relay.addresses(), [b.self]: [] }, quick).close)
  await until(t, () => b.links.to(a.self)?.roundTripMs !== undefined)
  assert.partialDeepStrictEqual(b.links.to(a.self), {
    route: 'relayed',
    relay: relay.self,
    transport: 'websocket',
  })
  assert.equal(a.links.to(relay.self)?.route, 'direct')
  const seen: Uint8Array[] = []
  for (const stream of circuitStreams(relay))
    stream.addEventListener('message', ({ data }) => seen.push(data.slice()))
  const start = await transfer(a.links.connection(b.self) ?? assert.fail(), b, 4)
  assert.ok(Buffer.concat(seen).byteLength > 4 << 20)
  assert.ok(!Buffer.concat(seen).includes(start))
})

test('there is no circuit if the relay or the target takes one of the other two for a stranger', async (t) => {
  const { a, b, relay } = await startTriangle(t)
  for (const [judge, stranger] of [
    [relay, a],
    [relay, b],
    [b, a],
    [b, relay],
  ] as const) {
    judge.setMembers((peer) => peer !== stranger.self)
    await assert.rejects(a.relay.dial(relay.self, b.self, t.signal))
    judge.setMembers(() => true)
  }
  await a.relay.dial(relay.self, b.self, t.signal)
})

test('a relay can pass off neither the target nor the source as another member', async (t) => {
  const [a, b, c, relay] = await startMembers(t, dialOnly, dialOnly, dialOnly, tcp)
  await Promise.all([a, b, c].map((host) => connect(host, relay)))
  const requests = await acceptRaw(relay, hopProtocol, t.signal)
  for (const [target, source] of [
    [c, a],
    [b, c],
  ] as const) {
    const dial = a.relay.dial(relay.self, b.self, t.signal).catch(() => {})
    await until(t, () => requests.length > 0)
    const stream = requests.pop() as Stream
    const toTarget = directConnection(relay.node, target.self)
    const onward = await requestCircuit(toTarget, stopProtocol, source.self, t.signal)
    forward(stream, onward, toTarget, () => {})
    forward(onward, stream, directConnection(relay.node, a.self), () => {})
    await dial
    await until(t, () => onward.status !== 'open' || target.node.getConnections().length > 1)
    assert.equal(target.node.getConnections().length, 1)
  }
})

const lies: Readonly<Record<string, (stream: Stream) => void>> = {
  'ends the circuit': (stream) => stream.abort(new Error('a lie')),
  'adds bytes': (stream) => stream.send(Uint8Array.of(0, 20, ...new Uint8Array(20))),
  'holds back all bytes': (stream) => stream.pause(),
}

for (const [name, lie] of Object.entries(lies))
  test(`a relay that ${name} is replaced`, async (t) => {
    const [a, b, liar, honest] = await startMembers(t, dialOnly, dialOnly, tcp, tcp)
    await Promise.all([a, b].flatMap((host) => [connect(host, liar), connect(host, honest)]))
    const first = await a.relay.dial(liar.self, b.self, t.signal)
    await until(t, () => a.links.to(b.self)?.roundTripMs !== undefined)
    t.after(keepConnected(a, { [b.self]: [] }, quick).close)
    for (const stream of circuitStreams(liar)) lie(stream)
    if (name === 'holds back all bytes') {
      for (let i = 0; i < 3; i++) a.links.probe()
      assert.ok((a.links.to(b.self)?.loss ?? 0) > 0)
    }
    await until(t, () => first.status !== 'open' && a.links.connection(b.self) !== undefined)
    assert.equal(a.links.to(b.self)?.relay, honest.self)
  })

test('a direct connection replaces a circuit', async (t) => {
  const [a, b, relay] = await startMembers(t, dialOnly, tcp, tcp)
  await Promise.all([connect(a, relay), connect(b, relay)])
  const circuit = await a.relay.dial(relay.self, b.self, t.signal)
  await until(t, () => a.links.to(b.self)?.roundTripMs !== undefined)
  assert.deepEqual(a.links.addressesOf(b.self), [], 'a loopback address from afar must not be dialled')
  t.after(keepConnected(a, { [b.self]: b.addresses() }, quick).close)
  await until(t, () => circuit.status !== 'open' && circuitStreams(relay).length === 0)
  assert.equal(a.links.to(b.self)?.route, 'direct')
})

test('a relay pauses the sender while the receiver does not read, and loses nothing', async (t) => {
  const { a, b, relay } = await startTriangle(t)
  const accepted = await acceptRaw(b, stopProtocol, t.signal)
  const stream = await requestCircuit(directConnection(a.node, relay.self), hopProtocol, b.self, t.signal)
  const end = accepted[0] as Stream
  end.pause()
  const total = 8 * circuitWindowBytes
  stream.send(new Uint8Array(total))
  await until(
    t,
    () => stream.writeBufferLength === 0 || circuitStreams(relay).some((one) => one.readStatus === 'paused'),
  )
  // Each answer comes after all bytes that the sender could send before.
  for (let i = 0; i < 8; i++)
    await assert.rejects(directConnection(a.node, relay.self).newStream('/test/none'))
  assert.ok(total - stream.writeBufferLength < 4 * circuitWindowBytes)
  let received = 0
  end.addEventListener('message', ({ data }) => {
    received += data.byteLength
  })
  end.resume()
  await until(t, () => received === total || end.status !== 'open')
  assert.equal(received, total)
})

test('a member without processor time is paused on its circuit, and its relay is not', async (t) => {
  const { a, b, relay } = await startTriangle(t)
  const circuit = await a.relay.dial(relay.self, b.self, t.signal)
  await until(t, () => b.links.to(a.self)?.roundTripMs !== undefined)
  b.work.reward(a.self, -(2 ** 50))
  let isDone = false
  const sent = transfer(circuit, b, 1).then(() => {
    isDone = true
  })
  await transfer(directConnection(b.node, relay.self), relay, 6)
  assert.equal(isDone, false)
  b.work.reward(a.self, 2 ** 51)
  await sent
})

test('a relay keeps only the newest circuits of a pair', async (t) => {
  const { a, b, relay } = await startTriangle(t)
  await acceptRaw(b, stopProtocol, t.signal)
  for (let i = 0; i < maxCircuitsPerPair + 2; i++)
    await requestCircuit(directConnection(a.node, relay.self), hopProtocol, b.self, t.signal)
  assert.equal(circuitStreams(relay).length, 2 * maxCircuitsPerPair)
})

test('a request or a circuit that starts with an endless length is closed', {
  timeout: 50_000,
}, async (t) => {
  const { a, b, relay } = await startTriangle(t)
  const toRelay = directConnection(a.node, relay.self)
  const streams = [
    await toRelay.newStream(hopProtocol.protocol),
    await requestCircuit(toRelay, hopProtocol, b.self, t.signal),
  ]
  for (const stream of streams) stream.send(new Uint8Array(3).fill(0xff))
  await until(t, () => streams.every(({ status }) => status !== 'open'))
})

test("libp2p's own circuit transport dials and is dialled through a member", async (t) => {
  const { a, b, relay } = await startTriangle(t)
  for (const host of [a, b, relay]) host.setMembers(() => true)
  const other = await createLibp2p({
    transports: [tcpTransport(), circuitRelayTransport()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    services: { identify: identify() },
  })
  t.after(() => other.stop())
  await transfer(await other.dial(multiaddr(`${relay.addresses()[0]}/p2p-circuit/p2p/${a.self}`)), a, 1)
  const { remotePeer } = await b.relay.dial(relay.self, other.peerId.toString(), t.signal)
  assert.ok(remotePeer.equals(other.peerId))
})

test('a member that has all its connections cannot punch a hole for another one', async (t) => {
  const [a, b, relay] = await startMembers(t, dialOnly, tcp, tcp)
  // A punch needs identify, of which only one runs at a time.
  const identified = once(b.node, 'peer:identify')
  await Promise.all([connect(a, relay), connect(b, relay), identified])
  const circuit = await a.relay.dial(relay.self, b.self, t.signal)
  const askForPunch = async () => {
    const stream = await circuit.newStream(punchProtocol)
    // CONNECT. No SYNC follows, so nobody dials this address.
    sendMessage(stream, { 1: 100, 2: multiaddr('/ip4/192.0.2.1/tcp/4001').bytes })
    await receiveMessage(stream, t.signal)
    stream.abort(new Error('enough'))
  }
  await askForPunch()
  // Real direct connections would replace the circuit, unless the member left their probes unanswered.
  const getConnections = b.node.getConnections.bind(b.node)
  b.node.getConnections = (peer) =>
    getConnections(peer).flatMap((one) => Array(peer?.equals(a.self) ? maxConnectionsPerMember : 1).fill(one))
  await assert.rejects(askForPunch())
  assert.equal(circuit.status, 'open')
})
