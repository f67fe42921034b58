/** The rounds of a swarm without commitments. Each is one exchange under the swarm's wait policy (messaging/exchange.ts). */
import { waitingCallback } from '../../agreement/step-report.ts'
import { collect } from '../../messaging/exchange.ts'
import type { Mesh, Milliseconds, Step } from '../../messaging/mesh.ts'
import { type Quorums, quorumsOf } from '../../messaging/quorums.ts'
import { withChildSignal } from '../../util/signal.ts'
import { requireNotReliable } from '../guard.ts'
import type { RunOptions } from '../protocol.ts'
import type { Agree, RoundExchange, SealedUpdate } from './round-exchange.ts'
import { type PublishedPositions, updateTags } from './updates/positions.ts'

export const catchUpMs: Milliseconds = 60_000

export class PlainRounds implements RoundExchange {
  readonly spareUntil = 0
  readonly catchUpMs = catchUpMs
  readonly missedUpdatesMs = catchUpMs
  readonly #mesh: Mesh
  readonly #positions: PublishedPositions
  readonly #options: RunOptions
  readonly #quorums: Quorums

  constructor(mesh: Mesh, positions: PublishedPositions, options: RunOptions) {
    this.#mesh = mesh
    this.#positions = positions
    this.#options = options
    this.#quorums = quorumsOf(mesh.members, options)
  }

  get reached(): Step {
    return this.#positions.stepReachedBy(this.#quorums.oneHonest)
  }

  /** Without commitments, each member decides by itself which updates it uses. */
  isSettled(): boolean {
    return false
  }

  /** A swarm that pauses in an outage must not go on without the members whose positions are still being downloaded. */
  get neededPositions(): number {
    const { f, rule, wait } = this.#options
    const pauses = wait.policy === 'synchronous' && wait.pauses
    return Math.max(rule.minimum(f), pauses ? this.#quorums.allButF : 0)
  }

  waitForStep(step: Step, signal: AbortSignal): Promise<undefined> {
    return this.#positions.waitForStep(step, this.#quorums.oneHonest, signal)
  }

  /** Members that have trained already would not wait for a whole training. */
  beginTraining(step: Step, joined: Step = 0): boolean {
    return joined < step
  }

  endTraining(): void {}

  async seal(step: Step, update: Uint8Array): Promise<SealedUpdate> {
    return {
      messages: [{ tag: { ...updateTags, step }, bytes: update, isOffer: false }],
      async commit() {},
      reveal: async () => (await this.#collectUpdates(step, update)) && this.#waitUntilApplicable(step),
    }
  }

  agreeAfter<T>(step: Step, agree: Agree<T>): Promise<T | undefined> {
    const { steps, signal } = this.#options
    if (step === steps) return agree({ signal })
    return withChildSignal(signal, (signal) =>
      Promise.race([agree({ signal }), this.#waitUntilLeftBehind(step, signal)]),
    )
  }

  /** After the deadline, waits only for the quorum. Returns false if more than f members reach `step + 2` first. */
  async #collectUpdates(step: Step, update: Uint8Array): Promise<boolean> {
    const positions = this.#positions
    const { f, rule, wait, onProgress, signal } = this.#options
    const tag = { ...updateTags, step }
    await this.#mesh.publish(tag, update)
    return withChildSignal(signal, async (signal) => {
      const gathered = collect(this.#mesh, tag, {
        wait: requireNotReliable(wait),
        ...this.#quorums.forRound(wait, rule.minimum(f)),
        from: this.#quorums.members,
        codec: positions.decoder,
        maySkip: true,
        ...waitingCallback(onProgress, tag),
        signal,
      })
      const result = await Promise.race([
        gathered,
        this.waitForStep(step + 2, signal),
        positions.applyOnArrival(step, signal),
      ])
      for (const { peer, value } of result?.received ?? []) positions.take(peer, step, value)
      return result !== undefined
    })
  }

  /** The positions may never arrive: members may have skipped the step, or an attacker may have sent an unusable update. */
  #waitUntilApplicable(step: Step): Promise<boolean> {
    const { signal } = this.#options
    return withChildSignal(signal, (waiting) =>
      Promise.race([
        this.#positions.after(step, this.neededPositions, signal).then(() => true),
        this.#waitUntilLeftBehind(step, waiting).then(() => false),
      ]),
    )
  }

  /** Waits until more than f members have moved past `step`. Then waits another `catchUpMs` as a grace period. */
  async #waitUntilLeftBehind(step: Step, signal: AbortSignal): Promise<undefined> {
    await this.waitForStep(step + 1, signal)
    await this.#mesh.clock.sleep(catchUpMs, { signal })
    signal.throwIfAborted()
  }
}
