/** The log of a member of a large swarm. */
import assert from 'node:assert/strict'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { logMissing } from '../../../../src/daemon/run/rendezvous-options.ts'
import { openKey } from '../../../../src/daemon/state/key.ts'
import { stallLogger } from '../../../../src/daemon/status/stall-log.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { AdmissionServer } from '../../../../src/peer/membership/admission-server.ts'
import { signDocument } from '../../../../src/peer/membership/swarm-document.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { createLog, silentLog } from '../../../../src/util/log.ts'
import { LocalSwarm } from '../local-swarm.ts'

const founder = await newIdentity()
const others = await Promise.all(Array.from({ length: 69 }, async () => (await newIdentity()).peer))

test('a joiner tells of 70 other peers in one line of its log', async (t) => {
  const local = await LocalSwarm.create(t)
  const data = join(local.directory, 'joiner')
  await mkdir(data, { mode: 0o700 })
  const { peer } = await openKey(data, silentLog)
  const membership = { policy: 'listed' as const, peers: [peer, ...others] }
  const { settings, roles } = resolveSwarm({ defaults: 'plain', n: 71, f: 1, model: 8, membership })
  const document = await signDocument(founder, formatSwarmDescription(settings))
  const host = await createHost({ key: founder.key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  const server = new AdmissionServer({ host: host.node, identity: founder, document, roles })
  t.after(() => server.close().then(() => host.close()))
  await server.open()
  const joiner = await local.start({ kind: 'join', address: host.addresses()[0] ?? '' }, { data })
  await local.until(() => joiner.outcome ?? joiner.log.includes('the swarm lists'))
  const listing = joiner.log.split('\n').filter((line) => /info +the swarm lists/.test(line))
  assert.equal(listing.length, 1, joiner.log)
  assert.ok(listing[0]?.includes(`${founder.peer} (founder)`))
})

test('the warning of a stall keeps its advice if many members are missing', () => {
  const lines: string[] = []
  const log = createLog({ level: 'info', format: 'text', write: (line) => lines.push(line) })
  const unreached = () => Object.fromEntries(others.map((peer) => [peer, ['/ip4/192.0.2.1/tcp/4001']]))
  stallLogger(log, 'self', 57, unreached)({ step: 3, waitingFor: others, stalled: true })
  assert.match(`${lines}`, /and 66 more \(see medoid status\)\. Training resumes when they return\..*--join/)
})

test('the warning of a stall never names this member as missing', () => {
  const lines: string[] = []
  const log = createLog({ level: 'info', format: 'text', write: (line) => lines.push(line) })
  stallLogger(log, 'a', 3)({ step: 3, waitingFor: ['a', 'b', 'c'], stalled: true })
  assert.match(`${lines}`, /Missing: b, c\./)
})

test('the warning of members that are not done has a code, and says what the result lacks', () => {
  const lines: string[] = []
  const log = createLog({ level: 'info', format: 'text', write: (line) => lines.push(line) })
  for (const missing of [[], ['a', 'b']]) logMissing(log, 'done', missing)
  assert.equal(lines.length, 1)
  assert.match(`${lines}`, /DAEMON_MEMBERS_MISSING .*not all members are done.*signatures.*missing=a,b/)
})
