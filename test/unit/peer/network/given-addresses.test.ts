import assert from 'node:assert/strict'
import { test } from 'node:test'
import { peerIdFromString } from '@libp2p/peer-id'
import { checkStart } from '../../../../src/daemon/daemon.ts'
import { completeOptions } from '../../../../src/daemon/start/options.ts'
import { keyPath } from '../../../../src/daemon/state/key-place.ts'
import { readOrCreateIdentity } from '../../../../src/peer/identity.ts'
import { readAnnounceAddresses, readListenAddresses } from '../../../../src/peer/network/given-addresses.ts'
import { parseInvitation } from '../../../../src/peer/network/invitation.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

const id = '12D3KooW9wupqXGjmu4RtLUVazFpqipyjFACAg71YWG72HwZPoDM'
const local = '/ip4/127.0.0.1/tcp/4001'
const [good, other] = [`${local}/p2p/${id}`, `/dns/example.org/tcp/443/tls/ws/p2p/${id}`]
const swarmId = 'ab'.repeat(32)

function read(text: string) {
  const warnings: string[] = []
  return { ...parseInvitation(text, ({ message }) => warnings.push(message)), warnings }
}

test('commas, spaces and line ends separate addresses', () => {
  for (const text of [`${good}, ${other}`, ` ${good} ${other}\r\n`, `${good}\n${other},${good},`])
    assert.deepEqual(read(text), { address: `${good},${other}`, warnings: [] })
  assert.deepEqual(read(`${good},medoid:${swarmId}, ${other}\r`), {
    address: `${good},${other}`,
    swarmId,
    warnings: [],
  })
  assert.deepEqual(readListenAddresses([`${local}, /ip6/::1/tcp/0/\r`, good]).addresses, [
    local,
    '/ip6/::1/tcp/0',
  ])
})

test('every spelling of an address gives the same one', () => {
  for (const [text, address] of [
    [`${local}/ipfs/${id}/`, good],
    [`${local}/p2p/${peerIdFromString(id).toCID()}`, good],
    [`/ip6/2001:DB8:0::A/tcp/443/wss/p2p/${id}`, `/ip6/2001:db8::a/tcp/443/wss/p2p/${id}`],
    [`/dns/example.org/tcp/443/tls/sni/example.org/ws/p2p/${id}`, other],
  ] as const)
    assert.deepEqual(read(text), { address, warnings: [] })
})

test('an address that can never work is refused alone, and left out of a list', () => {
  for (const [text, message] of [
    [good.slice(0, -3), /cut off, with 49 of 52/],
    [`${good.slice(0, -1)}0`, /malformed/],
    [`${local}/p2p/`, /peer id is missing/],
    [local, /does not end in \/p2p/],
    [`/ip4/127.0.0.1/udp/4001/quic-v1/p2p/${id}`, /neither TCP nor a WebSocket/],
    [`${local}/ws/http-path/medoid/p2p/${id}`, /not support \/http-path/],
    [`${local}/tls/sni/example.org/ws/p2p/${id}`, /differs from its host/],
    [`${good}/p2p-circuit/p2p/${id}`, /chooses relays itself/],
    [`/ip4/127.0.0.1/tcp/0/p2p/${id}`, /port 0/],
    [`/ip4/127.0.0.1/tcp/70000/p2p/${id}`, /up to 65535/],
    ['example.org:4001', /as \/dns\/example\.org\/tcp\/4001/],
    ['wss://[::1]:443', /as \/ip6\/::1\/tcp\/443\/tls\/ws/],
  ] as const) {
    assert.throws(() => read(text), { code: 'PEER_BAD_ADDRESS', message })
    const { address, warnings } = read(`${text},${good}`)
    assert.deepEqual([address, warnings.length], [good, 1])
    assert.match(`${warnings}`, message)
  }
})

test('a damaged swarm id is never left out', () => {
  const texts = [`medoid:${swarmId.slice(2)},${good}`, `${swarmId},${good}`, `${good} --swarm-id ${swarmId}`]
  for (const text of [...texts, `medoid:${swarmId},`, ' '])
    assert.throws(() => read(text), { code: 'PEER_BAD_ADDRESS' })
})

test('a second swarm and a thirteenth address get a warning', () => {
  const two = read(`medoid:${swarmId},${good},medoid:${'cd'.repeat(32)},${other}`)
  assert.deepEqual([two.swarmId, two.warnings.length], [swarmId, 1])
  const many = read(Array.from({ length: 13 }, (_, i) => good.replace('4001', `${i + 1}`)).join())
  assert.match(`${many.warnings}`, /tcp\/13\/.*only 12 addresses/)
})

test('--listen needs a usable address, and an empty text does not open the default port', () => {
  for (const texts of [[''], ['/ip4/127.0.0.1/udp/1'], [local, 'localhost:4001']])
    assert.throws(() => readListenAddresses(texts), { code: 'PEER_BAD_ADDRESS' })
  assert.deepEqual(readListenAddresses([]).addresses, [])
})

test('--announce without a usable address only warns, because such a peer trains', () => {
  for (const text of ['/ip4/0.0.0.0/tcp/4001', '/dns4/example.org/tcp/0', '/dns4/example.org']) {
    const { addresses, warnings } = readAnnounceAddresses([text])
    assert.deepEqual([addresses, warnings.length], [[text], 1])
    assert.deepEqual(readAnnounceAddresses([text, local]).addresses, [local])
  }
})

test('the library reads addresses as the command line does', () => {
  const warnings: string[] = []
  const options = completeOptions({
    data: 'unused',
    origin: { kind: 'join', address: `medoid:${swarmId}, ${good}\n` },
    listen: [`${local} /ip4/127.0.0.1/udp/1`],
    log: { ...silentLog, warn: (message) => warnings.push(message) },
  })
  assert.deepEqual([options.origin, options.listen], [{ kind: 'join', address: good, swarmId }, [local]])
  assert.match(`${warnings}`, /udp\/1" is not an address to listen on/)
})

test('a new member cannot join through its own id', async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const { peer } = await readOrCreateIdentity(keyPath(folder.path))
  const origin = { kind: 'join', address: `${local}/p2p/${peer}` } as const
  await assert.rejects(checkStart({ data: folder.path, origin, listen: [] }), { message: /own id/ })
})
