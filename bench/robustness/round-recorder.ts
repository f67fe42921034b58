/** Records what an honest daemon would observe in each round, so that its findings can be computed without training again. */
import type { StepReport } from '../../src/agreement/step-report.ts'
import { openAggregator } from '../../src/daemon/learner/open-aggregator.ts'
import type { Influence } from '../../src/daemon/status/influence.ts'
import type { RoundObserver } from '../../src/lab/runs/simulated-swarm.ts'
import { Cleanup } from '../../src/util/cleanup.ts'

export interface ObservedRound {
  readonly step: number
  readonly received: readonly string[]
  readonly missing: readonly string[]
  /** The claimed sizes, in the order of `received`. Absent unless the rule weighs sizes. */
  readonly sizes?: readonly number[]
  /** In the order of `received`. */
  readonly influences: readonly Influence[]
}

export class RoundRecorder implements RoundObserver, AsyncDisposable {
  readonly #cleanup = new Cleanup()
  readonly aggregator = openAggregator({ threads: 1 }, this.#cleanup)
  readonly rounds: ObservedRound[] = []

  onStep({ step, gradient }: StepReport): void {
    if (gradient === undefined) return
    const { received, missing, sizes, after, aggregate = after } = gradient
    const influences = this.aggregator.influences.of(aggregate) ?? []
    this.rounds.push({ step, received, missing, ...(sizes && { sizes }), influences })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cleanup.run()
  }
}
