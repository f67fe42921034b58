/**
 * Simulates plain averaging, both variants of `medoid init --learn` and the default protocol, and prints their test
 * accuracies as Markdown. Five members have non-IID data, and one of them attacks.
 *
 *     npx node bench/learn.ts mnist
 *     npx node bench/learn.ts letter-recognition.data --attack none --attack alie --methods mda,median --seeds 1
 */
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { type ArmResult, defineScenario, initScenario, runArm } from '../src/lab.ts'
import { mean } from '../src/results/dashboard/figures.ts'
import { writeLetters } from './real-data/rows.ts'
import { inTemporaryFolder } from './real-data/run.ts'

/** Averaging has the training settings of MDA, and no defence. */
const averaging = ['f=0', 'agreement.rule=average', 'agreement.modelRule=average']

const methods = [
  { name: 'mda', label: 'LEARN with MDA', learn: 'mda', set: [] },
  { name: 'average', label: 'plain averaging', learn: 'mda', set: averaging },
  { name: 'default', label: 'default protocol', learn: undefined, set: [] },
  { name: 'median', label: 'LEARN with the median', learn: 'median', set: [] },
] as const

type Method = (typeof methods)[number]

interface Task {
  readonly set: readonly string[]
  readonly data: string
}

/** Returns one result for each seed. */
async function simulate(task: Task, method: Method, attack: string, seeds: readonly number[]) {
  const set = ['n=5', ...task.set, ...method.set]
  const settings = initScenario(set, { learn: method.learn })
  const [arm] = defineScenario({
    ...settings,
    name: 'learn',
    task: { data: task.data, split: 'dirichlet', alpha: 0.5 },
    byzantine: 1,
    attack,
    outsideProof: method.name === 'average',
    evaluation: { everySteps: 0 },
    backend: 'cpu',
  }).arms
  if (arm === undefined) throw new Error('The scenario has no arm.')
  const runs = []
  for (const seed of seeds) runs.push(await runArm({ ...arm.settings, seed }))
  return runs
}

/** Returns the mean and the lowest accuracy. If a run has none, it lists the outcomes instead. */
function summarise(runs: readonly ArmResult[]): string {
  const accuracies = runs.flatMap(({ final }) => final?.accuracy ?? [])
  if (accuracies.length < runs.length)
    return runs.map(({ final, outcome }) => final?.accuracy?.toFixed(3) ?? outcome).join(', ')
  return `${mean(accuracies).toFixed(3)} (${Math.min(...accuracies).toFixed(3)})`
}

function methodNamed(name: string): Method {
  const method = methods.find((one) => one.name === name)
  if (method === undefined)
    throw new Error(`There is no method "${name}". Choose from ${methods.map((one) => one.name).join(', ')}.`)
  return method
}

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    attack: { type: 'string', multiple: true, default: ['sign-flip:scale=10'] },
    methods: { type: 'string', default: 'mda,average,default' },
    seeds: { type: 'string', default: '1,2,3' },
  },
})
const [source = 'mnist'] = positionals
const chosen = flags.methods.split(',').map(methodNamed)
const seeds = flags.seeds.split(',').map(Number)
const table = ['task.data=own', 'model=table', 'data.kind=table', 'data.target=outcome']

await inTemporaryFolder(async (folder) => {
  const task =
    source === 'mnist'
      ? { set: [], data: source }
      : { set: table, data: await writeLetters(source, join(folder, 'letters')) }
  console.log(`| attack | ${chosen.map(({ label }) => label).join(' | ')} |`)
  console.log(`|---|${'---|'.repeat(chosen.length)}`)
  for (const attack of flags.attack) {
    const cells = []
    for (const method of chosen) cells.push(summarise(await simulate(task, method, attack, seeds)))
    console.log(`| \`${attack}\` | ${cells.join(' | ')} |`)
  }
})
