/** What the benchmarks of private swarms share: the settings, the runs, and a file that keeps their results. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { createArmLearners } from '../../src/lab/runs/arm-learners.ts'
import { runArm } from '../../src/lab/runs/run-arm.ts'
import { checkArm } from '../../src/lab/scenarios/check-arm.ts'
import { resolveArm } from '../../src/lab/scenarios/resolve-arm.ts'
import { type ArmInput, armSchema } from '../../src/lab/scenarios/scenario-schema.ts'
import { type InitScenario, initScenario } from '../../src/lab.ts'
import type { Evaluation } from '../../src/model/learner.ts'

export const members = 7

/** Returns the settings of `medoid init` for own data, with `--private` and `--records` if there is an epsilon. */
export function settingsFor(
  set: readonly string[],
  epsilon: number | undefined,
  records: number,
): InitScenario {
  const privacy = epsilon === undefined ? [] : [`privacy.epsilon=${epsilon}`]
  return initScenario([`n=${members}`, 'f=2', 'task.data=own', ...privacy, ...set], { records })
}

export interface Run extends ArmInput {
  /** Another aggregation rule, or `alone`: each member trains on its share without the others. */
  readonly rule?: string | undefined
}

const meanOf = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length

/** Returns the mean score of the honest members' final models. */
export async function scoreOf(
  defaults: InitScenario,
  { rule, ...given }: Run,
  score: (result: Evaluation) => number,
): Promise<number> {
  const isPlain = rule === 'average' || rule === 'alone'
  const settings = checkArm(
    armSchema.parse({
      ...defaults,
      ...(isPlain && { f: 0 }),
      ...(rule && { agreement: { ...defaults.agreement, rule: isPlain ? 'average' : rule } }),
      backend: 'cpu',
      evaluation: { everySteps: 0 },
      ...given,
    }),
  )
  const scores: number[] = []
  if (rule === 'alone') {
    const arm = resolveArm(settings)
    const local = arm.protocol.localSteps ?? 1
    const { learners } = await createArmLearners(arm)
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

  /** Returns the mean of `measure` over the seeds, and the lowest in brackets. `name` must be different for each cell. */
  async mean(name: string, measure: (seed: number) => Promise<number>): Promise<string> {
    const scores: number[] = []
    for (const seed of this.#seeds) {
      const key = `${name}, seed ${seed}`
      const score = this.#known.get(key) ?? (await measure(seed))
      if (!this.#known.has(key) && this.#file) appendFileSync(this.#file, `${JSON.stringify([key, score])}\n`)
      this.#known.set(key, score)
      scores.push(score)
    }
    return `${meanOf(scores).toFixed(3)} (${Math.min(...scores).toFixed(3)})`
  }

  /** Returns one list for each seed, with its score in each of the cells `names`. */
  bySeed(names: readonly string[]): (number | null)[][] {
    return this.#seeds.map((seed) => names.map((name) => this.#known.get(`${name}, seed ${seed}`) ?? null))
  }
}

export const printRow = (cells: readonly (string | number)[]) => console.log(`| ${cells.join(' | ')} |`)
