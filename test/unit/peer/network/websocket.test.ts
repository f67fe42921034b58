import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect as connectTcp } from 'node:net'
import { type Duplex, pipeline } from 'node:stream'
import { test } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { multiaddr } from '@multiformats/multiaddr'
import { WebSocket } from 'ws'
import type { Host } from '../../../../src/peer/host/host.ts'
import { maxPendingHandshakes } from '../../../../src/peer/limits/connections.ts'
import { maxWebSocketMessageBytes } from '../../../../src/peer/limits/network.ts'
import { endpointOf } from '../../../../src/peer/network/addresses.ts'
import { selfSignedCertificate } from '../../../../src/peer/network/certificate.ts'
import { dialFirst } from '../../../../src/peer/network/dial-first.ts'
import { findProxyProblem } from '../../../../src/peer/network/proxy.ts'
import { connect } from '../loopback.ts'
import { dialOnly, startMembers, transfer, until, webSocket } from './members.ts'

const endpoint = (host: Host) => endpointOf(multiaddr(host.addresses()[0]))
/** Shorter than the hosts' time limit for a handshake, which would close every socket in the end. */
const beforeTimeLimit = { timeout: 50_000 }

for (const suffix of ['/tls/ws', '/ws'])
  test(`megabytes cross ${suffix} in both directions, and are counted`, async (t) => {
    const [a, b] = await startMembers(t, dialOnly, { listen: [`/ip4/127.0.0.1/tcp/0${suffix}`] })
    await connect(a, b)
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      await transfer(from.links.connection(to.self) ?? assert.fail(), to, 3)
      assert.ok(from.bytes().bytesOut > 3 << 20 && to.bytes().bytesIn > 3 << 20)
    }
  })

test('a WebSocket goes through the proxy of the environment, which may refuse or stay silent', async (t) => {
  const [a, b] = await startMembers(t, dialOnly, webSocket)
  const proxy = createServer().listen(0, '127.0.0.1')
  await once(proxy, 'listening')
  t.after(() => proxy.close())
  t.mock.property(process, 'env', {
    HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
  })
  const address = multiaddr(`/dns4/localhost/tcp/443/tls/ws/p2p/${b.self}`)
  const dial = (answer: (client: Duplex) => void, signal = t.signal) => {
    proxy.once('connect', (_, client) => answer(client.on('error', () => {})))
    return dialFirst(a.node, [address], { timeoutMs: 60_000, signal })
  }
  await assert.rejects(
    dial((client) => client.end('HTTP/1.1 403 Forbidden\r\n\r\n')),
    /403/,
  )
  const impatient = new AbortController()
  const staySilent = (client: Duplex) => {
    t.after(() => client.destroy())
    impatient.abort(new Error('too late'))
  }
  await assert.rejects(dial(staySilent, impatient.signal), /too late/)
  const connection = await dial((client) => {
    client.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(client, connectTcp(endpoint(b)), client, () => {})
  })
  await transfer(connection, b, 1)
  process.env.https_proxy = process.env.HTTPS_PROXY?.replace('//', '//ann:Made#Up@')
  await assert.rejects(dial(staySilent), /PEER_BAD_PROXY: https_proxy (?!.*Made)/)
})

test('a proxy that Node.js would ignore or misread is reported', () => {
  const isIgnored = (HTTPS_PROXY: string) => findProxyProblem({ HTTPS_PROXY })?.isIgnored
  for (const value of ['', 'http://proxy', 'https://ann:a%23@b@proxy:1/'])
    assert.equal(isIgnored(value), undefined)
  for (const value of ['proxy:3128', 'socks5://proxy']) assert.equal(isIgnored(value), true)
  for (const secret of ['a#b', '12#b', '12/b', 'a%', 'a\nb'])
    assert.equal(isIgnored(`http://ann:${secret}@proxy`), false)
})

test('a listener shows the given certificate', async (t) => {
  const certificate = selfSignedCertificate()
  const [host] = await startMembers(t, { ...webSocket, certificate })
  const socket = connectTls({ ...endpoint(host), ca: certificate.cert, servername: 'medoid' })
  await once(socket, 'secureConnect')
  assert.equal(
    socket.getPeerCertificate().fingerprint256,
    new X509Certificate(certificate.cert).fingerprint256,
  )
  socket.destroy()
})

test('a socket that never starts TLS is closed at the time limit of handshakes', async (t) => {
  const codes: string[] = []
  const [host] = await startMembers(t, {
    ...webSocket,
    limits: { handshakeTimeoutMs: 100 },
    onRefused: ({ code }) => codes.push(code),
  })
  const socket = connectTcp(endpoint(host)).on('error', () => {})
  await until(t, () => socket.closed)
  assert.deepEqual(codes, ['PEER_NO_HANDSHAKE'])
})

test('sockets that never start TLS count as pending handshakes', beforeTimeLimit, async (t) => {
  const [host] = await startMembers(t, webSocket)
  const open = () => connectTcp(endpoint(host)).on('error', () => {})
  const sockets = Array.from({ length: maxPendingHandshakes + 8 }, open)
  await until(t, () => sockets.filter(({ closed }) => !closed).length <= maxPendingHandshakes)
})

test('bytes that are not TLS close the socket, and the listener goes on', beforeTimeLimit, async (t) => {
  const [a, b] = await startMembers(t, dialOnly, webSocket)
  const socket = connectTcp(endpoint(b)).on('error', () => {})
  socket.resume().write('GET / HTTP/1.1\r\n\r\n')
  await until(t, () => socket.closed)
  await connect(a, b)
})

const abuses: Readonly<Record<string, (socket: WebSocket) => void>> = {
  'an endless length': (socket) => socket.send(new Uint8Array(3).fill(0xff)),
  'an endless message': (socket) => socket.send(new Uint8Array(maxWebSocketMessageBytes + 1), { fin: false }),
  'a flood of pings': (socket) => {
    for (let i = 0; i < 1_000; i++) socket.ping(new Uint8Array(100))
  },
}

for (const [name, abuse] of Object.entries(abuses))
  test(`${name} closes a WebSocket`, beforeTimeLimit, async (t) => {
    const [host] = await startMembers(t, webSocket)
    const socket = new WebSocket(`wss://127.0.0.1:${endpoint(host).port}`, { rejectUnauthorized: false })
    await once(socket, 'open')
    abuse(socket.on('error', () => {}))
    await until(t, () => socket.readyState === WebSocket.CLOSED)
  })
