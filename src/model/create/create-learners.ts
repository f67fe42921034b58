/**
 * Creates all learners of a simulated swarm in the calling thread. They share the engine, the compiled model and the
 * data sets.
 */

import { type Dataset, elementsPerSample, memoryDataset, subsetOf } from '../../data/samples.ts'
import { partitionDataset } from '../../data/sampling/partition.ts'
import { type Poison, type PoisonOptions, trainingSamples } from '../../data/sampling/poison.ts'
import type { Layout } from '../flatten.ts'
import { sizeOf } from '../graph/graph.ts'
import { parametersOf, separateMerged } from '../graph/parameters.ts'
import { type Learner, type ProbeFunction, withoutData, wrapLearner } from '../learner.ts'
import type { LearnerData, LearnerOptions } from '../learner-options.ts'
import { plainSgd } from '../optimisers.ts'
import type { SimulatedPrivacy } from '../private/options.ts'
import {
  learnerWith,
  openPrivateGradients,
  openPrivateNetwork,
  type PrivateGradients,
} from '../private/private-learner.ts'
import type { GraphLearnerOptions } from '../training/graph-learner.ts'
import { withMomentumAt } from '../training/momentum.ts'
import { type OpenedSamples, openModelFor, openNetworkFor, openSamples } from '../training/open-training.ts'
import { networkProbe } from '../training/probe.ts'

type Source = Pick<LearnerData, 'source' | 'samples'>

export interface SwarmLearnerOptions extends Omit<LearnerOptions, 'data' | 'privacy'> {
  /** The privacy of each member that trains. */
  readonly privacy?: readonly SimulatedPrivacy[] | undefined
  readonly data: Source & Required<Pick<LearnerData, 'split' | 'members'>>
  /**
   * The number of servers in the swarm. Each server gets a learner without training data.
   * @default 0
   */
  readonly servers?: number
  /**
   * Returns how a worker poisons its training data, for example by flipping labels; undefined if it does not.
   * `position` is the worker's index among the workers.
   */
  readonly poison?: (position: number) => Poison | undefined
  readonly poisonOptions?: (position: number) => PoisonOptions | undefined
}

/**
 * Creates one learner for each member of a simulated swarm. The returned list has the servers first, then the workers.
 * Each learner computes the same results as a learner from `createLearner`, bit for bit.
 *
 * @throws MODEL_*, DATA_*
 */
export async function createLearners(options: SwarmLearnerOptions): Promise<Learner[]> {
  return (await learnerMakers(options)).makers.map((make) => make())
}

export interface LearnerMakers {
  readonly makers: (() => Learner)[]
  readonly layout: Layout
  readonly tables: readonly string[]
  /** The warnings of the members' private gradients, each once. */
  readonly warnings: readonly string[]
  /** Returns a probe on the joint training samples of some members, without poison. Servers have the lowest indices. */
  readonly jointProbe: (members: readonly number[]) => ProbeFunction
}

/**
 * Like `createLearners`, and throws the same errors, but returns a factory for each learner. Every call of a factory
 * creates a new learner in its initial state.
 */
export async function learnerMakers(options: SwarmLearnerOptions): Promise<LearnerMakers> {
  const { seed, batch, batches, schedule, optimiser = plainSgd, data, poison, servers = 0 } = options
  const { momentum = 0, momentumAt = 'worker', privacy } = options
  const samples = await samplesOf(data)
  const { train: all, test } = samples
  const shares = await partitionDataset(all, data.split, { seed, members: data.members, atLeast: batch })
  // A sweep runs one simulation on each processor, and its results must not depend on their number.
  const { network } = await (privacy ? openPrivateNetwork : openNetworkFor)(
    { threads: 1, ...options },
    samples,
  )
  const isShared = data.split.kind === 'whole'
  const make = (
    own: Pick<GraphLearnerOptions, 'train' | 'poisoning' | 'member'>,
    isServer: boolean,
    gradients?: PrivateGradients,
  ) => {
    const { learner } = learnerWith(gradients, {
      ...{ network, test, seed, batch, batches, optimiser, schedule },
      softMask: options.softMask,
      ...own,
    })
    // Closing one learner closes the shared network. This is safe, because all learners are closed at the same
    // time.
    return wrapLearner(withMomentumAt(momentumAt, learner, { momentum, isServer }), {
      size: () => own.train.size,
      async close() {
        await gradients?.close()
        await network.close()
      },
    })
  }
  const trainers: (() => Learner)[] = []
  const warnings = new Set<string>()
  for (const [position, rows] of shares.entries()) {
    const share = privacy ? await decodedOnce(subsetOf(all, rows)) : subsetOf(all, rows)
    const { train, poisoning } = trainingSamples(share, poison?.(position), options.poisonOptions?.(position))
    const own = privacy?.[position]
    const gradients = own && (await openPrivateGradients(network, train, own, poisoning))
    for (const warning of gradients?.warnings ?? []) warnings.add(warning)
    trainers.push(() => make({ train, poisoning, member: isShared ? 0 : position }, false, gradients))
  }
  const keepers = Array.from(
    { length: servers },
    () => () => withoutData(make({ train: all, member: 0 }, true)),
  )
  const jointProbe = (members: readonly number[]) => {
    const rows = Uint32Array.from(new Set(members.flatMap((member) => [...(shares[member - servers] ?? [])])))
    return networkProbe({ network, train: subsetOf(all, rows), seed, member: 0, batch, batches })
  }
  const { layout, tables } = network
  return { makers: [...keepers, ...trainers], layout, tables, warnings: [...warnings], jointProbe }
}

/** The most input values of a member that are kept decoded. */
const maxDecoded = 2 ** 23

/** Keeps small data in memory, because a private run reads each sample dozens of times. */
async function decodedOnce(data: Dataset): Promise<Dataset> {
  const elements = data.inputs.reduce((sum, input) => sum + elementsPerSample(input), 0)
  if (data.size * elements > maxDecoded) return data
  const { read } = memoryDataset(await data.read(Uint32Array.from({ length: data.size }, (_, i) => i)))
  return { ...data, read }
}

/**
 * Returns the number of weights that are trained, which is the length of a gradient. Does not start an engine.
 *
 * @throws MODEL_*, DATA_*
 */
export async function countTrained(
  options: Pick<LearnerOptions, 'model' | 'seed' | 'selection'> & { readonly data: Source },
): Promise<number> {
  const { train } = await samplesOf(options.data)
  const parameters = parametersOf(separateMerged(await openModelFor(options, train)), options.selection)
  return parameters.reduce((sum, { trained, shape }) => sum + (trained ? sizeOf(shape) : 0), 0)
}

/** A cache of opened data sets. They stay open, because a sweep simulates many swarms on the same data. */
const openedSamples = new Map<string, Promise<OpenedSamples>>()

function samplesOf({ source, samples }: Source): Promise<OpenedSamples> {
  const key = JSON.stringify([source, samples])
  const opened = openedSamples.get(key) ?? openSamples({ source, samples })
  openedSamples.set(key, opened)
  opened.catch(() => openedSamples.delete(key))
  return opened
}
