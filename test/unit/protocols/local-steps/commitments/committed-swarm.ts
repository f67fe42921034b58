/** A simulated swarm with commitments, whose attackers decide what becomes of their commitments and updates. */
import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import type { StepReport } from '../../../../../src/agreement/step-report.ts'
import { synchronousWait } from '../../../../../src/messaging/exchange.ts'
import type { Mesh, PeerId, Tag } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import {
  closingFor,
  closingListTags,
  encodeList,
} from '../../../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { type Attacker, type ProtocolSwarm, runProtocol } from '../../protocol-swarm.ts'

export const committing = { commitReveal: true } as const

export function runCommitted(
  swarm: Omit<ProtocolSwarm, 'protocol'>,
  deadlineMs: number | 'auto' = 1000,
  commitReveal = true,
) {
  // Each member needs a record of its own, and `runProtocol` spreads the options once for each.
  const options = {
    ...committing,
    commitReveal,
    rule: parseAgreementRule(swarm.rule ?? 'lenient>clamp'),
    ...swarm.options,
    get wait() {
      return {
        ...synchronousWait({ deadlineMs, missLimit: 2 }, { f: swarm.f, canAdapt: true }),
        pauses: true,
      }
    },
  }
  return runProtocol({ protocol: 'local-steps:local=2', noise: 0.3, ...swarm, options })
}

export interface Round {
  readonly mesh: Mesh
  readonly step: number
  /** The honest update and its commitment. The attacker's own protocol code has got both. */
  readonly update: Uint8Array
  readonly commitment: Uint8Array
  readonly others: readonly PeerId[]
  send(kind: 'commit' | 'update' | 'close', payload: Uint8Array, to?: readonly PeerId[]): Promise<void>
}

/** Offers the list, and returns its closing. */
function offerList(mesh: Mesh, step: number, list: Uint8Array): Uint8Array {
  mesh.offer({ ...closingListTags, step }, list)
  return closingFor(peersOf(mesh), list)
}

const peersOf = (mesh: Mesh) => mesh.members.map(({ peer }) => peer)

export function sendClosing({ mesh, step, send }: Round, commitments: ReadonlyMap<PeerId, Uint8Array>) {
  return send('close', offerList(mesh, step, encodeList(peersOf(mesh), commitments)))
}

/** Returns an attacker that calls `act` when it would commit. Its closings list what it has sent, unless it `closes` itself. */
export function attacker(act: (round: Round) => Promise<void>, { closes = false } = {}): Attacker {
  return {
    mesh: (mesh) => {
      const others = mesh.members.map(({ peer }) => peer).filter((peer) => peer !== mesh.self)
      const own = (tag: Tag, payload: Uint8Array) => mesh.publish(tag, payload, { to: [mesh.self] })
      const slot = 32 * mesh.members.findIndex(({ peer }) => peer === mesh.self)
      let sent: Uint8Array = new Uint8Array(32)
      let list: Uint8Array = new Uint8Array()
      return wrapMesh(mesh, {
        offer(tag, payload) {
          if (tag.kind === 'list') list = payload as Uint8Array
          else mesh.offer(tag, payload)
        },
        async publish(tag, payload, options) {
          if (tag.kind === 'update' || (closes && tag.kind === 'close')) return own(tag, payload)
          if (tag.kind === 'close') {
            list.set(sent, slot)
            return mesh.publish(tag, offerList(mesh, tag.step, list))
          }
          if (options?.commitsTo === undefined) return mesh.publish(tag, payload, options)
          await own(tag, payload)
          const send: Round['send'] = (kind, bytes, to = others) => {
            if (kind === 'commit') sent = bytes
            return mesh.publish({ ...tag, kind }, bytes, { to })
          }
          const update = options.commitsTo.slice()
          act({ mesh, step: tag.step, update, commitment: payload, others, send }).catch(() => {})
        },
      })
    },
  }
}

/** Resolves with the first message of this kind and step from one of `senders`. */
export async function firstFrom(mesh: Mesh, senders: readonly PeerId[], kind: string, step: number) {
  const end = new AbortController()
  for await (const delivery of mesh.listen({ step, phase: 'gradient', kind }, { signal: end.signal }))
    if (senders.includes(delivery.from)) {
      end.abort()
      return delivery
    }
  throw new Error('the mesh has closed')
}

export const roundsOf = (reports: readonly (readonly StepReport[])[]) =>
  reports.flat().flatMap(({ step, gradient }) => (gradient ? { step, round: gradient } : []))
