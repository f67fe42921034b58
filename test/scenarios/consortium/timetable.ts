/** The deadlines of a consortium, as an observer computes them from its settings. */

import type { Milliseconds, Step, Tag } from '../../../src/messaging/mesh.ts'
import { trainingLimitMs, type WaitTimes } from '../../../src/messaging/waiting/wait-times.ts'
import { roundTimes } from '../../../src/protocols/local-steps/commitments/round-times.ts'
import { agreedStatePhases } from '../../../src/protocols/parse-optimiser.ts'
import type { ResolvedSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import type { Consortium } from './consortium.ts'

/** The longest latency that a search draws. */
export const maxLatencyMs: Milliseconds = 250

export class Timetable {
  readonly times: WaitTimes
  /** c: the longest honest training. */
  readonly slowestMs: Milliseconds
  /** The limits L that honest members can have, in ascending order. */
  readonly limitsMs: readonly Milliseconds[]
  readonly #phases: readonly string[]
  readonly #exchanges: number
  readonly #every: number

  /** @param overstatement the factor by which the T of a member can exceed the longest training */
  constructor({ sites, every }: Consortium, { settings, plan, protocol }: ResolvedSwarm, overstatement = 1) {
    const { synchrony } = settings
    const speeds = sites.flatMap(({ role, trainingMs }) => (role === 'trainer' ? trainingMs : []))
    this.times = roundTimes(synchrony, plan, 4)
    this.slowestMs = Math.max(...speeds)
    if (overstatement > 1) speeds.push(overstatement * this.slowestMs)
    this.limitsMs = speeds.sort((a, b) => a - b).map((ms) => trainingLimitMs(synchrony, this.times, ms))
    this.#phases = ['model', ...agreedStatePhases(plan.serverOptimiser)]
    this.#every = every ?? (this.#phases.length > 1 ? 1 : 0)
    const describe = protocol.describe(plan, [])
    let round = 0
    while (describe({ step: 2, phase: 'model', kind: 'value', round })) round++
    this.#exchanges = round
  }

  /** The time from a reveal to the deadline of the exchange of models or optimiser state with this tag. */
  exchangeDueMs({ phase, round }: Tag): Milliseconds {
    return this.#afterExchanges(this.#phases.indexOf(phase) * this.#exchanges + round + 1)
  }

  /** The time from the reveal of `round` until the limit on the next training starts. */
  transfersMs(round: Step): Milliseconds {
    return this.#afterExchanges(this.exchangesAfter(round))
  }

  exchangesAfter(round: Step): number {
    const hasAgreement = this.#every > 0 && round > 0 && round % this.#every === 0
    return hasAgreement ? this.#phases.length * this.#exchanges : 0
  }

  /** The longest time from the reveal of `round` to the next one. */
  longestMs(round: Step = this.#every): Milliseconds {
    return this.transfersMs(round) + Math.max(...this.limitsMs) + 3 * this.times.messageMs
  }

  #afterExchanges(count: number): Milliseconds {
    return this.times.updatesMs + count * this.times.modelsMs
  }
}
