/** The keys and statements of a finished run, from which a test or a benchmark makes honest and forged records. */
import { setTimeout } from 'node:timers/promises'
import { createHost, type Host } from '../../../../src/peer/host/host.ts'
import { createSigner, type Identity, newIdentity } from '../../../../src/peer/identity.ts'
import { assignRoles, rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import { sealEnvelope } from '../../../../src/results/record/envelope.ts'
import { runIdOf, type Statement, statementTypes } from '../../../../src/results/record/statement.ts'
import { digestOfMeaning } from '../../../../src/results/record/weights.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'

export async function signedRun(n: number, settings: SwarmInput = {}, founder?: Identity) {
  const members = await Promise.all(
    Array.from({ length: n }, (_, i) => (i === 0 && founder) || newIdentity()),
  )
  const resolved = resolveSwarm({
    defaults: 'plain',
    n,
    f: 1,
    model: 2,
    agreement: { protocol: 'local-steps' },
    ...settings,
  })
  const first = members[0] as Identity
  const swarm = await signDocument(first, formatSwarmDescription(resolved.settings))
  const peers = members.map(({ peer }) => peer)
  const signed = await signRoster(first, rosterOf(swarmIdOf(swarm), assignRoles(peers, resolved.roles)))
  const roster = signed as Statement['predicate']['roster']
  const statement = (weightsSha256: string, more: Partial<Statement['predicate']> = {}): Statement => ({
    ...statementTypes,
    subject: [{ name: 'model.safetensors', digest: { weightsSha256, meaningSha256: digestOfMeaning({}) } }],
    predicate: {
      ...{ medoid: '0.3.0', signedAt: new Date(0).toISOString(), swarm, roster },
      ...{ changes: [], step: 10, scripts: [], members: [], ...more },
    },
  })
  return { members, peers, id: runIdOf({ swarm, roster }), swarm, roster, statement }
}

export const sealedBy = ({ peer, key }: Identity, content: unknown) =>
  sealEnvelope(content, peer, createSigner(key))

/** Starts a host for each member, and connects all of them. */
export async function connectedHosts(members: readonly Identity[]): Promise<Host[]> {
  const hosts: Host[] = []
  for (const { key } of members) {
    const host = await createHost({ key, listen: ['/ip4/127.0.0.1/tcp/0'] })
    host.setMembers(() => true)
    for (const { node } of hosts) await host.node.dial(node.getMultiaddrs())
    hosts.push(host)
  }
  while (hosts.some(({ node }) => node.getPeers().length < hosts.length - 1)) await setTimeout(10)
  return hosts
}
