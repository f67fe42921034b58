/** The inputs of the latest rounds of one roster: this member's own, and those that the others attest. */

import { type Poll, pollMembers } from '../../daemon/recovery/poll-members.ts'
import type { Clock, Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { callTimeoutMs, maxMembers } from '../../peer/limits.ts'
import type {
  AskForAttestation,
  AttestationAnswer,
  AttestedInputs,
} from '../../peer/services/attestations.ts'
import type { RoundInputs } from './return-service.ts'

/** The other members, as those whom a member asks. */
export interface Witnesses {
  readonly self: PeerId
  /** In the order of the roster. */
  readonly trainers: readonly PeerId[]
  readonly f: number
  /** The number of trainers that a round needs. */
  readonly quorum: number
  readonly ask: AskForAttestation
  readonly isConnected: (peer: PeerId) => boolean
  /** Returns the first round in which a member takes part, according to its hello; 0 without one. */
  readonly firstStepOf: (peer: PeerId) => Step
  /** The time that a connected member gets to answer, if it may be an attacker. */
  readonly graceMs: Milliseconds
  readonly clock: Clock
}

type Answers = ReadonlyMap<PeerId, AttestationAnswer>

/** The inputs of f + 1 others; `none` if their answers show no such inputs; `unreachable` if too few have answered. */
type Finding = AttestedInputs | 'none' | 'unreachable'

const lastTurn = maxMembers

export class RecentRounds {
  readonly #witnesses: Witnesses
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
    await this.#poll(step, signal, {
      isFinal: () => true,
      decide: (answers, waitedMs) => {
        const silent = this.#peers.filter((peer) => !answers.has(peer))
        if (silent.length < quorum) return true
        if (waitedMs >= graceMs) onCutOff(silent)
        return undefined
      },
    })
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
    this.#turns.set(step, ownTurn)
    try {
      return await this.#poll(step, signal, { isFinal: ({ inputs }) => inputs !== undefined, decide })
    } finally {
      this.#turns.delete(step)
    }
  }

  get #peers(): PeerId[] {
    const { self, trainers } = this.#witnesses
    return trainers.filter((peer) => peer !== self)
  }

  #poll<Result>(
    step: Step,
    signal: AbortSignal,
    rules: Pick<Poll<AttestationAnswer, Result>, 'isFinal' | 'decide'>,
  ): Promise<Result> {
    const { ask, clock } = this.#witnesses
    return pollMembers<AttestationAnswer, Result>({
      ...rules,
      peers: this.#peers,
      ask: (peer) => ask(peer, { round: { step, changes: this.#changes } }),
      ifUnsupported: {},
      clock,
      signal,
    })
  }
}

function agreedInputs(attested: readonly AttestedInputs[], f: number): AttestedInputs | undefined {
  const groups = Map.groupBy(attested, ({ senders, isOutage, digest }) => `${senders} ${isOutage} ${digest}`)
  return groups.values().find((group) => group.length > f)?.[0]
}
