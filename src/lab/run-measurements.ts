/**
 * Measurements that only a simulator can make:
 * - how far apart the honest members' vectors are (their spread), before and after aggregation;
 * - how much the honest members compute and send in a run.
 */
import { isSpreadNegligible } from '../agreement/combine-gathered.ts'
import type { AgreementReport, StepReport } from '../agreement/step-report.ts'
import { boxDiagonal, diameter } from '../gar/spread.ts'
import type { PeerId, Step } from '../messaging/mesh.ts'
import { type Learner, wrapLearner } from '../model/learner.ts'
import type { SimWorld } from './simulator/world.ts'

/** Two measures of how far vectors are apart. A measure is NaN if it was not taken. */
export interface VectorSpread {
  /** The largest L2 distance between two vectors. */
  readonly diameter: number
  /** The length of the diagonal of the smallest box, parallel to the axes, that contains all vectors. */
  readonly boxDiagonal: number
}

/** How far apart the honest gradients or models of one step were, before and after members aggregated them. */
export interface SpreadRecord {
  readonly step: Step
  readonly phase: 'gradient' | 'model'
  readonly before: VectorSpread
  readonly after: VectorSpread
}

/**
 * How to measure the differences between h honest vectors of dimension d:
 * - `diameter`: the largest distance between two vectors. O(h^2 d), with fast kernels.
 * - `box`: the diagonal of their bounding box. O(h d), in a plain loop.
 */
export type SpreadMeasure = 'both' | 'diameter' | 'box' | 'nothing'

const phases = ['gradient', 'model'] as const

/** Less than a report, which would keep all inputs of the rule in memory. */
interface Aggregation extends Pick<AgreementReport, 'before' | 'after'> {
  readonly includesOwn: boolean
}

type Taken = Readonly<Record<(typeof phases)[number], Aggregation | undefined>>

/**
 * Records how far apart the honest members' vectors are, before and after they exchange and aggregate them. The vectors
 * of a step are released once all honest members have completed that step.
 */
export class SpreadLog {
  readonly #honest: number
  readonly #measure: SpreadMeasure
  readonly #open = new Map<Step, Taken[]>()
  readonly #records: SpreadRecord[] = []
  readonly #tallies = { gradient: new ContractionTally(), model: new ContractionTally() }
  #unprovenRounds = 0
  #fallbackRounds = 0

  constructor(honest: number, measure: SpreadMeasure) {
    this.#honest = honest
    this.#measure = measure
  }

  /** The measured spreads, in the order of the steps. */
  get records(): readonly SpreadRecord[] {
    return this.#records
  }

  get unprovenRounds(): number {
    return this.#unprovenRounds
  }

  get fallbackRounds(): number {
    return this.#fallbackRounds
  }

  /**
   * Returns how much closer aggregation brought the honest members' gradients or models. Null if this was not measured,
   * for example because only a server aggregates.
   */
  contraction(phase: 'gradient' | 'model'): MeasuredContraction | null {
    return this.#tallies[phase].total()
  }

  /** Records a step that the honest member `self` has completed. */
  add(report: StepReport, self: PeerId): void {
    for (const agreement of [report.gradient, report.model]) {
      this.#unprovenRounds += agreement?.unprovenRounds ?? 0
      this.#fallbackRounds += agreement?.fallbackRounds ?? 0
    }
    if (this.#measure === 'nothing') return
    const taken = this.#open.get(report.step) ?? []
    this.#open.set(report.step, taken)
    taken.push({ gradient: aggregationOf(self, report.gradient), model: aggregationOf(self, report.model) })
    if (taken.length < this.#honest) return
    this.#open.delete(report.step)
    for (const phase of phases) this.#record(report.step, phase, taken)
  }

  #record(step: Step, phase: 'gradient' | 'model', taken: readonly Taken[]): void {
    const agreements = taken.map((one) => one[phase]).filter((one) => one !== undefined)
    if (agreements.length === 0) return
    const before = this.#spread(agreements.map((agreement) => agreement.before))
    const after = this.#spread(agreements.map((agreement) => agreement.after))
    this.#records.push({ step, phase, before, after })
    const [first] = agreements
    const isTogether = taken.length > 1 && taken.every((one) => one[phase]?.includesOwn)
    if (first !== undefined && isTogether && this.#measure !== 'box')
      this.#tallies[phase].add(
        before.diameter,
        after.diameter,
        isSpreadNegligible(before.diameter, first.before),
      )
  }

  #spread(vectors: readonly Float32Array[]): VectorSpread {
    // Honest members often have equal vectors, and comparing is cheaper than measuring.
    if (areEqual(vectors)) return { diameter: 0, boxDiagonal: 0 }
    return {
      diameter: this.#measure === 'box' ? Number.NaN : diameter(vectors),
      boxDiagonal: this.#measure === 'diameter' ? Number.NaN : boxDiagonal(vectors),
    }
  }
}

function aggregationOf(self: PeerId, agreement: AgreementReport | undefined): Aggregation | undefined {
  if (agreement === undefined) return undefined
  return { before: agreement.before, after: agreement.after, includesOwn: includesOwnVector(self, agreement) }
}

/** Whether the member's own vector was among those it aggregated. False for a server that only collects vectors. */
function includesOwnVector(self: PeerId, agreement: AgreementReport): boolean {
  return agreement.rounds > 0 && agreement.received.includes(self)
}

/** Whether all vectors have the same bits. */
function areEqual([first, ...others]: readonly Float32Array[]): boolean {
  if (first === undefined) return true
  const bytes = bytesOf(first)
  return others.every((other) => other === first || bytes.equals(bytesOf(other)))
}

function bytesOf({ buffer, byteOffset, byteLength }: Float32Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength)
}

/** How much closer aggregation brought the honest members' gradients, or their models, during a run. */
export interface MeasuredContraction {
  /** The number of measured steps. Steps in which the honest vectors were already almost equal do not count. */
  readonly agreements: number
  /** The number of measured steps in which aggregation did not bring the honest vectors closer together. */
  readonly unshrunk: number
  /**
   * The factor by which aggregation multiplied the largest distance between two honest vectors: 0.5 means that the
   * distance was halved. Averaged over the measured steps; null if there are none.
   */
  readonly factor: number | null
  /** The largest L2 distance between two honest vectors in the last recorded step, before aggregation. */
  readonly before: number
  /** The largest L2 distance between two honest vectors in the last recorded step, after aggregation. */
  readonly after: number
}

export class ContractionTally {
  #last: Pick<MeasuredContraction, 'before' | 'after'> | undefined
  #agreements = 0
  #unshrunk = 0
  #factors = 0

  /**
   * Records how far apart the honest vectors of one step were, before and after aggregation.
   *
   * @param isSettled true if `before` is only float32 rounding noise, which cannot shrink
   */
  add(before: number, after: number, isSettled: boolean): void {
    this.#last = { before, after }
    if (isSettled) return
    this.#agreements += 1
    this.#factors += after / before
    if (after >= before) this.#unshrunk += 1
  }

  /** Summarises the distances passed to `add`. Returns null if `add` was never called. */
  total(): MeasuredContraction | null {
    if (this.#last === undefined) return null
    const agreements = this.#agreements
    const factor = agreements === 0 ? null : this.#factors / agreements
    return { agreements, unshrunk: this.#unshrunk, factor, ...this.#last }
  }
}

export interface WorkCounts {
  /** Number of gradients that honest members computed. */
  readonly gradients: number
  /** The number of messages that an honest member sent or forwarded, on average. Only delivered messages count. */
  readonly messages: number
  /** The payload bytes that an honest member's daemon would send, on average (simulator/traffic.ts). */
  readonly bytes: number
  /** The largest number of messages that any one honest member sent. */
  readonly mostMessages: number
  /** The largest number of payload bytes that any one honest member sent. */
  readonly mostBytes: number
}

export class WorkLog {
  readonly #world: SimWorld
  readonly #honest: readonly number[]
  #gradients = 0

  constructor(world: SimWorld, honest: readonly number[]) {
    this.#world = world
    this.#honest = honest
  }

  /**
   * Returns a learner that does the same as `learner` and counts the computed gradients.
   *
   * @param takesSteps whether it keeps `learner.takeSteps`, which may round differently
   */
  counting(learner: Learner, { takesSteps = false } = {}): Learner {
    const takeSteps = takesSteps ? learner.takeSteps?.bind(learner) : undefined
    return wrapLearner(learner, {
      gradient: (options) => {
        this.#gradients += 1
        return learner.gradient(options)
      },
      takeSteps:
        takeSteps &&
        (async (options) => {
          for (const batch of options.batches) {
            this.#gradients += 1
            await takeSteps({ ...options, batches: [batch] })
          }
        }),
    })
  }

  total(): WorkCounts {
    const { trace, network } = this.#world
    const sentBytes = network.traffic.sentBytes()
    const mean = (values: readonly number[]) =>
      values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)
    const messages = this.#honest.map((position) => trace.sentBy(position).messages)
    const bytes = this.#honest.map((position) => sentBytes[position] ?? 0)
    return {
      gradients: this.#gradients,
      messages: mean(messages),
      bytes: mean(bytes),
      mostMessages: Math.max(0, ...messages),
      mostBytes: Math.max(0, ...bytes),
    }
  }
}
