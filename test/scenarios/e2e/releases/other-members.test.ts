/** What a member says of members with another release. */

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { runDaemon } from '../../../../src/daemon/daemon.ts'
import { protocolId } from '../../../../src/gossip/wire.ts'
import { createHost, type Host } from '../../../../src/peer/host/host.ts'
import { type Identity, newIdentity, readIdentity } from '../../../../src/peer/identity.ts'
import { AdmissionServer } from '../../../../src/peer/membership/admission-server.ts'
import { signDocument } from '../../../../src/peer/membership/swarm-document.ts'
import { openFounderChannel } from '../../../../src/peer/services/study-channel.ts'
import { killAll } from '../../../harness/medoid-process.ts'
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

test("a study's site is told that the founder has another wire version", async (t) => {
  const host = await createHost({ key: (await newIdentity()).key, listen })
  t.after(() => host.close())
  await host.node.unhandle(protocolId('dial-back'))
  await host.node.handle(protocolId('study', 2), () => {})

  await using channel = await openFounderChannel(host.addresses()[0] ?? '', await newIdentity(), t.signal)

  await assert.rejects(channel.poll('{}'), { code: 'PEER_WIRE_VERSION' })
})
