import type { Codec } from '../../../messaging/codec.ts'
import type { Member, Mesh, PeerId, Step, Tag } from '../../../messaging/mesh.ts'
import { onlyPeerWithRole, peersWithRole } from '../../../protocols/roles.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import type { ShareSizes } from './correlated-randomness.ts'
import { createCodecs, tagOf } from './messages.ts'
import { type Ring, type Words, wordsOf } from './ring/ring.ts'

export const roleNames = {
  worker: 'worker',
  first: 'first-server',
  second: 'second-server',
  dealer: 'dealer',
} as const

export interface TwoServerRoles {
  /** The workers, in the order of the member list. In the protocol's matrices, row i belongs to `workers[i]`. */
  readonly workers: readonly PeerId[]
  /** The first server. It sees the aggregated vector, and keeps the model. */
  readonly first: PeerId
  /** The second server. It sees the distances between the workers' vectors, and runs the rule on these distances. */
  readonly second: PeerId
  /** The dealer. It gives the servers the random masks that they compute with, and sees no worker's data. */
  readonly dealer: PeerId
}

export function readTwoServerRoles(members: readonly Member[]): TwoServerRoles {
  return {
    workers: peersWithRole(members, roleNames.worker),
    first: onlyPeerWithRole(members, roleNames.first),
    second: onlyPeerWithRole(members, roleNames.second),
    dealer: onlyPeerWithRole(members, roleNames.dealer),
  }
}

export interface RoleContext {
  readonly mesh: Mesh
  readonly roles: TwoServerRoles
  readonly ring: Ring
  readonly sizes: ShareSizes
  readonly signal: AbortSignal
}

export class StepChannel {
  readonly step: Step
  readonly context: RoleContext
  readonly codecs: ReturnType<typeof createCodecs>

  constructor(context: RoleContext, step: Step) {
    this.context = context
    this.step = step
    this.codecs = createCodecs(context.sizes)
  }

  tag(phase: string, kind: string, part?: number): Tag {
    return tagOf(this.step, phase, kind, part)
  }

  /** Sends a message to `to`, or by default to all members. */
  async send(tag: Tag, payload: Uint8Array, to?: PeerId): Promise<void> {
    await this.context.mesh.publish(tag, payload, to === undefined ? {} : { to: [to] })
  }

  /**
   * Waits for a valid message from the member `from` under `tag`, and decodes it. An invalid message, or a message from
   * another member, is reported as a protocol violation.
   */
  async receive<T>(tag: Tag, from: PeerId, codec: Codec<T>): Promise<T> {
    const { mesh, signal } = this.context
    for await (const delivery of mesh.listen(tag, { signal })) {
      if (delivery.from !== from) {
        mesh.blame({ peer: delivery.from, kind: 'AGREEMENT_WRONG_ROLE', tag })
        continue
      }
      const decoded = codec.decode(delivery.payload)
      if ('value' in decoded) return decoded.value
      mesh.blame({ peer: from, kind: decoded.fault, tag })
    }
    throw signal.reason
  }

  async receiveWords(tag: Tag, from: PeerId, codec: Codec<BigUint64Array>): Promise<Words> {
    return wordsOf(await this.receive(tag, from, codec))
  }

  /**
   * Reveals a secret vector to both servers. The vector is the sum of two shares, and each server holds one. Sends this
   * server's `share` to the `other` server, receives the other share, and returns the sum.
   */
  async open(tag: Tag, share: Words, other: PeerId, codec: Codec<BigUint64Array>): Promise<Words> {
    await this.send(tag, bytesOf(share), other)
    return this.context.ring.add(share, await this.receiveWords(tag, other, codec))
  }
}
