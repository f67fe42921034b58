/** An attacker that downloads models and positions without a pause, on as many connections as a member may have. */
import { setTimeout } from 'node:timers/promises'
import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
// The package does not export this class.
import { Libp2p } from '../../../node_modules/libp2p/dist/src/libp2p.js'
import { decodeAnnouncement } from '../../../src/gossip/announcement.ts'
import { encodeRequest } from '../../../src/gossip/pull-frames.ts'
import { type ProtocolName, protocolId } from '../../../src/gossip/wire.ts'
import type { Step } from '../../../src/messaging/mesh.ts'
import { sendFrame } from '../../../src/peer/base/stream-io.ts'
import { maxConnectionsPerMember } from '../../../src/peer/limits/connections.ts'
import { ask } from '../../../src/peer/pull/pull-client.ts'
import { positionTags } from '../../../src/protocols/local-steps/updates/fetch-position.ts'
import type { Machine } from '../../virtual/machine.ts'
import { currentProcess } from '../../virtual/process.ts'
import type { VirtualSwarm } from '../../virtual/swarm.ts'
import type { RunLog } from './run-log.ts'

/** The attack lasts from round 2 until the last round begins. Its victim is the founder. */
export function flood(swarm: VirtualSwarm, attacker: Machine, log: RunLog): Disposable {
  const { start } = Libp2p.prototype
  const { ip, id } = swarm.at(0)
  const round = () => Math.max(...log.beginnings.keys())
  const keepDownloading = async (node: Libp2p, download: typeof downloadPosition) => {
    let connection: Connection | undefined
    while (round() < log.consortium.rounds)
      try {
        if (connection?.status !== 'open')
          connection = await node.dial(multiaddr(`/ip4/${ip}/tcp/4001/p2p/${id}`), { force: true })
        await download(connection, round() - 1)
      } catch {
        await setTimeout(1_000 + 2_000 * Math.random())
      }
  }
  const attack = async (node: Libp2p) => {
    await log.untilRound(2)
    for (let i = 0; i < maxConnectionsPerMember; i++) {
      void keepDownloading(node, i === 0 ? downloadModel : downloadPosition)
      // libp2p would merge simultaneous dials.
      await setTimeout(200)
    }
  }
  swarm.network.fastHosts.add(attacker)
  Libp2p.prototype.start = function () {
    if (currentProcess()?.host === attacker) void attack(this)
    return start.call(this)
  }
  return { [Symbol.dispose]: () => void Object.assign(Libp2p.prototype, { start }) }
}

function downloadModel(connection: Connection): Promise<void> {
  return readAnswer(connection, 'file', Buffer.from(JSON.stringify({ name: 'latest-model', offset: 0 })))
}

async function downloadPosition(connection: Connection, step: Step): Promise<void> {
  const origin = connection.remotePeer.toString()
  const tag = { ...positionTags, step, origin }
  const stream = await connection.newStream(protocolId('pull'))
  const answer = await ask(stream, { kind: 'ask', origin, tag }, AbortSignal.timeout(5_000))
  const digest = answer.end === 'done' && decodeAnnouncement(answer.value)?.envelope.digest
  if (!digest) throw new Error('the position is refused')
  await readAnswer(connection, 'pull', encodeRequest({ kind: 'pull', origin, tag, digest, firstChunk: 0 }))
}

async function readAnswer(connection: Connection, name: ProtocolName, request: Uint8Array): Promise<void> {
  const stream = await connection.newStream(protocolId(name))
  sendFrame(stream, request)
  for await (const _ of stream);
  await stream.close()
}
