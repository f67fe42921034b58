/** Simulated members whose messages a test writes by hand. They arrive without delay. */

import { constant } from '../../../../../src/lab/simulator/links.ts'
import { memberName, simLimits, simulate } from '../../../../../src/lab/simulator/world.ts'
import { bytes } from '../../../../../src/messaging/codec.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import {
  closingFor,
  commitmentTo,
  encodeList,
} from '../../../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { sha256, toHex } from '../../../../../src/util/digest.ts'

export const [a, b, c, d, evaluator] = [
  memberName(0),
  memberName(1),
  memberName(2),
  memberName(3),
  memberName(4),
]
export const trainers = [a, b, c, d]
export const tolerance = { f: 1, evaluators: new Set([evaluator]) }

export const tagOf = (kind: string, step = 1) => ({ step, phase: 'gradient', kind, round: 0 })
export const commitmentOf = (update: Uint8Array, peer: string, step = 1) =>
  commitmentTo(toHex(sha256(update)), peer, step)

/** Returns the list in which all of `peers` have committed to `update`. */
export const listOf = (update: Uint8Array, peers: readonly string[], step = 1) =>
  encodeList(trainers, new Map(peers.map((peer) => [peer, commitmentOf(update, peer, step)])))

export class ScriptedSwarm {
  readonly world = simulate({
    n: 5,
    seed: 1,
    latency: constant(0),
    limits: { ...simLimits, window: 20 },
    describe: () => () => ({ maxBytes: 10_000, codec: bytes, audience: 'recipients' }),
  })

  meshOf(peer: string): Mesh {
    return this.world.meshes.find(({ self }) => self === peer) as Mesh
  }

  /** Lets everything happen that is due by `time`. Afterwards the clock shows that time. */
  async passUntil(time = this.world.clock.now()): Promise<void> {
    const { clock } = this.world
    const sleep = (ms: number) => clock.until(clock.forMember(0).sleep(ms))
    await sleep(time - clock.now())
    let events: number
    do {
      events = clock.eventCount
      await sleep(0)
    } while (clock.eventCount > events + 1)
  }

  async send(senders: readonly string[], kind: string, payload: Uint8Array, step = 1): Promise<void> {
    for (const peer of senders) await this.meshOf(peer).publish(tagOf(kind, step), payload)
    await this.passUntil()
  }

  async sendClosings(senders: readonly string[], list: Uint8Array, step = 1): Promise<void> {
    for (const peer of senders) this.meshOf(peer).offer(tagOf('list', step), list)
    await this.send(senders, 'close', closingFor(trainers, list), step)
  }
}
