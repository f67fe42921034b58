import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { payloadDigest } from '../../src/gossip/chunks.ts'
import type { Step } from '../../src/mesh/mesh.ts'
import { createHost } from '../../src/peer/host/host.ts'
import { newIdentity } from '../../src/peer/identity.ts'
import { fetchDocument, join } from '../../src/peer/membership/admission-client.ts'
import { rosterDigest } from '../../src/peer/membership/roster.ts'
import { updateTags } from '../../src/protocols/local-steps/positions.ts'
import { updateBytes, updateFormatOf } from '../../src/protocols/local-steps/updates.ts'
import { HostilePeer } from '../hostile-peer.ts'
import { initSwarm } from '../init-swarm.ts'
import { startSwarm, waitForStatus } from './daemons.ts'

const dimension = 79_510
const updateLength = updateBytes(dimension, updateFormatOf(4, initSwarm().plan))
/** With the byte 255, every scale is NaN. */
const update = (byte: number) => new Uint8Array(updateLength).fill(byte)
const tagAt = (step: Step) => ({ ...updateTags, step })

/** What to throw, the code that the daemon's owner sees, and how to throw it at a step that is still to come. */
const throws: readonly [string, string, (hostile: HostilePeer, step: Step) => Promise<void>][] = [
  ['random bytes', 'PULL_BAD_FRAME', (h) => h.randomBytes('pull', 1)],
  ['an oversized frame', 'GOSSIP_BAD_ENVELOPE', (h) => h.oversizedFrame('direct')],
  ['a half-open connection', 'PEER_NO_HANDSHAKE', (h) => h.silentSocket()],
  [
    'an update of the wrong length',
    'CODEC_WRONG_LENGTH',
    (h, step) => h.announce(tagAt(step), new Uint8Array(400)),
  ],
  [
    'a replayed announcement',
    'MESH_REPLAY',
    async (h, step) => {
      await h.serve(update(0))
      const announcement = h.announcement(tagAt(step + 1), update(0), { inline: undefined })
      for (const _ of [1, 2]) await h.frame('direct', announcement)
    },
  ],
  [
    'an announcement whose bytes do not match its digest',
    'GOSSIP_DIGEST_MISMATCH',
    async (h, step) => {
      await h.serve(update(0))
      const digest = payloadDigest(new Uint8Array(32), updateLength)
      await h.announce(tagAt(step + 2), update(0), { digest, inline: undefined })
    },
  ],
]

/** A member that is admitted as any other and then says nothing that a member would say. */
async function hostileMember(address: string): Promise<HostilePeer> {
  const { key } = await newIdentity()
  const { signal } = new AbortController()
  const host = await createHost({ key, listen: [] })
  const document = await fetchDocument(host.node, { address, signal })
  const roles = { servers: [], trainer: 'peer', trainers: 4, named: new Map() }
  const { signed } = await join(host.node, { address, document, roles, signal })
  await host.close()
  return HostilePeer.connect({ key, rosterDigest: rosterDigest(signed.roster), victim: [address] })
}

test('whatever a member throws at a running daemon is logged with its code, and training goes on', async () => {
  const {
    peers,
    data,
    join: joining,
  } = await startSwarm(3, [
    // The members train until the test ends them, so that no attack comes too late on a busy machine.
    ...['n=4', 'training.steps=1000000', 'training.batch=8', 'training.learningRate.rate=0.1'],
    // Updates are pulled, like those of a larger model.
    ...[
      'limits.inlineBytes=1024',
      'limits.readyTimeoutMs=1000',
      'synchrony.deadlineMs=1000',
      'synchrony.missLimit=1000',
    ],
  ])
  const [victim] = peers
  const [directory = ''] = data
  assert.ok(victim)
  const hostile = await hostileMember(joining[1] as string)
  after(() => hostile.close())
  await waitForStatus(directory, ({ step }) => step >= 1)

  // Without this member the victim stands still, so it neither reaches nor forgets a step before the attack arrives.
  peers[1]?.kill('SIGSTOP')
  const { step } = await waitForStatus(directory, ({ stalled }) => stalled)
  for (const [what, code, attack] of throws) {
    await attack(hostile, step + 3)
    await victim.says(new RegExp(`${code}.*(${hostile.self}|/ip4/)`)).catch((error: Error) => {
      throw new Error(`${what}: ${error.message}`)
    })
  }
  // The values of an update are read only in its round.
  await hostile.serve(update(255))
  await hostile.announce(tagAt(step + 6), update(255), { inline: undefined })
  peers[1]?.kill('SIGCONT')
  await victim.says(new RegExp(`CODEC_NOT_FINITE.*${hostile.self}`))
  await waitForStatus(directory, (status) => status.step >= step + 7)
})
