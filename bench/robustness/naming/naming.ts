/**
 * Counts the runs of robustness.ts in which the daemon's findings about updates name a site. It reads the runs of the
 * method `default`. With `--data`, it first measures the missing ones. The exit code is 1 if an honest site is named.
 *
 *     npx node bench/robustness/naming/naming.ts runs.jsonl [--data DATA --tasks TASK,... [--seeds 11,12,13] [--attack ATTACK]...]
 *
 * On the task `sizes` with three seeds, no run named an honest site. The attacker was named in no run under `ascent`,
 * in one under `ipm`, in all three for huge updates with a tiny size, and in one for tiny updates with a huge size.
 * That task has a built-in model, and FINDING_UPDATES reports tiny updates only of scripts. Expect `margin`, `sideways`
 * and `label-flip` to go unnamed too.
 */
import { parseArgs } from 'node:util'
import type { SwarmSettings } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { measure } from '../campaign.ts'
import { type Finished, Journal } from '../journal.ts'
import { parseMethod } from '../methods.ts'
import { ScriptTask } from '../script-task.ts'
import type { Task } from '../task.ts'
import { replayFindings } from './replay.ts'
import { namingTasks } from './tasks.ts'

/** These attacks move the median norm and the median size apart, so that an honest site looks too large or too small. */
const framingAttacks = ['reverse:scale=0.001,claim=huge', 'reverse:scale=100,claim=1']

const { values, positionals } = parseArgs({
  options: {
    data: { type: 'string' },
    tasks: { type: 'string', default: 'unequal-4,unequal-7' },
    seeds: { type: 'string', default: '11,12,13' },
    attack: {
      type: 'string',
      multiple: true,
      default: ['none', 'ipm', 'ascent:claim=huge,samples=all', ...framingAttacks],
    },
  },
  allowPositionals: true,
})
const method = parseMethod('default')

function taskNamed(name: string): Task {
  const task = namingTasks[name]
  if (task !== undefined) return task
  throw new Error(`There is no task "${name}". Choose from ${Object.keys(namingTasks).join(', ')}.`)
}

function judge(run: Finished) {
  const task = taskNamed(run.task)
  const { n, f, agreement } = task.settings(method) as Pick<SwarmSettings, 'n' | 'f' | 'agreement'>
  const swarm = { n, f, rule: agreement.rule, isScript: task instanceof ScriptTask }
  const named = replayFindings(run.rounds ?? [], swarm)
  const attackers = run.attackers.map(({ member }) => member)
  const isNamed = (attacker: number) => named.some(({ site }) => site === attacker)
  return {
    ...run,
    namesAttackers: attackers.length > 0 && attackers.every(isNamed),
    falseAlarms: named.filter(({ site }) => !attackers.includes(site)),
  }
}

const [path] = positionals
if (path === undefined) throw new Error('Name the file of runs.')
const journal = await Journal.open(path)
if (values.data !== undefined) {
  const tasks = new Map(values.tasks.split(',').map((name) => [name, taskNamed(name)]))
  const seeds = values.seeds.split(',').map(Number)
  await measure({ tasks, seeds, methods: [method], attacks: values.attack, data: values.data }, journal)
}
const runs = journal
  .runs()
  .filter((run) => run.method === method.label && run.rounds !== undefined)
  .map(judge)
if (runs.length === 0) throw new Error(`${path} has no run with recorded rounds. Measure some with --data.`)

console.log('| attack | runs | all attackers named | an honest site named |\n|---|---|---|---|')
for (const [attack, group] of Map.groupBy(runs, ({ attack }) => attack)) {
  const right = group.filter(({ namesAttackers }) => namesAttackers)
  const wrong = group.filter(({ falseAlarms }) => falseAlarms.length > 0)
  console.log(`| \`${attack}\` | ${group.length} | ${right.length} | ${wrong.length} |`)
}
for (const { task, attack, seed, falseAlarms } of runs)
  for (const { site, code, step } of falseAlarms) {
    console.log(`${task}, ${attack}, seed ${seed}: ${code} names the honest site ${site} in round ${step}`)
    process.exitCode = 1
  }
