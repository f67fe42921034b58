import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { KnownSwarm } from '../../../../src/daemon/membership/find-swarm.ts'
import { warnOfOpenSwarm } from '../../../../src/daemon/start/warn-of-open-swarm.ts'
import { resolveSwarm } from '../../../../src/swarm-file/resolve-swarm.ts'
import type { SwarmInput } from '../../../../src/swarm-file/swarm-schema.ts'
import { createLog } from '../../../../src/util/log.ts'
import { founding, LocalSwarm } from '../local-swarm.ts'

const peer = '12D3KooWNqVSPaWxJAJkJdNy4mHzPVe5hDiLHCuaNPamFKMP1Me5'
const everywhere = { listen: ['/ip4/0.0.0.0/tcp/4001'] }

/** Opens no socket. */
function logOf(
  options: Partial<Parameters<typeof warnOfOpenSwarm>[1]>,
  settings: SwarmInput = {},
  stored = {},
) {
  const swarm = { ...resolveSwarm({ n: 2, f: 0, ...settings }), document: { founder: 'founder' }, ...stored }
  const lines: string[] = []
  warnOfOpenSwarm(
    swarm as KnownSwarm,
    {
      listen: ['/ip4/127.0.0.1/tcp/0', '/ip6/::1/tcp/0'],
      announce: [],
      origin: { kind: 'resume' },
      ...options,
    },
    createLog({ level: 'warn', format: 'text', write: (line) => lines.push(line) }),
  )
  return lines.join('\n')
}

test('an open swarm gets a warning for each way in which other machines can reach it', () => {
  for (const address of [
    '/ip4/0.0.0.0/tcp/1',
    '/ip6/::/tcp/1',
    '/ip4/10.0.0.1/tcp/1/ws',
    '/dns4/a.invalid/tcp/1',
  ]) {
    const warning = new RegExp(`PEER_OPEN_SWARM .* reach ${address}\\..*medoid key`)
    assert.match(logOf({ listen: [address], announce: ['/ip4/127.0.0.1/tcp/1'] }), warning)
    assert.match(logOf({ announce: [address] }), warning)
    assert.match(logOf({ announce: [`${address}/p2p/${peer}/p2p-circuit`] }), warning)
    assert.match(logOf({ listen: [], origin: { kind: 'join', address: `${address}/p2p/${peer}` } }), warning)
  }
})

test('there is no warning on loopback, or without a place for a stranger', () => {
  assert.equal(logOf({}), '')
  assert.equal(logOf(everywhere, { membership: { policy: 'listed', peers: [peer] } }), '')
  assert.equal(logOf(everywhere, { membership: { roles: { peer: [peer] } } }), '')
  assert.equal(logOf(everywhere, { n: 1 }), '')
  assert.equal(logOf(everywhere, {}, { membership: {} }), '')
})

test('a founder logs the warning, and its status has none', async (t) => {
  const swarm = await LocalSwarm.create(t)
  // It listens on loopback, and nobody dials the announced address.
  const founder = await swarm.start(founding({ n: 4 }), { announce: ['/ip4/192.0.2.1/tcp/4001'] })
  await swarm.until(() => founder.log.includes('PEER_OPEN_SWARM') || founder.outcome)
  assert.equal(founder.outcome, undefined, founder.log)
  assert.equal(founder.status.warnings, undefined)
})
