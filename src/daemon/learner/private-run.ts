/** A member's part in a private run: it pays for each step before it computes it, and stops when it may not pay. */

import { isExternal, type Learner, wrapLearner } from '../../model/learner.ts'
import { withBudget } from '../../model/private/budget.ts'
import type { RealPrivacy } from '../../model/private/options.ts'
import { maxSafeNoiseRatio, noiseRatio } from '../../privacy/accountant.ts'
import { privacyError } from '../../privacy/errors.ts'
import type { Ledger, LedgerSpending } from '../../privacy/ledger.ts'
import { noiseWarning, type PlannedRun } from '../../privacy/spending.ts'
import { WithheldRound } from '../../privacy/withheld-round.ts'
import type { PrivacyStatus } from '../../results/status/status.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'

/** How a member of a private swarm trains. */
export interface MemberPrivacy {
  /** How its learner must sample, clip and add noise. */
  readonly mechanism: RealPrivacy
  /** Absent if the member keeps no ledger. */
  readonly withheld?: WithheldRound
  /** Returns the only learner that a protocol may use. @param counts the noised counts that `learner` uses */
  guard(learner: Learner, counts: readonly number[]): Learner
  /** Undefined if the member promises nothing. */
  status(): PrivacyStatus | undefined
}

export interface PrivateRunOptions {
  /** The ledger, whose lock the caller holds. */
  readonly ledger: Ledger
  readonly run: PlannedRun
  /** The most that the run may cost. It is below `run.epsilon` if the member has lowered it since the run began. */
  readonly limit: number
  readonly clip: number
  /** Gradient steps in a round. */
  readonly local: number
  /** Whether the user's own code adds the noise. */
  readonly isDeclared: boolean
  /** Records the ledger's length in its bookmarks. */
  readonly mark: () => Promise<void>
  readonly log: Log
}

type Spent = LedgerSpending & Pick<PrivacyStatus, 'isSpent'>

export class PrivateRun implements MemberPrivacy {
  readonly mechanism: RealPrivacy
  readonly withheld: WithheldRound
  readonly #options: PrivateRunOptions
  #spent: Spent
  #noiseRatio: number | undefined
  #charging: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(options: PrivateRunOptions) {
    const { ledger, run, clip } = options
    const { sampling, noise, countNoise } = run
    const counts = ledger.runOf(run.swarm)?.counts
    this.mechanism = { sampling, noise, countNoise, clip, counts, heldOutKey: ledger.heldOutKey }
    this.withheld = new WithheldRound(ledger, run.swarm)
    this.#options = options
    this.#spent = ledger.spendingOf(run)
  }

  guard(learner: Learner, counts: readonly number[]): Learner {
    const { local, log } = this.#options
    this.#judgeNoise(learner.dimension, counts)
    // A script can fail at any step, so it pays for one at a time. Any other learner pays for a round at once.
    const script = isExternal(learner) ? learner : undefined
    const steps = script ? 1 : local
    const pay = (count: number) => {
      const charged = this.#charge(counts, count)
      this.#charging = charged.catch(() => {})
      return charged
    }
    const charge = () => script?.health?.() !== 'left' && pay(steps)
    // Lost steps that a script remembers are released after all, so their charges cannot pay for others.
    const settle = async () => {
      const owed = script?.mayRecallLostSteps?.() ? this.withheld.forfeit() : 0
      return owed === 0 || pay(owed)
    }
    // The gradient of a probe has no noise, and nobody pays for it.
    const sealed = wrapLearner(learner, { probe: undefined })
    return withBudget(withQuietEvaluation(sealed, log), {
      steps,
      charge,
      settle,
      whenReady: script?.whenReady?.bind(script),
    })
  }

  status(): PrivacyStatus {
    const { ledger, run, limit, isDeclared } = this.#options
    return {
      ...this.#spent,
      limit,
      delta: run.delta,
      budget: ledger.budget,
      unit: run.unit,
      plannedSteps: run.steps,
      noise: run.noise,
      ...(this.#noiseRatio !== undefined && { noiseRatio: this.#noiseRatio }),
      isDeclared,
      ledger: ledger.path,
    }
  }

  /** Resolves once the ledger's lock may be released. Nothing is charged, and so nothing trained, afterwards. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#charging
  }

  async #charge(counts: readonly number[], steps: number): Promise<boolean> {
    const { ledger, run, limit, mark, log } = this.#options
    if (this.#isClosed) return false
    if (this.withheld.takePrepaid(steps)) return true
    if (!(await ledger.charge({ ...run, counts }, steps, limit))) {
      log.warn(...logLineOf(privacyError({ code: 'PRIVACY_STEPS_SPENT', steps: this.#spent.steps })))
      this.#spent = { ...this.#spent, isSpent: true }
      return false
    }
    this.#spent = ledger.spendingOf(run)
    await mark()
    return true
  }

  #judgeNoise(dimension: number, counts: readonly number[]): void {
    const { run, local, log } = this.#options
    const records = Math.max(1, Math.round(counts.reduce((sum, count) => sum + count, 0)))
    this.#noiseRatio = noiseRatio({ ...run, dimension, records, local })
    if (this.#noiseRatio > maxSafeNoiseRatio) log.warn(noiseWarning(this.#noiseRatio))
  }
}

/**
 * Keeps the results on test records from changing what a member does. The founder could otherwise build a model that
 * fails on one record, and watch whether the member leaves.
 */
export function withQuietEvaluation(learner: Learner, log: Log): Learner {
  let hasWarned = false
  return wrapLearner(learner, {
    async evaluate(options) {
      try {
        const evaluation = await learner.evaluate(options)
        const { skippedShare = 0 } = evaluation
        if (skippedShare > 0 && !hasWarned)
          log.warn('the model fails on some training records, which count as 0', { share: skippedShare })
        hasWarned ||= skippedShare > 0
        return evaluation
      } catch (error) {
        log.warn('the model could not be measured', { reason: reasonOf(error) })
        return { loss: Number.NaN, accuracy: Number.NaN, samples: 0 }
      }
    },
  })
}
