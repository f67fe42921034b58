/**
 * Measures honest members while they learn. Each member is measured when it completes a step. A point of the curve is
 * complete when all honest members have completed the step.
 */

import { diameter } from '../../gar/spread.ts'
import { casesForGroups } from '../../results/scores/group-scores.ts'
import { metricNames, metricOf } from '../metrics.ts'
import type { CurvePoint, FinalMeasurement, Measurement, SiteMeasurement } from '../results.ts'
import type { ArmLearners, ModelScore } from './arm-learners.ts'
import { DistinctVectors } from './distinct-vectors.ts'
import { poolSimulatedScores } from './simulated-scores.ts'

export interface LearningCurveOptions {
  readonly swarm: Pick<ArmLearners, 'learners' | 'measure' | 'measureBackdoor' | 'hasOwnTests'>
  /** The indices of the members to measure. They are honest and never crash. */
  readonly honest: readonly number[]
  /** Whether a member's scores count in the means. @default those of all */
  readonly isCounted?: (position: number) => boolean
  /** The number of servers, which precede the sites in the member list. @default 0 */
  readonly servers?: number
  /** How many sites the range of the pooled scores leaves out. Without it, no scores are pooled. */
  readonly f?: number | undefined
  /** Number of steps from one measurement to the next; 0 for no measurements before the last step. */
  readonly everySteps: number
  /** Number of test samples used in each measurement except the final one. */
  readonly samples: number
  /** Number of honest members whose loss and accuracy are measured at intermediate steps. */
  readonly members: number
  /**
   * Whether all honest members evaluate instead, as daemons do, even those that do not count. An evaluation may change
   * a script's random numbers, and so its training.
   */
  readonly evaluatesAll?: boolean
  /** The total number of steps. The last step is measured separately, by `measureFinal`. */
  readonly steps: number
  /** Reports progress: called when the member `honest[0]` completes a step. Not called for the last step. */
  readonly onStep?: ((step: number) => void) | undefined
  /** Called with each new point of the curve. */
  readonly onPoint?: ((point: CurvePoint) => void) | undefined
}

interface Visit {
  readonly models: Float32Array[]
  /** In the order of the requests. The order of the answers depends on real time, and would change the means' last bits. */
  readonly scores: Promise<ModelScore>[]
  backdoor?: number | null
}

export class LearningCurve {
  readonly #options: LearningCurveOptions
  readonly #measured: ReadonlySet<number>
  readonly #visits = new Map<number, Visit>()
  readonly #models = new DistinctVectors()
  readonly points: CurvePoint[] = []

  constructor(options: LearningCurveOptions) {
    this.#options = options
    const counted = options.honest.filter(options.isCounted ?? (() => true))
    this.#measured = new Set(options.evaluatesAll ? counted : counted.slice(0, options.members))
  }

  /**
   * Call this whenever an honest member has completed a step. Measures the member's model every `everySteps` steps.
   * Returns undefined if no measurement is due.
   *
   * @param position the member's index in the member list
   */
  afterStep(position: number, step: number): Promise<void> | undefined {
    const { honest, everySteps, steps, onStep } = this.#options
    if (step >= steps || !honest.includes(position)) return undefined
    if (position === honest[0]) onStep?.(step)
    return everySteps === 0 || step % everySteps !== 0 ? undefined : this.#measure(position, step)
  }

  /** Measures the current models of the members with the indices `positions`, on all test samples. */
  async measureFinal(positions = this.#options.honest): Promise<FinalMeasurement> {
    const { swarm, isCounted = () => true, servers = 0, f } = this.#options
    const poolsScores = swarm.hasOwnTests && f !== undefined
    const scores: ModelScore[] = []
    const models: Float32Array[] = []
    const backdoorSuccess: (number | null)[] = []
    for (const position of positions) {
      const model = (await swarm.learners[position]?.parameters()) ?? new Float32Array()
      // Members with equal models and the same test samples have equal scores.
      const alike = swarm.hasOwnTests ? -1 : models.findIndex((other) => areEqual(other, model))
      scores.push(
        scores[alike] ?? (await swarm.measure(position, undefined, poolsScores ? casesForGroups : {})),
      )
      if (swarm.measureBackdoor && isCounted(position))
        backdoorSuccess.push(backdoorSuccess[alike] ?? (await swarm.measureBackdoor(position)))
      models.push(this.#models.share(model))
    }
    const sites = locateScores(scores, positions).filter(([position]) => isCounted(position))
    // With several servers, the last one's model stands for all.
    const numbered = new Map(sites.map(([position, score]) => [position - servers + 1, score]))
    const pooledScores = poolsScores ? poolSimulatedScores(numbered, f) : undefined
    return {
      ...summary(
        scores.filter((_, i) => isCounted(positions[i] as number)),
        models,
      ),
      ...(swarm.hasOwnTests && { bySite: scoresBySite(scores, positions, servers) }),
      ...(pooledScores && { pooledScores }),
      ...(swarm.measureBackdoor && { backdoorSuccess }),
    }
  }

  async #measure(position: number, step: number): Promise<void> {
    const { swarm, honest, samples, evaluatesAll } = this.#options
    const learner = swarm.learners[position]
    if (learner === undefined) throw new RangeError(`there is no member ${position}`)
    const visit = this.#visits.get(step) ?? { models: [], scores: [] }
    this.#visits.set(step, visit)
    if (evaluatesAll || this.#measured.has(position)) {
      const score = swarm.measure(position, samples)
      if (this.#measured.has(position)) visit.scores.push(score)
      await score
    }
    const model = await learner.parameters()
    // One member stands for all, because this measurement reads all test samples.
    const [first] = this.#measured
    if (position === first && swarm.measureBackdoor) visit.backdoor = await swarm.measureBackdoor(position)
    visit.models.push(this.#models.share(model))
    if (visit.models.length < honest.length) return
    this.#visits.delete(step)
    const { scores, models, ...backdoor } = visit
    const point = { step, ...summary(await Promise.all(scores), models), ...backdoor }
    this.points.push(point)
    this.#options.onPoint?.(point)
  }
}

function areEqual(a: Float32Array, b: Float32Array): boolean {
  return a.length === b.length && a.every((x, k) => x === b[k])
}

const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length

const finiteOrNull = (value: number) => (Number.isFinite(value) ? value : null)

function meanMetrics(scores: readonly ModelScore[]): Pick<Measurement, 'metrics'> {
  const means = metricNames(scores).map((name) => {
    const values = scores.flatMap((score) => metricOf(score, name) ?? [])
    return [name, finiteOrNull(mean(values))] as const
  })
  return means.length === 0 ? {} : { metrics: Object.fromEntries(means) }
}

/** Returns each score with the index of the member on whose test data it was measured. */
function locateScores(
  scores: readonly ModelScore[],
  positions: readonly number[],
): (readonly [number, ModelScore])[] {
  return scores.flatMap((score, i) => [...(score.atSites ?? [[positions[i] as number, score] as const])])
}

/** @param positions the index of the member behind each score */
function scoresBySite(
  scores: readonly ModelScore[],
  positions: readonly number[],
  servers: number,
): SiteMeasurement[] {
  return Array.from(
    Map.groupBy(locateScores(scores, positions), ([position]) => position),
    ([position, entries]) => {
      const atSite = entries.map(([, score]) => score)
      const { loss, accuracy } = meanScore(atSite)
      const samples = atSite[0]?.samples
      return {
        site: position - servers + 1,
        ...(samples ? { samples } : {}),
        loss,
        accuracy,
        ...meanMetrics(atSite),
      }
    },
  )
}

function summary(scores: readonly ModelScore[], models: readonly Float32Array[]): Measurement {
  return { ...meanScore(scores), spread: diameter(models), ...meanMetrics(scores) }
}

export function meanScore(
  scores: readonly ModelScore[],
): Pick<Measurement, 'loss' | 'accuracy' | 'leastAccuracy'> {
  const accuracies = scores.flatMap(({ accuracy }) => (accuracy === null ? [] : [accuracy]))
  const isScored = accuracies.length > 0
  const loss = mean(scores.map(({ loss }) => loss))
  return {
    loss: finiteOrNull(loss),
    accuracy: isScored ? mean(accuracies) : null,
    leastAccuracy: isScored ? Math.min(...accuracies) : null,
  }
}
