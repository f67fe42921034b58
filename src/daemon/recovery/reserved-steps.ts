/** Keeps `floor.json`, which names the last step in which this member may have signed a message (write-then-sign.ts). */
import type { Step } from '../../messaging/mesh.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { stateError } from '../state/errors.ts'
import { mergeReservations, type Reservation, stepToResumeAfter } from '../state/reservation.ts'
import { readReservation, writeMembership, writeReservation } from '../state/state-directory.ts'
import type { OpenRecoveryOptions, RecoveringPeer } from './recovery-inputs.ts'

export async function readReservedSteps(
  peer: RecoveringPeer,
  options: OpenRecoveryOptions,
): Promise<ReservedSteps> {
  const { data, log } = peer
  const { membership } = options

  const stored = await readReservation(data, membership.signed.roster.run)
  if (stored !== undefined) return new ReservedSteps(stored, peer, options)

  if (!membership.hasBegun)
    return new ReservedSteps({ floor: stepBeforeRun(options), changes: 0 }, peer, options)

  // This member may have signed messages, and no longer knows in which steps. Any guess could make it sign a step twice,
  // so it stays silent until the others' hellos show how far it had come.
  log.warn(...logLineOf(daemonError({ code: 'DAEMON_LOST_FLOOR', data })))
  return new ReservedSteps(undefined, peer, options)
}

export class ReservedSteps {
  readonly #peer: RecoveringPeer
  readonly #options: OpenRecoveryOptions
  #reservation: Reservation | undefined
  #hasBegun: boolean
  #lastWrite = Promise.resolve()

  constructor(reservation: Reservation | undefined, peer: RecoveringPeer, options: OpenRecoveryOptions) {
    this.#peer = peer
    this.#options = options
    this.#reservation = reservation
    this.#hasBegun = options.membership.hasBegun
  }

  /** Undefined if the file was lost, until this process reserves a step. */
  get reservation(): Reservation | undefined {
    return this.#reservation
  }

  /** Returns the step after which a member without a saved round may sign again, or undefined if the file was lost. */
  floorFor(modelStep: Step): Step | undefined {
    if (this.#reservation === undefined) return undefined

    const completed = Math.max(stepBeforeRun(this.#options), modelStep)
    return stepToResumeAfter(this.#reservation, this.#options.changes, completed)
  }

  /** Resolves once this member may sign in the steps up to `floor`. A failure ends the daemon. @throws DAEMON_CANNOT_RECORD */
  reserve(floor: Step): Promise<void> {
    this.#lastWrite = this.#write(floor)
    return this.#lastWrite
  }

  /**
   * The roster can change during a write, and the file is then read again. Without this wait, the late write could
   * replace a reservation that the member has made under the new roster.
   */
  close(): Promise<void> {
    return this.#lastWrite.catch(() => {})
  }

  async #write(floor: Step): Promise<void> {
    const { data, fail } = this.#peer
    const { membership, changes } = this.#options

    const added = { floor, changes }
    this.#reservation = mergeReservations(this.#reservation ?? added, added)

    try {
      // In the other order, a crash between the two writes would look like a lost floor.
      await writeReservation(data, { run: membership.signed.roster.run, ...this.#reservation })
      if (!this.#hasBegun) await writeMembership(data, { ...membership, hasBegun: true })
      this.#hasBegun = true
    } catch (cause) {
      const error = stateError({ code: 'DAEMON_CANNOT_RECORD', data, reason: reasonOf(cause) }, { cause })
      fail(error)
      throw error
    }
  }
}

const stepBeforeRun = ({ swarm }: OpenRecoveryOptions): Step => swarm.settings.continues?.step ?? 0
