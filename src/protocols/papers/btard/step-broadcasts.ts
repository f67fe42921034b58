import { type AgreedPayloads, agreedBroadcast } from '../../../agreement/broadcast/agreed-broadcast.ts'
import type { StepTimer } from '../../../agreement/step-timer.ts'
import { f32, f64 } from '../../../messaging/codec.ts'
import type { Mesh, Milliseconds, PeerId, Step } from '../../../messaging/mesh.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import type { CheckValues } from './centered-clip.ts'
import { partLength } from './gradient-parts.ts'
import type { Ban, Membership, Offence } from './membership.ts'
import {
  type Accusations,
  type BroadcastPhase,
  type Commitment,
  decodeAccusations,
  decodeCheckValues,
  decodeColumn,
  decodeCommitment,
  encodeAccusations,
  encodeCommitment,
} from './messages.ts'
import { type BtardRoles, commitToNonce, nonceBytes } from './public-randomness.ts'

export interface DecodedBroadcast<T> {
  readonly values: ReadonlyMap<PeerId, T>
  /** The members to ban because their payload was missing or invalid. All honest members compute the same list. */
  readonly bans: readonly Ban[]
}

export class StepBroadcasts {
  readonly #schedule: BroadcastSchedule
  readonly #step: Step
  readonly #roles: BtardRoles

  constructor(schedule: BroadcastSchedule, step: Step, roles: BtardRoles) {
    this.#schedule = schedule
    this.#step = step
    this.#roles = roles
  }

  /**
   * Exchanges hashes of the members' gradients and nonces, so that nobody can change these values later.
   *
   * @param deadlines the timeout, as a multiple of the swarm's deadline. The timeout must leave members time to finish
   *   verifying the previous step
   */
  exchangeCommitments(own: Commitment, deadlines: number): Promise<DecodedBroadcast<Commitment>> {
    const { members, contributors } = this.#roles
    return this.#exchange('commit', members, encodeCommitment(own), deadlines, (payload, peer) =>
      valueOrMalformed(decodeCommitment(payload, contributors.includes(peer) ? contributors.length : 0)),
    )
  }

  /**
   * Exchanges the parts of the aggregated gradient. Each part was aggregated by one member.
   *
   * @param own the part that this member aggregated, if any
   * @param deadlines the timeout, as a multiple of the swarm's deadline. It must leave members time to aggregate their
   *   parts
   */
  exchangeColumns(
    own: Float32Array | undefined,
    dimension: number,
    deadlines: number,
  ): Promise<DecodedBroadcast<Float32Array>> {
    const { contributors } = this.#roles
    const encoded = own && f32(own.length).encode(own)
    return this.#exchange('aggregate', contributors, encoded, deadlines, (payload, peer) => {
      const length = partLength(dimension, contributors.length, contributors.indexOf(peer))
      return valueOrMalformed(decodeColumn(payload, length))
    })
  }

  exchangeNonces(
    own: Uint8Array,
    commitments: ReadonlyMap<PeerId, Commitment>,
  ): Promise<DecodedBroadcast<Uint8Array>> {
    return this.#exchange('reveal', this.#roles.members, own, 1, (payload, peer) => {
      if (payload.length !== nonceBytes) return { offence: 'malformed' }
      const committed = commitments.get(peer)?.nonce
      const matches = commitToNonce(payload, this.#step, peer).every((byte, i) => byte === committed?.[i])
      return matches ? { value: payload } : { offence: 'nonce' }
    })
  }

  exchangeCheckValues(own: CheckValues | undefined): Promise<DecodedBroadcast<CheckValues>> {
    const { contributors } = this.#roles
    return this.#exchange('scalars', contributors, own && f64(own.length).encode(own), 1, (payload) =>
      valueOrMalformed(decodeCheckValues(payload, contributors.length)),
    )
  }

  exchangeAccusations(own: Accusations): Promise<DecodedBroadcast<Accusations>> {
    return this.#exchange('accuse', this.#roles.members, encodeAccusations(own, this.#roles), 1, (payload) =>
      valueOrMalformed(decodeAccusations(payload, this.#roles)),
    )
  }

  async #exchange<T>(
    phase: BroadcastPhase,
    senders: readonly PeerId[],
    own: Uint8Array | undefined,
    deadlines: number,
    decode: (payload: Uint8Array, sender: PeerId) => Decoded<T>,
  ): Promise<DecodedBroadcast<T>> {
    const payloads = await this.#schedule.broadcast({ step: this.#step, phase, senders, own, deadlines })
    const values = new Map<PeerId, T>()
    const bans: Ban[] = []
    for (const peer of senders) {
      const payload = payloads.get(peer)
      const decoded = payload === undefined ? ({ offence: 'silent' } as const) : decode(payload, peer)
      if ('value' in decoded) values.set(peer, decoded.value)
      else bans.push({ peer, offence: decoded.offence })
    }
    return { values, bans }
  }
}

type Decoded<T> = { readonly value: T } | { readonly offence: Offence }

function valueOrMalformed<T>(value: T | undefined): Decoded<T> {
  return value === undefined ? { offence: 'malformed' } : { value }
}

export interface BroadcastRequest {
  readonly step: Step
  readonly phase: BroadcastPhase
  readonly senders: readonly PeerId[]
  readonly own: Uint8Array | undefined
  /** How long to wait for payloads, as a multiple of the swarm's deadline. */
  readonly deadlines: number
}

/**
 * Runs broadcasts one after the other. The timer of each broadcast starts when the previous broadcast ends.
 *
 * All honest members see a broadcast end at nearly the same time (src/protocols/papers/btard/README.md, "Agreed broadcast"). So
 * their timers stay in step, even if an attacker delays one member.
 */
export class BroadcastSchedule {
  readonly #mesh: Mesh
  readonly #membership: Membership
  readonly #timer: StepTimer
  readonly #options: ScheduleOptions
  readonly #disputed = new Set<PeerId>()
  #endedAtMs: Milliseconds

  constructor(mesh: Mesh, membership: Membership, timer: StepTimer, options: ScheduleOptions) {
    this.#mesh = mesh
    this.#membership = membership
    this.#timer = timer
    this.#options = options
    this.#endedAtMs = mesh.clock.now()
  }

  /**
   * The time until which a member waits for the gradient parts that it must aggregate. The wait ends `deadlineMs` after
   * the end of the latest broadcast.
   */
  get dueAtMs(): Milliseconds {
    return this.#endedAtMs + this.#options.deadlineMs
  }

  claimDisputed(): readonly PeerId[] {
    const disputed = [...this.#disputed]
    this.#disputed.clear()
    return disputed
  }

  async broadcast(request: BroadcastRequest): Promise<AgreedPayloads['payloads']> {
    const { step, phase, senders, own, deadlines } = request
    const { deadlineMs, onProgress, signal } = this.#options
    const { payloads, inconsistent } = await this.#timer.exchange(() =>
      agreedBroadcast(this.#mesh, own, {
        step,
        phase,
        members: this.#membership.active,
        senders,
        f: this.#membership.f,
        closesAtMs: this.#endedAtMs + deadlines * deadlineMs,
        roundMs: deadlineMs,
        onWaiting:
          onProgress &&
          ((waitingFor) => onProgress({ step, doing: 'exchange', phase, waitingFor, stalled: false })),
        signal,
      }),
    )
    this.#endedAtMs = this.#mesh.clock.now()
    for (const peer of inconsistent) this.#disputed.add(peer)
    return payloads
  }
}

interface ScheduleOptions extends Pick<RunOptions, 'onProgress' | 'signal'> {
  readonly deadlineMs: Milliseconds
}
