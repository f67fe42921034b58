/** Simulates a swarm on real data, with the settings that `medoid init` writes. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { defineScenario, initSettings, runArm, type ScenarioInput } from '../../src/lab.ts'
import type { Evaluation } from '../../src/model/learner.ts'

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

/** Returns each honest member's result on its own test samples. */
export async function simulateSites({
  task,
  set,
  seed,
  attack,
  isFedAvg,
  measured = Infinity,
}: RealRun): Promise<Evaluation[]> {
  const own = ['task.data=own', ...set]
  const { arms } = defineScenario({
    ...initSettings(isFedAvg ? [...own, ...fedAvg] : own),
    byzantine: initSettings(own).f,
    outsideProof: isFedAvg,
    name: 'real data',
    attack,
    task,
    evaluation: { everySteps: 0 },
    backend: 'cpu',
  })
  const results: Evaluation[] = []
  for (const { settings } of arms) {
    const { outcome, sentence } = await runArm(
      { ...settings, seed },
      {
        onTrained: async (position, learner) => {
          if (position < measured) results.push(await learner.evaluate())
        },
      },
    )
    if (outcome !== 'done') throw new Error(`${outcome}: ${sentence}`)
  }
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
