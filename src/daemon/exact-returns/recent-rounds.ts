/** The inputs of the latest rounds of one roster: this member's own, and those that the others attest. */

import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { maxMembers } from '../../peer/limits/membership.ts'
import { callTimeoutMs } from '../../peer/limits/requests.ts'
import type { AttestationAnswer, AttestedInputs } from '../../peer/services/attestations.ts'
import { otherTrainers, pollWitnesses, type Witnesses } from '../../peer/services/witnesses.ts'
import type { RoundInputs } from '../../protocols/return-service.ts'

type Answers = ReadonlyMap<PeerId, AttestationAnswer>

/** The inputs of f + 1 others; `none` if their answers show no such inputs; `unreachable` if too few have answered. */
type Finding = AttestedInputs | 'none' | 'unreachable'

const lastTurn = maxMembers

export class RecentRounds {
  readonly #witnesses: Witnesses
  readonly #peers: readonly PeerId[]
  readonly #changes: number
  readonly #window: number
  readonly #inputs = new Map<Step, RoundInputs>()
  /** This member's turn, for each round whose inputs it is asking for. */
  readonly #turns = new Map<Step, number>()

  /**
   * @param changes names the roster
   * @param window the number of rounds for which members keep their updates
   */
  constructor(witnesses: Witnesses, changes: number, window: number) {
    this.#witnesses = witnesses
    this.#peers = otherTrainers(witnesses)
    this.#changes = changes
    this.#window = window
  }

  add(step: Step, inputs: RoundInputs): void {
    this.#inputs.set(step, inputs)
    for (const old of this.#inputs.keys()) if (old < step - this.#window) this.#inputs.delete(old)
  }

  own(step: Step): RoundInputs | undefined {
    return this.#inputs.get(step)
  }

  attest({ step, changes }: { readonly step: Step; readonly changes: number }): AttestationAnswer {
    if (changes !== this.#changes) return {}
    const inputs = this.#inputs.get(step)
    if (inputs === undefined) return { turn: this.#turns.get(step) }
    const senders = this.#witnesses.trainers.map((peer) => Number(inputs.senders.includes(peer))).join('')
    return { inputs: { ...inputs, senders } }
  }

  /** See `ReturnService.awaitContact`. */
  async awaitContact(
    step: Step,
    signal: AbortSignal,
    onCutOff: (silent: readonly PeerId[]) => void,
  ): Promise<void> {
    const { quorum, graceMs } = this.#witnesses
    const decide = (answers: Answers, waitedMs: Milliseconds) => {
      const silent = this.#peers.filter((peer) => !answers.has(peer))
      if (silent.length < quorum) return true
      if (waitedMs >= graceMs) onCutOff(silent)
      return undefined
    }
    const question = { round: { step, changes: this.#changes } }
    await pollWitnesses(this.#witnesses, { question, isFinal: () => true, decide, signal })
  }

  /** See `ReturnService.hasDivergedIn`. */
  async hasDivergedIn(step: Step, signal: AbortSignal): Promise<boolean> {
    const own = this.own(step)
    if (own === undefined) return false
    const theirs = await this.#askForInputs(step, signal, false)
    return theirs === 'unreachable' || (theirs !== 'none' && theirs.digest !== own.digest)
  }

  /** See `ReturnService.inputsOf`. */
  async ofOthers(step: Step, signal: AbortSignal, isEnding = false): Promise<RoundInputs | undefined> {
    const theirs = await this.#askForInputs(step, signal, isEnding)
    // The others may have finished the run and left, so this member must be able to go on without them.
    if (theirs === 'none' || theirs === 'unreachable') return undefined
    return { ...theirs, senders: this.#witnesses.trainers.filter((_, i) => theirs.senders[i] === '1') }
  }

  /**
   * After a shared outage, several members ask before any of them has noted its own inputs. They take turns, so that
   * they do not wait for each other: in the order of the roster, and those whose own update was late come last.
   */
  async #askForInputs(step: Step, signal: AbortSignal, isLate: boolean): Promise<Finding> {
    const { self, trainers, f, quorum, graceMs, isConnected } = this.#witnesses
    const ownTurn = trainers.includes(self) && !isLate ? trainers.indexOf(self) : lastTurn
    let limitMs = graceMs
    const decide = (answers: Answers, waitedMs: Milliseconds): Finding | undefined => {
      const attested = [...answers.values()].flatMap(({ inputs }) => inputs ?? [])
      const agreed = agreedInputs(attested, f)
      if (agreed !== undefined) return agreed

      // One of these is honest, so it will answer or lose its connection.
      if (this.#peers.filter((peer) => isConnected(peer) && !answers.has(peer)).length > f) return undefined
      // After an outage, connections return one by one.
      if (answers.size < quorum - 1) return waitedMs < callTimeoutMs ? undefined : 'unreachable'

      const undecided = this.#peers.filter((peer) => answers.get(peer)?.inputs === undefined)
      const turns = undecided.map((peer) => answers.get(peer)?.turn)
      if (turns.every((turn) => turn !== undefined && turn >= ownTurn)) return 'none'
      // That member may need its own grace period first.
      if (turns.some((turn) => turn !== undefined && turn < ownTurn)) limitMs = 3 * graceMs
      return (isLate || attested.length > 0) && waitedMs < limitMs ? undefined : 'none'
    }
    const question = { round: { step, changes: this.#changes } }
    const isFinal = ({ inputs }: AttestationAnswer) => inputs !== undefined
    this.#turns.set(step, ownTurn)
    try {
      return await pollWitnesses(this.#witnesses, { question, isFinal, decide, signal })
    } finally {
      this.#turns.delete(step)
    }
  }
}

function agreedInputs(attested: readonly AttestedInputs[], f: number): AttestedInputs | undefined {
  const groups = Map.groupBy(attested, ({ senders, digest }) => `${senders} ${digest}`)
  return groups.values().find((group) => group.length > f)?.[0]
}
