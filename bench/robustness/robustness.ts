/**
 * Measures methods against attacks on tasks, in the simulator and with the settings of `medoid init`. Prints Markdown
 * tables. bench/results/README.md describes the folder DATA. bench/results makes the published runs.
 *
 *     npx node bench/robustness/robustness.ts DATA --results runs.jsonl [--tasks fashion,bert] [--seeds 11,12,13]
 *       [--method METHOD]... [--attack ATTACK]... [--set SETTING=VALUE]... [--plot FILE] [--report | --again]
 *
 * - tasks.ts lists the tasks, and methods.ts the methods. A method may have settings of its own:
 *   `--method 'default agreement.commitReveal=false'`. `--set` applies to all methods.
 * - An attack is `none`, one of the catalogue, or an attack file. The tables also show the attacks of earlier commands.
 * - A finished run is measured again only if its settings or its attack file have changed. After a change of medoid's
 *   code or of a task, pass `--again`. `--report` measures nothing.
 * - The tasks with scripts need the variable PYTHON, for an interpreter with NumPy, PyTorch and transformers.
 */
import { writeFile } from 'node:fs/promises'
import { parseArgs } from 'node:util'
import { measure } from './campaign.ts'
import { type Finished, Journal } from './journal.ts'
import { parseMethod } from './methods.ts'
import { drawPlot } from './plot.ts'
import { doubtsAbout, summarise } from './summary.ts'
import { formatTables } from './tables.ts'
import { mainTasks, taskNamed } from './tasks.ts'

const { values, positionals } = parseArgs({
  options: {
    results: { type: 'string', default: 'runs.jsonl' },
    tasks: { type: 'string', default: mainTasks.join() },
    seeds: { type: 'string', default: '11,12,13' },
    method: {
      type: 'string',
      multiple: true,
      default: ['fedavg', 'left-out', 'fedavg-optimised', 'pooled', 'rule-only', 'default'],
    },
    attack: {
      type: 'string',
      multiple: true,
      default: ['none', 'margin:claim=huge,samples=all', 'ascent:claim=huge,samples=all'],
    },
    set: { type: 'string', multiple: true, default: [] },
    plot: { type: 'string' },
    report: { type: 'boolean', default: false },
    again: { type: 'boolean', default: false },
  },
  allowPositionals: true,
})

function printProgress(run: Finished): void {
  const { task, method, attack, seed, score, cpuSeconds } = run
  const result = `${score?.toFixed(3) ?? 'no score'} in ${cpuSeconds} CPU seconds`
  console.error(`${task}, ${method}, ${attack}, seed ${seed}: ${result}`, ...doubtsAbout(run))
}

const [data] = positionals
if (data === undefined) throw new Error('Name the folder that has a folder for each data set.')
if (!/^\d+(,\d+)*$/.test(values.seeds)) throw new Error('--seeds takes whole numbers, such as 11,12,13.')
const selection = {
  tasks: new Map(values.tasks.split(',').map((name) => [name, taskNamed(name)])),
  methods: [...new Set(values.method)].map((text) => parseMethod(text, values.set)),
  seeds: [...new Set(values.seeds.split(',').map(Number))],
}
if (values.plot !== undefined && selection.tasks.size > 1)
  throw new Error('--plot draws one task. Name it with --tasks.')

const journal = await Journal.open(values.results)
if (!values.report)
  await measure(
    { ...selection, attacks: values.attack, data, repeats: values.again, onRun: printProgress },
    journal,
  )
// Another command may have added runs meanwhile.
const rows = summarise(selection, (await Journal.open(values.results)).runs())
console.log(formatTables(rows))
if (values.plot !== undefined) await writeFile(values.plot, await drawPlot(rows))
