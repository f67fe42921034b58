/**
 * Measures each site's models when the sites' data differ, and prints the tables of README.md. It runs `dist/`, so
 * build first. `DATA` is as in bench/results/README.md, and `PYTHON` names an interpreter with PyTorch.
 *
 *     npx node bench/differing-sites/differing-sites.ts DATA runs.jsonl [--tasks TASK,...] [--methods METHOD,...] [--seeds 11,12,...]
 *
 * A run that `runs.jsonl` has already is not repeated.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { inTemporaryFolder } from '../real-data/run.ts'
import { ForkServer } from '../robustness/fork-server.ts'
import { type Case, methods, rehearseSites } from './rehearse-sites.ts'
import { type MeasuredCase, summaryLines } from './summary.ts'

const { values, positionals } = parseArgs({
  options: {
    tasks: { type: 'string', default: 'rotated,faint,large,all,big,demand,hospitals' },
    methods: { type: 'string', default: methods.slice(0, 5).join() },
    seeds: { type: 'string', default: '11,12,13,14,15' },
  },
  allowPositionals: true,
})
const [data, file] = positionals
if (data === undefined || file === undefined) throw new Error('Name the folder DATA, and the file of runs.')

function methodNamed(name: string): Case['method'] {
  const method = methods.find((one) => one === name)
  if (method === undefined)
    throw new Error(`There is no method "${name}". Choose from ${methods.join(', ')}.`)
  return method
}

const cases = values.seeds
  .split(',')
  .flatMap((seed) =>
    values.tasks
      .split(',')
      .flatMap((task) =>
        values.methods
          .split(',')
          .map((name): Case => ({ task, method: methodNamed(name), seed: Number(seed) })),
      ),
  )
const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').filter(Boolean) : []
const stored: MeasuredCase[] = lines.map((line) => JSON.parse(line))
const runs: MeasuredCase[] = []

await inTemporaryFolder(async (folder) => {
  const server = new ForkServer(folder, ['numpy.random', 'torch', 'torch._dynamo'])
  try {
    await server.cpuSeconds()
    for (const one of cases) {
      const known = stored.find(
        ({ task, method, seed }) => task === one.task && method === one.method && seed === one.seed,
      )
      const run = known ?? { ...one, sites: await rehearseSites(one, resolve(data), server) }
      if (known === undefined) appendFileSync(file, `${JSON.stringify(run)}\n`)
      runs.push(run)
    }
  } finally {
    await server.close()
  }
})
console.log(summaryLines(runs).join('\n'))
