/** A member that sends malformed frames and messages to a whole daemon. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { payloadDigest } from '../../src/gossip/chunks.ts'
import type { Step } from '../../src/messaging/mesh.ts'
import { createHost } from '../../src/peer/host/host.ts'
import { newIdentity } from '../../src/peer/identity.ts'
import { fetchDocument, join } from '../../src/peer/membership/admission-client.ts'
import { rosterDigest } from '../../src/peer/membership/roster.ts'
import { updateTags } from '../../src/protocols/local-steps/updates/positions.ts'
import { updateBytes, updateFormatOf } from '../../src/protocols/local-steps/updates/updates.ts'
import { HostilePeer } from '../harness/hostile-peer.ts'
import { countingLearner, encodings } from '../virtual/counting-learner.ts'
import { VirtualProcess } from '../virtual/process.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const dimension = encodings.quantised
/** Updates are pulled, like those of a larger model. */
const origin = founding({ model: dimension, limits: { inlineBytes: 1024 } })
const updateLength = updateBytes(dimension, updateFormatOf(4, origin.swarm.plan))
/** The others wait for the hostile member to get ready, and then for its commitment. */
const firstRoundMs = 600_000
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

/** Starts three of the four members. */
async function startHonest(swarm: VirtualSwarm): Promise<void> {
  const { createLearner } = swarm
  swarm.createLearner = () => countingLearner(createLearner(), dimension, () => 0.5)
  for (let i = 0; i < 3; i++) {
    const machine = await swarm.add()
    machine.gradientMs = 1_000
    machine.start(i === 0 ? origin : swarm.at(0).invitation)
    await swarm.until(() => machine.status)
  }
}

async function throwAll(swarm: VirtualSwarm): Promise<void> {
  const victim = swarm.at(0)
  const status = () => victim.status ?? assert.fail('the victim has no status')
  const hostile = await hostileMember(status().addresses[0] ?? '')
  await swarm.until(() => status().step >= 1, firstRoundMs)

  // Without this member the victim stands still, so it neither reaches nor forgets a step before the attack arrives.
  swarm.at(1).life.process.sleep()
  await swarm.until(() => status().stalled)
  const { step } = status()
  for (const [what, code, attack] of throws) {
    await attack(hostile, step + 3)
    const logged = new RegExp(`${code}.*(${hostile.self}|/ip4/)`)
    await swarm.until(() => logged.test(victim.life.log)).catch(() => assert.fail(`${what}: no ${code}`))
  }
  // The values of an update are read only in its round.
  await hostile.serve(update(255))
  await hostile.announce(tagAt(step + 6), update(255), { inline: undefined })
  swarm.at(1).life.process.wake()
  await swarm.until(() => status().step >= step + 7)
  assert.match(victim.life.log, new RegExp(`CODEC_NOT_FINITE.*${hostile.self}`))
}

test('whatever a member throws at a running daemon is logged with its code, and training goes on', () =>
  simulateDaemons(1, async (swarm) => {
    await startHonest(swarm)
    const host = { ip: '127.0.1.99', isPowered: true, clockOffsetMs: 0 }
    const attacker = new VirtualProcess(swarm.clock, host, swarm.random)
    await new Promise((resolve) => attacker.enter(() => resolve(throwAll(swarm))))
  }))
