/** Simulates a swarm on real data, with the settings that `medoid init` writes. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseRule, type ReadyRule } from '../../src/gar/pipeline.ts'
import type { ArmSettings } from '../../src/lab/scenarios/scenario-schema.ts'
import { defineScenario, initScenario, runArm, type ScenarioInput } from '../../src/lab.ts'
import type { Evaluation } from '../../src/model/learner.ts'
import { changeSettings, laterDefences } from '../robustness/methods.ts'

export interface RealRun {
  /** The data, as in a scenario. The attackers are the last members. */
  readonly task: ScenarioInput['task']
  /** The `--set` options of `medoid init`. */
  readonly set: readonly string[]
  readonly seed: number
  readonly attack: string
  /** Replaces the rule by FedAvg's mean by size. As many members attack as before. */
  readonly isFedAvg: boolean
  /** How many honest members to measure. @default all */
  readonly measured?: number
}

/** With f = 0, `lenient` is the mean by size. FedAvg has no closing agreement, so the median keeps attackers out of it. */
const fedAvg = ['f=0', 'agreement.rule=lenient', 'agreement.modelRule=median']

const lenient = parseRule('lenient')

/** The mean by size, whatever f the swarm has. */
export const meanBySize: ReadyRule = {
  text: 'fedavg',
  bound: lenient.bound,
  sameForAll: 'always',
  weighsSizes: true,
  minimum: (f) => lenient.minimum(f),
  aggregate: (vectors, _, extra) => lenient.aggregate(vectors, 0, extra),
}

/** The mean by size of all vectors but the one at `position`. */
export function meanBySizeWithout(position: number): ReadyRule {
  const without = <T>(items: readonly T[]) => items.filter((_, i) => i !== position)
  return {
    ...meanBySize,
    text: `fedavg without site ${position}`,
    aggregate: (vectors, f, extra) =>
      meanBySize.aggregate(without(vectors), f, { sizes: extra?.sizes && without(extra.sizes) }),
  }
}

/** Returns the simulator's settings for a run. */
function armOf({ task, set, seed, attack, isFedAvg }: RealRun): ArmSettings {
  const written = initScenario(['task.data=own', ...set])
  const { arms } = defineScenario({
    ...(isFedAvg ? changeSettings(written, { overrides: fedAvg, without: laterDefences }) : written),
    byzantine: written.f,
    outsideProof: isFedAvg,
    name: 'real data',
    defaults: 'plain',
    attack,
    task,
    evaluation: { everySteps: 0 },
    backend: 'cpu',
  })
  const [arm, ...others] = arms
  if (arm === undefined || others.length > 0) throw new Error('A run must not sweep a setting.')
  return { ...arm.settings, seed }
}

/** Returns each honest member's result on its own test samples. */
export async function simulateSites({ measured = Infinity, ...run }: RealRun): Promise<Evaluation[]> {
  const results: Evaluation[] = []
  const { outcome, sentence } = await runArm(armOf(run), {
    onTrained: async (position, learner) => {
      if (position < measured) results.push(await learner.evaluate())
    },
  })
  if (outcome !== 'done') throw new Error(`${outcome}: ${sentence}`)
  return results
}

export async function inTemporaryFolder<T>(work: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-real-data-'))
  try {
    return await work(folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}

/** Returns the mean of a figure over all test samples, leaving out the members that lack it. */
export function overSamples(results: readonly Evaluation[], figure: (result: Evaluation) => unknown): number {
  const known = results.filter((result) => Number.isFinite(figure(result)))
  const total = known.reduce((sum, result) => sum + Number(figure(result)) * result.samples, 0)
  return total / known.reduce((sum, { samples }) => sum + samples, 0)
}

/** Returns the mean of one figure for each seed, and those figures, as text. */
export function describeSeeds(figures: readonly number[]): string {
  const mean = figures.reduce((sum, figure) => sum + figure, 0) / figures.length
  return `${mean.toFixed(3)}; by seed ${figures.map((figure) => figure.toFixed(3)).join(' ')}`
}
