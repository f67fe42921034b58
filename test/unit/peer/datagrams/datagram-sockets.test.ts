import assert from 'node:assert/strict'
import { test } from 'node:test'
import { endpointAt, endpointsToBind } from '../../../../src/peer/datagrams/datagram-sockets.ts'

const binds: readonly [string, readonly string[], readonly (readonly [string, string, number])[]][] = [
  ['one address', ['/ip4/127.0.0.1/tcp/4001'], [['ip4', '127.0.0.1', 4001]]],
  ['a free number', ['/ip4/0.0.0.0/tcp/0'], [['ip4', '0.0.0.0', 0]]],
  [
    'both families',
    ['/ip6/::1/tcp/4002', '/ip4/10.0.0.1/tcp/4001'],
    [
      ['ip6', '::1', 4002],
      ['ip4', '10.0.0.1', 4001],
    ],
  ],
  [
    'several of a family',
    ['/ip4/10.0.0.1/tcp/4001', '/ip4/10.0.0.2/tcp/4001', '/ip6/::1/tcp/1', '/ip6/fd00::1/tcp/1'],
    [
      ['ip4', '0.0.0.0', 4001],
      ['ip6', '::', 1],
    ],
  ],
  ['a zone', ['/ip6zone/eth0/ip6/fe80::1/tcp/5'], [['ip6', 'fe80::1%eth0', 5]]],
  ['nothing', [], []],
]
for (const [title, listen, places] of binds)
  test(`a host that listens on ${title} receives datagrams at the same address`, () => {
    assert.deepEqual(
      endpointsToBind(listen).map(({ family, address, port }) => [family, address, port]),
      places,
    )
  })

const both = { ip4: 7, ip6: 8 }
test('datagrams go to the address of the connection and the UDP port of its address family', () => {
  for (const ip of ['192.0.2.5', '::ffff:192.0.2.5'])
    assert.deepEqual(endpointAt(ip, both, both), { family: 'ip4', address: '192.0.2.5', port: 7 })
  assert.deepEqual(endpointAt('2001:db8::5', both, both), { family: 'ip6', address: '2001:db8::5', port: 8 })
})

test('there is no endpoint if one of the peers has no UDP port for the address family', () => {
  assert.equal(endpointAt('192.0.2.5', { ip4: 0, ip6: 8 }, both), undefined)
  assert.equal(endpointAt('192.0.2.5', both, { ip4: 0, ip6: 8 }), undefined)
})
