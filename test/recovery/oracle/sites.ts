/** The swarms of the oracle, and their deterministic scripts. */
import { setTimeout } from 'node:timers/promises'
import { storedSwarms } from '../../../src/daemon/state/local-tensors.ts'
import { readIfExists } from '../../../src/daemon/state/stored-file.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import { type ExternalLearner, wrapLearner } from '../../../src/model/learner.ts'
import type { LearnRule } from '../../../src/settings/choices.ts'
import { privateRule } from '../../../src/settings/defaults/private-training.ts'
import { type ResolvedSwarm, resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { writeFileAtomic } from '../../../src/util/write-file.ts'
import {
  type Consortium,
  firstModel,
  scriptModelOf,
  scriptSwarm,
  siteLearner,
} from '../../scenarios/consortium/consortium.ts'
import type { Machine } from '../../virtual/machine.ts'

export interface Setup {
  readonly sites: number
  /** @default 1 */
  readonly seed?: number
  /** Gives the swarm the settings of `medoid init --script --learn`. */
  readonly learn?: LearnRule | undefined
  /** Whether the last site stays connected, but sends no vector. */
  readonly hasSilentAttacker?: boolean
  /** How long the final evaluation takes at all sites but the founder. @default 0 */
  readonly evaluationMs?: number | undefined
  /** The sites that crash together. The points are those of the first. */
  readonly victims: readonly number[]
  readonly isQuantised?: boolean
  /** The upload rate of each site. @default unlimited */
  readonly bytesPerMs?: number
  readonly streams?: boolean
  readonly hasLocalTensors?: boolean
  readonly isPrivate?: boolean
  /** The number of rounds from one agreement on models to the next. */
  readonly every?: number
  readonly crash?: 'kill' | 'cutPower'
  /** @default a first, a middle and a last round */
  readonly rounds?: number
  readonly slowestMs?: number
  /** How long a victim takes to load a model. After a restart, it is connected meanwhile, but not yet in the round. */
  readonly loadMs?: number
  /** How long a victim's script runs after a restart before it joins. @default it joins at once */
  readonly scriptStartMs?: number | undefined
  /** How long a victim's learner takes to open after a restart, as a built-in model does. @default 0 */
  readonly openMs?: number
  /** How much later than the others the last victim is started again, once a round has ended. @default 0 */
  readonly absenceMs?: number | undefined
  /** Further settings, as for `--set`. */
  readonly set?: readonly string[]
  /** Whether the first weight grows by 1 in each round that is in the model. */
  readonly countsRounds?: boolean
  /** Whether the model has BatchNorm, and the swarm a measuring round. */
  readonly measures?: boolean
  /** The round in which all scripts ask for the end. @default none */
  readonly endsIn?: number
}

const rate = 0.1

export function consortiumOf({
  sites,
  isQuantised,
  every,
  rounds = 3,
  slowestMs = 1_500,
  set = [],
  measures,
  learn,
}: Setup): Consortium {
  // Site 0 has committed before site 1 is back from any crash, and site 2 still trains when site 1 has committed.
  const trainingMs = [300, 700, slowestMs]
  return {
    seed: 1,
    f: Math.floor((sites - 1) / 3),
    rounds,
    every,
    learn,
    set: [...set, ...(measures ? ['agreement.measuringRound=true'] : [])],
    statistics: measures ? 2 : 0,
    dimension: isQuantised ? 10_240 : 8,
    isLarge: isQuantised ?? false,
    sites: Array.from({ length: sites }, (_, site) => ({
      role: 'trainer',
      trainingMs: trainingMs[site] ?? 500,
      size: 100 + 10 * site,
      rate,
    })),
    accidents: [],
  }
}

export const lastRoundOf = (setup: Setup): number => setup.endsIn ?? consortiumOf(setup).rounds

export function swarmOf(setup: Setup, peers: readonly string[]): ResolvedSwarm {
  const swarm = scriptSwarm(consortiumOf(setup), peers)
  if (!setup.isPrivate) return swarm
  const { agreement, f } = swarm.settings
  const rule = f > 0 ? privateRule : agreement.rule
  return resolveSwarm({
    defaults: 'plain',
    ...swarm.settings,
    privacy: { epsilon: 3 },
    agreement: { ...agreement, rule },
  })
}

/** A private script adds no noise, so that runs can be compared. Its ledger is charged as usual. */
export function startScript(
  setup: Setup,
  site: number,
  { disk, lives }: Machine,
  onTraining: (round: number, model: Float32Array) => void,
): ExternalLearner {
  const consortium = consortiumOf(setup)
  const learner = siteLearner(consortium, site)
  const { dimension, statistics = 0 } = consortium
  const ending = Promise.withResolvers<void>()
  const timed = wrapLearner(learner, {
    async load(parameters, options) {
      if (setup.loadMs && setup.victims.includes(site)) await setTimeout(setup.loadMs)
      return learner.load(parameters, options)
    },
    async evaluate(options) {
      const evaluation = await learner.evaluate(options)
      // Only the final evaluation takes all samples.
      if (setup.evaluationMs && site > 0 && options?.samples === undefined)
        await setTimeout(setup.evaluationMs)
      const trainings = setup.hasLocalTensors ? await readLocalTensor(disk.directory) : 0
      return { ...evaluation, loss: evaluation.loss + trainings }
    },
    size: () => Number(consortium.sites[site]?.size),
    async gradient(options) {
      onTraining(options.step, await learner.parameters())
      if (options.step >= (setup.endsIn ?? Number.POSITIVE_INFINITY)) ending.resolve()
      const gradient = await learner.gradient(options)
      if (setup.countsRounds) gradient[0] = -1 / rate
      await setTimeout(consortium.sites[site]?.trainingMs)
      const scale = setup.hasLocalTensors ? await trainLocalTensor(disk.directory) : 1
      return gradient.map((value) => scale * value)
    },
  })
  return {
    ...timed,
    firstModel,
    wantsToEnd: ending.promise,
    layout: layoutOf([
      { name: 'weights', shape: [dimension - statistics] },
      ...(statistics > 0 ? [{ name: 'norm.running_var', shape: [statistics] }] : []),
    ]),
    script: scriptModelOf(consortium),
    ...(setup.openMs && lives.length > 1 && { setMember: () => setTimeout(setup.openMs) }),
    ...(setup.isPrivate && { isPrivate: true, keepPrivate: async (choose) => void choose(1_000) }),
  }
}

async function readLocalTensor(data: string): Promise<number> {
  return Number((await readIfExists(`${data}/local.safetensors`))?.match(/"count": "(\d+)"/)?.[1] ?? 0)
}

/** Counts the trainings in a file that begins like a client's, and saves it before the answer, as a client does. */
async function trainLocalTensor(data: string): Promise<number> {
  const path = `${data}/local.safetensors`
  const [swarm] = await storedSwarms(data)
  const count = (await readLocalTensor(data)) + 1
  const header = Buffer.from(`{"__metadata__": {"swarm": "${swarm}", "count": "${count}"}}`)
  await writeFileAtomic(path, [new Uint8Array(BigUint64Array.of(BigInt(header.length)).buffer), header])
  return count
}
