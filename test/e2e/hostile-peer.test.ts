import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { payloadDigest } from '../../src/gossip/chunks.ts'
import type { Step } from '../../src/mesh/mesh.ts'
import { createHost } from '../../src/peer/host/host.ts'
import { newIdentity } from '../../src/peer/identity.ts'
import { fetchDocument, join } from '../../src/peer/membership/admission-client.ts'
import { rosterDigest } from '../../src/peer/membership/roster.ts'
import { HostilePeer } from '../hostile-peer.ts'
import { startSwarm, waitForStatus } from './daemons.ts'

const dimension = 79_510
/** Attacks use a step in the middle of the window, which the victim has neither reached nor forgotten when they arrive. */
const window = 64
const vector = (value: number) => new Uint8Array(new Float32Array(dimension).fill(value).buffer)

/** What to throw, the code that the daemon's owner sees, and how to throw it at a step that is still to come. */
const throws: readonly [string, string, (hostile: HostilePeer, step: Step) => Promise<void>][] = [
  ['random bytes', 'PULL_BAD_FRAME', (h) => h.randomBytes('pull', 1)],
  ['an oversized frame', 'GOSSIP_BAD_ENVELOPE', (h) => h.oversizedFrame('direct')],
  ['a half-open connection', 'PEER_NO_HANDSHAKE', (h) => h.silentSocket()],
  [
    'a vector of the wrong length',
    'CODEC_WRONG_LENGTH',
    (h, step) => h.announce(tagAt(step, 'gradient'), new Uint8Array(400)),
  ],
  [
    'a replayed announcement',
    'MESH_REPLAY',
    async (h, step) => {
      await h.serve(vector(1))
      const announcement = h.announcement(tagAt(step, 'model'), vector(1), { inline: undefined })
      for (const _ of [1, 2]) await h.frame('direct', announcement)
    },
  ],
  [
    'a vector of NaN',
    'CODEC_NOT_FINITE',
    async (h, step) => {
      await h.serve(vector(Number.NaN))
      await h.announce(tagAt(step + 1, 'gradient'), vector(Number.NaN), { inline: undefined })
    },
  ],
  [
    'an announcement whose bytes do not match its digest',
    'GOSSIP_DIGEST_MISMATCH',
    async (h, step) => {
      await h.serve(vector(1))
      const digest = payloadDigest(new Uint8Array(32), 4 * dimension)
      await h.announce(tagAt(step + 1, 'model'), vector(1), { digest, inline: undefined })
    },
  ],
]

function tagAt(step: Step, phase: string) {
  return { step, phase, kind: 'value', round: 0 }
}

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
    ...['n=4', 'f=1', 'training.steps=1000000', 'limits.readyTimeoutMs=1000', `limits.window=${window}`],
    'synchrony.deadlineMs=200',
  ])
  const [victim] = peers
  const [directory = ''] = data
  assert.ok(victim)
  const hostile = await hostileMember(joining[1] as string)
  after(() => hostile.close())
  await waitForStatus(directory, ({ step }) => step >= 1)

  for (const [what, code, attack] of throws) {
    const { step } = await waitForStatus(directory, () => true)
    await attack(hostile, step + window / 2)
    await victim.says(new RegExp(`${code}.*(${hostile.self}|/ip4/)`)).catch((error: Error) => {
      throw new Error(`${what}: ${error.message}`)
    })
  }
  const { step } = await waitForStatus(directory, () => true)
  await waitForStatus(directory, (status) => status.step >= step + 2)
})
