/**
 * Creates the learners of one arm. Each member that trains gets a share of the training data. The synthetic task
 * `quadratic` has no data: each member's gradient pulls the model towards a random point, the member's center.
 */
import type { Split } from '../data/partition.ts'
import { measureBackdoor } from '../model/backdoor-success.ts'
import { countTrained, learnerMakers } from '../model/create-learners.ts'
import type { Learner } from '../model/learner.ts'
import { withoutData } from '../model/learner.ts'
import { withMomentumAt } from '../model/momentum.ts'
import { quadraticLearner } from '../model/quadratic-learner.ts'
import { learnerSettings, learningRateSchedule } from '../settings/training.ts'
import { seededRandom } from '../util/prng.ts'
import type { ResolvedArm } from './resolve-arm.ts'
import type { ArmSettings } from './scenario-schema.ts'

/** The test result of a model. */
export interface ModelScore {
  readonly loss: number
  /** Null if the model does not predict classes. */
  readonly accuracy: number | null
}

export interface ArmLearners {
  /** One learner for each member, in member order. Servers come first, and have no data. */
  readonly learners: readonly Learner[]
  /** Replaces `learners[position]` with a new learner that has the initial model. Returns the new learner. */
  recreate(position: number): Learner
  /** Evaluates the model of `learners[position]` on at most `samples` test samples. */
  measure(position: number, samples?: number): Promise<ModelScore>
  /** Measures the success of a backdoor in the model of `learners[position]`. Absent if no attacker plants one. */
  readonly measureBackdoor?: (position: number) => Promise<number | null>
}

/**
 * Creates one learner for each member of an arm.
 *
 * @throws MODEL_*, DATA_*
 */
export async function createArmLearners(arm: ResolvedArm): Promise<ArmLearners> {
  const { settings, protocol, attacks } = arm
  if (settings.task.data === 'quadratic') return quadraticLearners(arm)
  const { n, model, backend, seed, task, training } = settings
  const { servers, data, momentum: momentumAt } = protocol
  const isShared = data === 'shared'
  const options = {
    model,
    backend,
    seed,
    ...learnerSettings(training),
    momentum: training.momentum,
    momentumAt,
  }
  const makers = await learnerMakers({
    ...options,
    data: { ...sourceOf(settings), split: isShared ? { kind: 'whole' } : splitOf(task), members: n },
    servers: servers.length,
    poison: (position) => attacks.get(position + servers.length)?.poison,
  })
  const learners = makers.map((make) => make())
  return {
    learners,
    recreate: recreateIn(learners, makers),
    measure: async (position, samples) => {
      const evaluated = await learners[position]?.evaluate(samples === undefined ? {} : { samples })
      const { loss = Number.NaN, accuracy = Number.NaN } = evaluated ?? {}
      return { loss, accuracy: Number.isNaN(accuracy) ? null : accuracy }
    },
    ...([...attacks.values()].some(({ poison }) => poison === 'backdoor') && {
      measureBackdoor: async (position) =>
        measureBackdoor({ ...options, data: sourceOf(settings) }, await learners[position]?.parameters()),
    }),
  }
}

/**
 * Returns the number of trained parameters of an arm. Reads the model and the data to count them.
 *
 * @throws MODEL_*, DATA_*
 */
export async function readDimension(settings: ArmSettings): Promise<number> {
  const { model, seed, task, training } = settings
  if (task.data === 'quadratic') return task.dimension
  return countTrained({ model, seed, selection: training, data: sourceOf(settings) })
}

function sourceOf({ task, data }: ArmSettings) {
  return { source: task.data, samples: task.data === 'mnist' ? undefined : data }
}

function recreateIn(learners: Learner[], makers: readonly (() => Learner)[]): ArmLearners['recreate'] {
  return (position) => {
    const made = makers[position]?.()
    if (made === undefined) throw new RangeError(`there is no member ${position}`)
    learners[position] = made
    return made
  }
}

function splitOf({ split, alpha, shards, sizes }: ArmSettings['task']): Split {
  switch (split) {
    case 'iid':
      return { kind: split }
    case 'dirichlet':
      return { kind: split, alpha }
    case 'sizes':
      return { kind: split, sizes, alpha }
    case 'shards':
      return { kind: split, each: shards }
    default:
      return split satisfies never
  }
}

/**
 * Creates learners for a synthetic task, in which each member pulls the model towards a random point, its center. The
 * best model is the mean of the honest members' centers. The measured loss is half the squared distance from that mean.
 */
function quadraticLearners(arm: ResolvedArm): ArmLearners {
  const { settings, protocol, roles } = arm
  const honest = arm.honest.filter((position) => roles[position] === protocol.trainer)
  const { n, seed, task, training } = settings
  const { dimension, apart, noise } = task
  const { servers, data, momentum: momentumAt = 'worker' } = protocol
  const isShared = data === 'shared'
  const first = servers.length
  const ownOf = (position: number) => (isShared ? 0 : Math.max(0, position - first))
  const centerOf = (position: number) => {
    const random = seededRandom(seed, 'center', ownOf(position))
    return Float32Array.from({ length: dimension }, () => 1 + apart * random.normal())
  }
  const centers = Array.from({ length: first + n }, (_, position) => centerOf(position))
  const best = Float64Array.from(
    { length: dimension },
    (_, k) => honest.reduce((sum, position) => sum + Number(centers[position]?.[k]), 0) / honest.length,
  )
  const makers = centers.map((center, position) => () => {
    const drawn = noise === 0 ? {} : { noise: { deviation: noise, seed, member: ownOf(position) } }
    const { weightDecay, momentum } = training
    const learner = quadraticLearner({
      center,
      schedule: learningRateSchedule(training),
      weightDecay,
      ...drawn,
    })
    const isServer = position < first
    const kept = withMomentumAt(momentumAt, learner, { momentum, isServer })
    return isServer ? withoutData(kept) : kept
  })
  const learners = makers.map((make) => make())
  return {
    learners,
    recreate: recreateIn(learners, makers),
    measure: async (position) => {
      const model = (await learners[position]?.parameters()) ?? new Float32Array()
      return { loss: model.reduce((sum, x, k) => sum + 0.5 * (x - Number(best[k])) ** 2, 0), accuracy: null }
    },
  }
}
