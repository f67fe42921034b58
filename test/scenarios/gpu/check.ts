/**
 * Checks medoid on this machine's GPU, without any network, and writes a report. test/README.md says what to install.
 *
 *     npm run test:gpu -- [--report gpu-report.json] [--jobs 1] [--minutes 20] [--imitate] [PARTS...]
 *
 * Only the parts whose names contain one of PARTS run. `--minutes` limits each part.
 * With `--imitate`, the CPU may stand in for the GPU, which checks only the check.
 * Exits with 1 if a part fails or falls back to the CPU, or if none could run.
 *
 * It runs the gradient cases, `doctor`, the Python client's tests, and swarms of five daemons, of which one attacks and
 * one is killed and restarted. Each swarm runs again on the CPU, and the accuracies must agree.
 */
import { spawnSync } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { cpus, tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { type Part, parts } from './parts.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    report: { type: 'string', default: 'gpu-report.json' },
    jobs: { type: 'string', default: '1' },
    minutes: { type: 'string', default: '20' },
    imitate: { type: 'boolean', default: false },
  },
})

interface Result {
  readonly part: string
  readonly outcome: 'passed' | 'imitated' | 'failed' | 'not run'
  readonly seconds?: number
  readonly findings?: unknown
  readonly reason?: string
}

async function runPart({ name: part, lacks, run }: Part, folder: string): Promise<Result> {
  const reason = lacks()
  if (reason !== undefined) return { part, outcome: 'not run', reason }
  const start = performance.now()
  const seconds = () => Math.round((performance.now() - start) / 1000)
  const signal = AbortSignal.timeout(60_000 * Number(values.minutes))
  try {
    const findings = await run({ folder, isImitated: values.imitate, signal })
    return { part, outcome: values.imitate ? 'imitated' : 'passed', seconds: seconds(), findings }
  } catch (error) {
    const timeout = signal.aborted ? `It took more than ${values.minutes} minutes. ` : ''
    return { part, outcome: 'failed', seconds: seconds(), reason: timeout + (error as Error).message }
  }
}

function describeMachine() {
  const query = ['--query-gpu=name,driver_version,memory.total', '--format=csv,noheader']
  const { status, stdout } = spawnSync('nvidia-smi', query, { encoding: 'utf8' })
  return {
    nvidiaCards: status === 0 ? stdout.trim().split('\n') : [],
    processor: `${cpus().length} cores of ${cpus()[0]?.model}`,
    node: process.version,
  }
}

const waiting = parts.filter(
  ({ name }) => positionals.length === 0 || positionals.some((one) => name.includes(one)),
)
const folder = await mkdtemp(join(tmpdir(), 'medoid-gpu-'))
const machine = describeMachine()
const results: Result[] = []

async function work(): Promise<void> {
  for (let part = waiting.shift(); part !== undefined; part = waiting.shift()) {
    const result = await runPart(part, folder)
    results.push(result)
    const details = result.reason?.trim().slice(-1500) ?? JSON.stringify(result.findings)
    console.log(`${result.outcome.padEnd(9)}${result.part}: ${details}`)
  }
}

await Promise.all(Array.from({ length: Number(values.jobs) }, work))
await writeFile(values.report, `${JSON.stringify({ machine, results }, undefined, 2)}\n`)

const count = (outcome: Result['outcome']) => results.filter((result) => result.outcome === outcome).length
const success = values.imitate ? 'imitated' : 'passed'
console.log(
  `${count(success)} ${success}, ${count('failed')} failed, ${count('not run')} not run: ${values.report}`,
)
if (count('failed') > 0) console.log(`The logs are in ${folder}`)
else await rm(folder, { recursive: true })
if (count('failed') > 0 || count(success) === 0) process.exitCode = 1
