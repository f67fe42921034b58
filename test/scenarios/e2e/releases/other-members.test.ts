/** What a member says of members with another release. */

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { multiaddr } from '@multiformats/multiaddr'
import { runDaemon } from '../../../../src/daemon/daemon.ts'
import { protocolId } from '../../../../src/gossip/wire.ts'
import { createHost, type Host } from '../../../../src/peer/host/host.ts'
import { type Identity, newIdentity, readIdentity } from '../../../../src/peer/identity.ts'
import { AdmissionServer } from '../../../../src/peer/membership/admission-server.ts'
import type { ChangedRoster } from '../../../../src/peer/membership/roster-history.ts'
import { signDocument } from '../../../../src/peer/membership/swarm-document.ts'
import { watchWireVersions } from '../../../../src/peer/membership/wire-versions.ts'
import { openFounderChannel } from '../../../../src/peer/services/study-channel.ts'
import { Cleanup } from '../../../../src/util/cleanup.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { killAll, Medoid, onLoopback } from '../../../harness/medoid-process.ts'
import { restoreFiles } from '../../../releases/releases.ts'
import { robustMembers, startMember } from '../../../releases/robust-runs.ts'
import { temporaryDirectory } from '../daemons.ts'

const listen = ['/ip4/127.0.0.1/tcp/0']

test('a member that meets an unknown setting or rule says that the founder is probably newer', async (t) => {
  for (const [settings, code] of [
    [{ later: 1 }, 'SWARM_UNKNOWN_FIELD'],
    [{ agreement: { rule: 'later' } }, 'GAR_UNKNOWN_RULE'],
  ]) {
    const identity = await newIdentity()
    const host = await createHost({ key: identity.key, listen })
    t.after(() => host.close())
    const document = await signDocument(identity, JSON.stringify(settings))
    const roles = { servers: [], trainer: 'peer', trainers: 4, named: new Map() }
    await new AdmissionServer({ host: host.node, identity, document, roles }).open()
    const origin = { kind: 'join', address: host.addresses()[0] ?? '' } as const
    await assert.rejects(runDaemon({ data: await temporaryDirectory(), origin, listen }), {
      code,
      message: /later.*probably has a newer medoid\. Upgrade/,
    })
  }
})

/** Starts a peer that offers a protocol of wire version 2, as 0.13.0 does. */
async function startOlderPeer(t: TestContext, { key }: Identity): Promise<Host> {
  const host = await createHost({ key, listen: [] })
  t.after(() => host.close())
  await host.node.handle(protocolId('note', 2), () => {})
  return host
}

test('a returning member names each member of another wire version, and ends once most are such', async (t) => {
  const cwd = await temporaryDirectory()
  await restoreFiles('dd64eda5b', 'stored/robust', cwd)
  const [first, second, third] = robustMembers
  const founder = startMember('local-steps', first, ['--swarm', 'local-steps/swarm.yaml'], { cwd })
  t.after(() => killAll([founder]))
  const [, address = ''] = await founder.invitation()
  const connectAs = async (member: string) => {
    const identity = (await readIdentity(join(cwd, 'local-steps', member, 'identity.key'))) ?? assert.fail()
    const host = await startOlderPeer(t, identity)
    host.setMembers(() => true)
    await host.node.dial(multiaddr(address))
    return identity.peer
  }
  const complaintOf = (peer: string) =>
    new RegExp(`PEER_WIRE_VERSION:? ${peer} has an older medoid: it speaks version 2 .* version 3`)

  // One member could be an attacker, so it must not end the run.
  await founder.says(complaintOf(await connectAs(second)))
  assert.ok(!founder.hasEnded)

  const last = await connectAs(third)
  assert.notEqual(await founder.ended(), 0)
  assert.match(founder.errors, complaintOf(last))
})

test('a member that has met another version while it was loading still reports it, after the other has left', async (t) => {
  const host = await createHost({ key: (await newIdentity()).key, listen })
  t.after(() => host.close())
  const older = await startOlderPeer(t, await newIdentity())
  for (const one of [host, older]) one.setMembers(() => true)
  const identified = once(host.node, 'peer:identify')
  await older.node.dial(multiaddr(host.addresses()[0]))
  await identified
  await older.close()

  const failure = Promise.withResolvers<Error>()
  const cleanup = new Cleanup()
  t.after(() => cleanup.run())
  const current = { members: [{ peer: host.self }, { peer: older.self }], f: 0 } as unknown as ChangedRoster
  await watchWireVersions({ log: silentLog, fail: failure.resolve, cleanup }, host, { current })

  assert.match((await failure.promise).message, /^PEER_WIRE_VERSION: .* has an older medoid/)
})

const nextVersion = {
  cli: fileURLToPath(new URL('../../../../src/cli.ts', import.meta.url)),
  nodeOptions: ['--import', import.meta.resolve('./next-wire-version.ts')],
}

// Under local-steps, a member dials the others before it has read its settings. The handwritten file has no timetable.
for (const [run, theirs] of [
  ['local-steps', 'an older'],
  ['local-steps', 'a newer'],
  ['handwritten', 'a newer'],
] as const)
  test(`a member that returns to ${run} ends with one error if the others have ${theirs} medoid`, async (t) => {
    const cwd = await temporaryDirectory()
    await restoreFiles('dd64eda5b', 'stored/robust', cwd)
    const [ofOthers, ofReturning] = theirs === 'a newer' ? [nextVersion, {}] : [{}, nextVersion]
    const [first, second, third] = robustMembers
    const founder = startMember(run, first, [], { cwd, ...ofOthers })
    const members = [founder]
    t.after(() => killAll(members))
    const invitation = await founder.invitation()
    const other = startMember(run, second, invitation, { cwd, ...ofOthers })
    members.push(other)
    await other.says(/the swarm is complete/)

    const returning = startMember(run, third, invitation, { cwd, ...ofReturning })
    members.push(returning)

    assert.notEqual(await returning.ended(), 0)
    assert.match(returning.errors, new RegExp(`^PEER_WIRE_VERSION: \\S+ has ${theirs} medoid.*\\n$`, 'm'))
    assert.doesNotMatch(returning.errors, /DAEMON_STALLED/)
    // Those that stay name it too, and go on waiting.
    const ours = theirs === 'a newer' ? 'an older' : 'a newer'
    await founder.says(new RegExp(`PEER_WIRE_VERSION.* has ${ours} medoid`))
    assert.ok(!founder.hasEnded && !other.hasEnded)
  })

test('both members of a swarm of two get the error', async (t) => {
  const cwd = await temporaryDirectory()
  await restoreFiles('dd64eda5b', 'stored', cwd)
  const flags = ['--dataset', 'table.csv', ...onLoopback, '--no-page']
  const founder = new Medoid(['up', '--data', 'stopped/1', ...flags], { cwd })
  const members = [founder]
  t.after(() => killAll(members))
  const joining = ['up', ...(await founder.invitation()), '--data', 'stopped/2', ...flags]
  members.push(new Medoid(joining, { cwd, ...nextVersion }))

  for (const member of members) {
    assert.notEqual(await member.ended(), 0)
    assert.match(member.errors, /^PEER_WIRE_VERSION: /m)
  }
})

test("a study's site is told that the founder has another wire version", async (t) => {
  const host = await createHost({ key: (await newIdentity()).key, listen })
  t.after(() => host.close())
  await host.node.unhandle(protocolId('dial-back'))
  await host.node.handle(protocolId('study', 2), () => {})

  await using channel = await openFounderChannel(host.addresses()[0] ?? '', await newIdentity(), t.signal)

  await assert.rejects(channel.poll('{}'), { code: 'PEER_WIRE_VERSION' })
})
