/**
 * Runs suites or stages of table.ts. With words, it runs the files whose path or stage contains one of them.
 *
 *     node test/harness/suites/run.ts GROUP[,GROUP...] [--skip GROUP] [--short] [--list] [WORD ...]
 *
 * `--short` leaves out the table's nightly checks.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { delimiter, dirname, join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { isBuildCurrent } from '../../../scripts/source-digest.js'
import { builtCli } from '../medoid-process.ts'
import { nameOf, planJobs } from './jobs.ts'
import { type Result, runJob, runQueue } from './queue.ts'
import { clock, describeResult, summaryOf } from './report.ts'
import { nightly, table } from './table.ts'

process.chdir(join(import.meta.dirname, '../../..'))
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { list: { type: 'boolean' }, short: { type: 'boolean' }, skip: { type: 'string' } },
})
const [names = 'quick', ...words] = positionals
const named = names.split(',')
if (values.skip !== undefined && !named.includes(values.skip))
  throw new Error(`--skip takes ${named.join(' or ')}, not ${values.skip}.`)

const groups = named.filter((name) => name !== values.skip)
const omitted = values.short ? nightly : undefined
const { jobs, leftOut, problems } = planJobs('.', table, { groups, words, omitted })
for (const problem of problems) console.log(`FAIL ${problem}`)
if (problems.length > 0) process.exitCode = 1

if (values.list) for (const { stage, files } of jobs) console.log(`${stage}: ${files.join(' ')}`)
else if (jobs.length > 0) await runAll()
else reportOmissions()

function reportOmissions(): void {
  for (const text of leftOut) console.log(`LEFT OUT ${text}`)
  if (leftOut.length > 0) console.log('`npm run test:all` and `.ci/run --all` include these.')
  if (!groups.includes('rest') || words.length > 0) return

  const manual = table.filter(({ suite }) => suite === 'manual').map(({ stage }) => stage)
  console.log(`LEFT OUT \`npm run test:long\`, and the table's manual checks: ${manual.join(', ')}`)
}

/** The folder of the real python3, if there is one. The shim of a version manager takes three times as long to start. */
function pythonFolder(): string[] {
  const { status, stdout } = spawnSync('python3', ['-c', 'import sys; print(sys.executable)'], {
    encoding: 'utf8',
  })
  return status === 0 ? [dirname(stdout.trim())] : []
}

async function runAll(): Promise<void> {
  if (!isBuildCurrent()) {
    console.log('Building dist/, because its sources have changed.')
    execFileSync(process.execPath, ['scripts/build.js'], { stdio: 'inherit' })
  }
  const env = {
    // Tests start thousands of processes. With a shared cache, only the first strips types and compiles modules.
    NODE_COMPILE_CACHE: resolve('node_modules/.cache/compiled'),
    MEDOID_CLI: builtCli,
    PYTHON: 'python3',
    ...process.env,
    PATH: [dirname(process.execPath), ...pythonFolder(), process.env.PATH].join(delimiter),
    // A job has one core.
    OMP_NUM_THREADS: '1',
    // `npm pack` must not replace dist/ while other jobs run it.
    KEEP_BUILD: '1',
    PYTHONDONTWRITEBYTECODE: undefined,
    FORCE_COLOR: undefined,
  }
  const logs = 'node_modules/.cache/test-logs'
  mkdirSync(logs, { recursive: true })
  console.log(`${jobs.length} jobs, the longest first. Their output goes to ${logs}.`)
  // An exit kills the jobs.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130))

  const results: Result[] = []
  const running = new Set<string>()
  const say = (text: string) => {
    console.log(`[${clock(process.uptime())} ${results.length}/${jobs.length}] ${text}`)
    silence.refresh()
  }
  const silence = setInterval(() => say(`running ${[...running].join(', ')}`), 30_000).unref()
  await runQueue(jobs, async (job) => {
    running.add(nameOf(job))
    const log = join(logs, `${job.files[0]?.replaceAll('/', '-')}.log`)
    const result = await runJob(job, { env, log, limitSeconds: 600 + 3 * job.expectedSeconds })
    running.delete(nameOf(job))
    results.push(result)
    say(describeResult(result))
    if (result.failure !== undefined) process.exitCode = 1
  })
  reportOmissions()
  console.log(summaryOf(results, problems, process.uptime()))
}
