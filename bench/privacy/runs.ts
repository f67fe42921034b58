/** What the benchmarks of private swarms share: the settings, the runs, and a file that keeps their results. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { createArmLearners } from '../../src/lab/run/arm-learners.ts'
import { runArm } from '../../src/lab/run/run-arm.ts'
import { checkArm } from '../../src/lab/scenario/check-arm.ts'
import { resolveArm } from '../../src/lab/scenario/resolve-arm.ts'
import { type ArmInput, armSchema } from '../../src/lab/scenario/scenario-schema.ts'
import type { Evaluation } from '../../src/model/learner.ts'
import { calibrateNoise } from '../../src/privacy/accountant.ts'

export const members = 7
export const rounds = 28
const local = 10

/** Returns the settings of `medoid init --private` for members with this many records. */
export function privateSettings(epsilon: number, records: number): Pick<ArmInput, 'privacy' | 'training'> {
  const privacy = { epsilon, delta: 1e-5, sampling: 0.1 }
  const { noise } = calibrateNoise({ ...privacy, steps: rounds * local })
  const rate = Math.min(10, (0.05 * privacy.sampling * records) / noise)
  return { privacy, training: { steps: rounds, momentum: 0.6, learningRate: { kind: 'cosine', rate } } }
}

export interface Run extends ArmInput {
  /** An aggregation rule, or `alone`: each member trains on its share without the others. */
  readonly rule: string
}

const meanOf = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length

/** Returns the mean score of the honest members' final models. */
export async function scoreOf(
  { rule, ...given }: Run,
  score: (result: Evaluation) => number,
): Promise<number> {
  const settings = checkArm(
    armSchema.parse({
      n: members,
      f: rule === 'average' || rule === 'alone' ? 0 : 2,
      backend: 'cpu',
      agreement: { protocol: `local-steps:local=${local}`, rule: rule === 'alone' ? 'average' : rule },
      evaluation: { everySteps: 0 },
      ...given,
    }),
  )
  const scores: number[] = []
  if (rule === 'alone') {
    const { learners } = await createArmLearners(resolveArm(settings))
    for (const learner of learners) {
      for (let step = 1; step <= settings.training.steps * local; step++)
        await learner.apply(await learner.gradient({ step }), Math.ceil(step / local))
      scores.push(score(await learner.evaluate()))
    }
    for (const learner of learners) await learner.close()
    return meanOf(scores)
  }
  const { outcome, sentence } = await runArm(settings, {
    onTrained: async (_, learner) => void scores.push(score(await learner.evaluate())),
  })
  if (outcome !== 'done') throw new Error(`${sentence}`)
  return meanOf(scores)
}

/** Computes the cells of tables, and keeps each run's result in `file`. So a stopped benchmark goes on later. */
export class Cells {
  readonly #file: string | undefined
  readonly #seeds: readonly number[]
  readonly #known: Map<string, number>

  constructor(file: string | undefined, seeds: readonly string[]) {
    const lines = file !== undefined && existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []
    this.#file = file
    this.#seeds = seeds.map(Number)
    this.#known = new Map(lines.filter(Boolean).map((line) => JSON.parse(line)))
  }

  /** Returns the mean of `measure` over the seeds. `name` must be different for each cell. */
  async mean(name: string, measure: (seed: number) => Promise<number>): Promise<string> {
    const scores: number[] = []
    for (const seed of this.#seeds) {
      const key = `${name}, seed ${seed}`
      const score = this.#known.get(key) ?? (await measure(seed))
      if (!this.#known.has(key) && this.#file) appendFileSync(this.#file, `${JSON.stringify([key, score])}\n`)
      this.#known.set(key, score)
      scores.push(score)
    }
    return meanOf(scores).toFixed(3)
  }
}

export const printRow = (cells: readonly (string | number)[]) => console.log(`| ${cells.join(' | ')} |`)
