/**
 * Simulates the two variants of `medoid init --learn` beside plain averaging, and prints the test accuracies as Markdown.
 * Five members have non-IID data, and one of them attacks.
 *
 *     npx node bench/learn.ts mnist
 *     npx node bench/learn.ts letter-recognition.data
 */
import { join } from 'node:path'
import { learnRules } from '../src/commands/shared/choices.ts'
import { withLearnDefaults } from '../src/commands/swarm/init.ts'
import { defineScenario, initScenario, runArm } from '../src/lab.ts'
import { writeLetters } from './real-data/rows.ts'
import { inTemporaryFolder } from './real-data/run.ts'

const attacks = ['none', 'sign-flip:scale=10']
const methods = ['average', ...learnRules] as const

/** Averaging has the training settings of MDA, and no defence. */
const averaging = ['f=0', 'agreement.rule=average', 'agreement.modelRule=average']

interface Task {
  readonly set: readonly string[]
  readonly data: string
}

async function accuracyOf({ set, data }: Task, method: (typeof methods)[number], attack: string) {
  const isAverage = method === 'average'
  const assignments = ['n=5', ...set, ...(isAverage ? averaging : [])]
  const [arm] = defineScenario({
    ...initScenario(withLearnDefaults(assignments, { learn: isAverage ? 'mda' : method })),
    name: 'learn',
    task: { data, split: 'dirichlet', alpha: 0.5 },
    byzantine: 1,
    attack,
    outsideProof: isAverage,
    evaluation: { everySteps: 0, members: 1 },
    backend: 'cpu',
  }).arms
  if (arm === undefined) throw new Error('The scenario has no arm.')
  const { outcome, final } = await runArm({ ...arm.settings, seed: 1 })
  return outcome === 'done' ? final?.accuracy?.toFixed(3) : outcome
}

const [source = 'mnist'] = process.argv.slice(2)
const table = ['task.data=own', 'model=table', 'data.kind=table', 'data.target=outcome']

await inTemporaryFolder(async (folder) => {
  const task =
    source === 'mnist'
      ? { set: [], data: source }
      : { set: table, data: await writeLetters(source, join(folder, 'letters')) }
  console.log(`| attack | ${methods.join(' | ')} |\n|---|---|---|---|`)
  for (const attack of attacks) {
    const cells = []
    for (const method of methods) cells.push(await accuracyOf(task, method, attack))
    console.log(`| \`${attack}\` | ${cells.join(' | ')} |`)
  }
})
