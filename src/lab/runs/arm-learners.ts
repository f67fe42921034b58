/**
 * Creates the learners of one arm. Each member that trains gets a share of the training data, or a data set of its own.
 * The synthetic task `quadratic` has no data: each member's gradient pulls the model towards a random point, the
 * member's center.
 */

import type { ScoredCases } from '../../data/cases.ts'
import type { Split } from '../../data/sampling/partition.ts'
import { createLearner } from '../../model/create/create-learner.ts'
import { countTrained, learnerMakers } from '../../model/create/create-learners.ts'
import type { Layout } from '../../model/flatten.ts'
import type { EvaluateOptions, Learner, ProbeFunction, ProbeOptions } from '../../model/learner.ts'
import { withoutData, wrapLearner } from '../../model/learner.ts'
import type { LearnerData, LearnerOptions } from '../../model/learner-options.ts'
import { quadraticLearner } from '../../model/quadratic-learner.ts'
import { withMomentumAt } from '../../model/training/momentum.ts'
import { measureBackdoor } from '../../model/use/backdoor-success.ts'
import { learnerSettings, learningRateSchedule } from '../../settings/training.ts'
import { seededRandom } from '../../util/prng.ts'
import type { ResolvedArm } from '../scenarios/resolve-arm.ts'
import { isSiteMeasured } from '../scenarios/same-sites.ts'
import type { ArmSettings } from '../scenarios/scenario-schema.ts'
import { type ArmPrivacy, armPrivacy } from './arm-privacy.ts'
import { memberData } from './member-datasets.ts'

/** The test result of a model. */
export interface ModelScore {
  readonly loss: number
  /** Null if the model does not predict classes. */
  readonly accuracy: number | null
  /** A script's further metrics. */
  readonly metrics?: Readonly<Record<string, number>>
  /** The number of test samples; 0 or absent if it is unknown. */
  readonly samples?: number
  /** Each case's scores, if they were requested and the model has classes. */
  readonly cases?: ScoredCases | undefined
  /** For a server, which has no test data: the scores of its model at the honest sites, by their members' indices. */
  readonly atSites?: ReadonlyMap<number, ModelScore>
}

export interface ArmLearners {
  /** One learner for each member, in member order. Servers come first, and have no data. */
  readonly learners: readonly Learner[]
  /** Returns a further learner for a member, with the initial model. It is closed together with `learners`. */
  readonly create?: (position: number) => Learner
  /** Replaces `learners[position]` with a new learner that has the initial model. Returns the new learner. */
  recreate(position: number): Learner
  /** Evaluates the model of `learners[position]` on at most `samples` test samples. */
  measure(position: number, samples?: number, options?: EvaluateOptions): Promise<ModelScore>
  /** The model's tensors. Absent for the task `quadratic`. */
  readonly layout?: Layout | undefined
  /** The names of the embedding tables in `layout`. */
  readonly tables?: readonly string[] | undefined
  /** See `SimulatedSwarmOptions.jointProbe`. Absent unless the members divide one data set. */
  readonly jointProbe?: (members: readonly number[]) => ProbeFunction
  /** Whether each member has test samples of its own. */
  readonly hasOwnTests?: boolean
  /** Measures the success of a backdoor in the model of `learners[position]`. Absent if no attacker plants one. */
  readonly measureBackdoor?: (position: number) => Promise<number | null>
  readonly privacy?: ArmPrivacy | undefined
  /** What private daemons would say of this model. */
  readonly warnings?: readonly string[] | undefined
}

/**
 * Creates one learner for each member of an arm.
 *
 * @throws MODEL_*, DATA_*
 */
export async function createArmLearners(arm: ResolvedArm): Promise<ArmLearners> {
  const { settings, protocol, attacks } = arm
  const { n, task } = settings
  if (task.data === 'quadratic') return quadraticLearners(arm)
  if (task.datasets !== undefined) return datasetLearners(arm)
  const { servers, data, momentum: momentumAt } = protocol
  const options = { ...modelOptions(settings), momentumAt }
  const privacy = armPrivacy(arm)
  const { makers, layout, tables, warnings, jointProbe } = await learnerMakers({
    ...options,
    privacy: privacy?.members,
    data: {
      ...wholeDataOf(settings),
      split: data === 'shared' ? { kind: 'whole' } : splitOf(task),
      members: n,
    },
    servers: servers.length,
    poison: (position) => attacks.get(position + servers.length)?.poison,
    poisonOptions: (position) => attacks.get(position + servers.length)?.poisonOptions,
  })
  const learners = makers.map((make) => make())
  return {
    learners,
    layout,
    tables,
    jointProbe,
    privacy,
    warnings,
    ...creationIn(learners, makers),
    measure: (position, samples) => testScoreOf(learners[position], samples),
    ...(hasBackdoor(arm) && {
      measureBackdoor: async (position) =>
        measureBackdoor({ ...options, data: wholeDataOf(settings) }, await learners[position]?.parameters()),
    }),
  }
}

/**
 * Creates the learners of members that each have a data set of their own. A server has none, so its model gets the mean
 * of its scores at the honest members that train.
 */
async function datasetLearners(arm: ResolvedArm): Promise<ArmLearners> {
  const { settings, protocol, roles, attacks, honest } = arm
  const first = protocol.servers.length
  const data = await memberData(settings)
  const privacy = armPrivacy(arm)
  const optionsOf = (position: number): LearnerOptions => ({
    ...modelOptions(settings),
    momentumAt: protocol.momentum,
    privacy: privacy?.members[position],
    data: {
      ...(data[Math.max(0, position - first)] as LearnerData),
      ...(position < first
        ? { index: undefined }
        : { poison: attacks.get(position)?.poison, poisonOptions: attacks.get(position)?.poisonOptions }),
    },
  })
  const opened: ReturnType<typeof createLearner>[] = []
  const open = (position: number) => {
    const learner = createLearner(optionsOf(position))
    opened.push(learner)
    return learner
  }
  // All learners are closed at the same time, so the first to be closed also closes those that only measure.
  const close = async () => {
    await Promise.allSettled(opened.splice(0).map(async (learner) => (await learner).close()))
  }
  const learners: Learner[] = []
  try {
    for (const position of roles.keys()) learners.push(wrapLearner(await open(position), { close }))
  } catch (error) {
    await close()
    throw error
  }
  const sites = honest.filter((position) => position >= first)
  const trainers = sites.filter((position) => isSiteMeasured(settings, position - first))
  // Servers can be measured at the same time, so each needs learners of its own for that.
  const testers = await Promise.all(protocol.servers.map(() => Promise.all(sites.map(open))))
  const dimension = learners[0]?.dimension ?? 0
  const { layout, tables, warnings } = (await opened[0])?.summary ?? {}
  return {
    learners,
    privacy,
    warnings: privacy && warnings,
    layout,
    tables,
    hasOwnTests: true,
    ...creationIn(
      learners,
      roles.map((_, position) => () => ({
        ...pendingLearner(open(position), dimension),
        close,
      })),
    ),
    async measure(position, samples, options) {
      if (position >= first) return testScoreOf(learners[position], samples, options)
      const parameters = (await learners[position]?.parameters()) ?? new Float32Array()
      const atSites = new Map<number, ModelScore>()
      for (const [i, tester] of (testers[position] ?? []).entries()) {
        await tester.load(parameters)
        atSites.set(sites[i] as number, await testScoreOf(tester, samples, options))
      }
      const scores = trainers.flatMap((site) => atSites.get(site) ?? [])
      return {
        atSites,
        loss: meanOf(scores.map(({ loss }) => loss)) ?? Number.NaN,
        accuracy: meanOf(scores.map(({ accuracy }) => accuracy)),
      }
    },
    ...(hasBackdoor(arm) && {
      async measureBackdoor(position) {
        const parameters = await learners[position]?.parameters()
        const successes = []
        for (const at of position < first ? trainers : [position])
          successes.push(await measureBackdoor(optionsOf(at), parameters))
        return meanOf(successes)
      },
    }),
  }
}

/** Returns a learner whose calls wait until `opening` has resolved. */
export function pendingLearner(opening: Promise<Learner>, dimension: number): Omit<Learner, 'close'> {
  return {
    dimension,
    gradient: async (options) => (await opening).gradient(options),
    apply: async (direction, step) => (await opening).apply(direction, step),
    parameters: async () => (await opening).parameters(),
    load: async (parameters) => (await opening).load(parameters),
    evaluate: async (options) => (await opening).evaluate(options),
    probe: async (options: ProbeOptions) => (await opening).probe?.(options),
  }
}

/** Returns the mean of the values that are not null; null if there are none. */
function meanOf(values: readonly (number | null)[]): number | null {
  const present = values.filter((value) => value !== null)
  return present.length === 0 ? null : present.reduce((sum, value) => sum + value, 0) / present.length
}

export async function testScoreOf(
  learner: Learner | undefined,
  samples: number | undefined,
  options: EvaluateOptions = {},
): Promise<ModelScore> {
  const evaluated = await learner?.evaluate(samples === undefined ? options : { ...options, samples })
  const { loss = Number.NaN, accuracy = Number.NaN } = evaluated ?? {}
  const cases = evaluated?.cases?.scored
  return {
    loss,
    accuracy: Number.isNaN(accuracy) ? null : accuracy,
    samples: evaluated?.samples ?? 0,
    ...(cases && { cases }),
  }
}

function hasBackdoor({ attacks }: ResolvedArm): boolean {
  return [...attacks.values()].some(({ poison }) => poison === 'backdoor')
}

export function modelOptions({
  model,
  backend,
  seed,
  training,
}: ArmSettings): Omit<LearnerOptions, 'data' | 'privacy'> {
  return { model, backend, seed, ...learnerSettings(training), momentum: training.momentum }
}

/**
 * Returns the number of trained parameters of an arm. Reads the model and the data to count them.
 *
 * @throws MODEL_*, DATA_*
 */
export async function readDimension(settings: ArmSettings): Promise<number> {
  const { model, seed, task, training } = settings
  if (task.data === 'quadratic') return task.dimension
  const [data] = await memberData(settings)
  if (data === undefined)
    return countTrained({ model, seed, selection: training, data: wholeDataOf(settings) })
  const learner = await createLearner({ ...modelOptions(settings), data })
  await learner.close()
  return learner.dimension
}

export function wholeDataOf({ task, data }: ArmSettings) {
  return { source: task.data, samples: task.data === 'mnist' ? undefined : data }
}

function creationIn(
  learners: Learner[],
  makers: readonly (() => Learner)[],
): Pick<ArmLearners, 'create' | 'recreate'> {
  const create = (position: number) => {
    const made = makers[position]?.()
    if (made === undefined) throw new RangeError(`there is no member ${position}`)
    return made
  }
  return {
    create,
    recreate(position) {
      // The new learner may still be opening its data.
      learners[position] = wrapLearner(create(position), { size: learners[position]?.size })
      return learners[position]
    },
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
 * That mean differs between arms with different attackers.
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
    ...creationIn(learners, makers),
    measure: async (position) => {
      const model = (await learners[position]?.parameters()) ?? new Float32Array()
      return { loss: model.reduce((sum, x, k) => sum + 0.5 * (x - Number(best[k])) ** 2, 0), accuracy: null }
    },
  }
}
