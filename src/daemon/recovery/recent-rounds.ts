/** The inputs of the latest rounds of one roster: this member's own, and those that the others attest. */
import type { Clock, Milliseconds, PeerId, Step } from '../../mesh/mesh.ts'
import { callTimeoutMs, firstPauseMs } from '../../peer/limits.ts'
import type {
  AskForAttestation,
  AttestationAnswer,
  AttestedInputs,
} from '../../peer/services/attestations.ts'
import type { RoundInputs } from '../../protocols/return-service.ts'
import { pollMembers } from './poll-members.ts'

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

export class RecentRounds {
  readonly #witnesses: Witnesses
  readonly #changes: number
  readonly #window: number
  readonly #inputs = new Map<Step, RoundInputs>()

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

  attest({ step, changes }: { readonly step: Step; readonly changes: number }): AttestedInputs | undefined {
    const inputs = changes === this.#changes ? this.#inputs.get(step) : undefined
    if (inputs === undefined) return undefined
    const senders = this.#witnesses.trainers.map((peer) => Number(inputs.senders.includes(peer))).join('')
    return { ...inputs, senders }
  }

  /** See `ReturnService.awaitContact`. */
  async awaitContact(
    step: Step,
    signal: AbortSignal,
    onCutOff: (silent: readonly PeerId[]) => void,
  ): Promise<void> {
    const { self, trainers, quorum, graceMs, clock } = this.#witnesses
    const peers = trainers.filter((peer) => peer !== self)
    await pollMembers({
      peers,
      ask: (peer) => this.#askAbout(step, peer, signal),
      isFinal: () => true,
      decide(answers, waitedMs) {
        const silent = peers.filter((peer) => !answers.has(peer))
        if (silent.length < quorum) return true
        if (waitedMs >= graceMs) onCutOff(silent)
        return undefined
      },
      clock,
      signal,
    })
  }

  /** See `ReturnService.hasDivergedIn`. */
  async hasDivergedIn(step: Step, signal: AbortSignal): Promise<boolean> {
    const own = this.own(step)
    const theirs = own && (await this.ofOthers(step, signal))
    return theirs !== undefined && theirs.digest !== own?.digest
  }

  /** See `ReturnService.inputsOf`. */
  async ofOthers(step: Step, signal: AbortSignal, isEnding = false): Promise<RoundInputs | undefined> {
    const { self, trainers, f, quorum, graceMs, clock } = this.#witnesses
    const peers = trainers.filter((peer) => peer !== self)
    const { agreed } = await pollMembers({
      peers,
      ask: (peer) => this.#askAbout(step, peer, signal),
      isFinal: ({ inputs }) => inputs !== undefined,
      decide(answers, waitedMs): { agreed?: AttestedInputs | undefined } | undefined {
        const attested = [...answers.values()].flatMap(({ inputs }) => inputs ?? [])
        const groups = Map.groupBy(
          attested,
          ({ senders, isOutage, digest }) => `${senders} ${isOutage} ${digest}`,
        )
        const largest = groups.values().find((group) => group.length > f)
        if (largest !== undefined) return { agreed: largest[0] }
        if (attested.length === peers.length) return {}
        // After an outage, connections return one by one.
        if (answers.size < quorum - 1) return waitedMs < callTimeoutMs ? undefined : {}
        return (isEnding || attested.length > 0) && waitedMs < graceMs ? undefined : {}
      },
      clock,
      signal,
    })
    return agreed && { ...agreed, senders: trainers.filter((_, i) => agreed.senders[i] === '1') }
  }

  /** Returns undefined if the call breaks, so that the member is asked again. */
  async #askAbout(step: Step, peer: PeerId, signal: AbortSignal): Promise<AttestationAnswer | undefined> {
    const { ask, isConnected, clock } = this.#witnesses
    const answer = await ask(peer, { round: { step, changes: this.#changes } })
    // A dead connection that still looks open gives an empty answer.
    if (answer !== undefined) return Object.keys(answer).length > 0 ? answer : undefined
    // A member of 0.5.0 or earlier refuses the call, but stays connected.
    const wasConnected = isConnected(peer)
    await clock.sleep(firstPauseMs, { signal })
    return wasConnected && isConnected(peer) ? {} : undefined
  }
}
