import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { type Job, planJobs } from './jobs.ts'
import { runJob, runQueue } from './queue.ts'
import { describeResult, summaryOf } from './report.ts'
import type { Row } from './table.ts'

const root = await mkdtemp(join(tmpdir(), 'medoid-runner-'))
process.env.TMPDIR = root
after(() => rm(root, { recursive: true }))
for (const [file, text] of Object.entries({
  'test/a.test.ts': '',
  'test/b.test.ts': '',
  'test/c.test.ts': '',
  'test/helper.ts': '',
  'python/test_lost.py': '',
  'test/new/lost.test.ts': '',
  'test/unnamed.mjs': `import { test } from 'node:test'\ntest('holds', () => {})
    test('needs a card', { skip: 'no card' }, () => {})
    test('breaks', () => { throw new Error('the cause') })`,
})) {
  await mkdir(dirname(join(root, file)), { recursive: true })
  await writeFile(join(root, file), text)
}

const table: Row[] = [
  { suite: 'rest', stage: 'slow', command: '', files: { 'test/b.test.ts': 3, 'test/gone.ts': 1 } },
  { suite: 'quick', stage: 'fast', command: '', filesPerJob: 2, files: { 'test/*.test.ts': 2 } },
]
const jobOf = (command: string): Job => ({ stage: 'unit', command, files: [root], expectedSeconds: 1 })
const run = (command: string) =>
  runJob(jobOf(command), { env: { PATH: process.env.PATH }, log: join(root, 'log'), limitSeconds: 200 })

test('a file runs once, in the first row that matches it, and the longest job comes first', () => {
  const filesOf = (groups: string[], ...words: string[]) =>
    planJobs(root, table, { groups, words }).jobs.map(({ files }) => files.join(' '))
  assert.deepEqual(filesOf(['quick', 'rest']), ['test/a.test.ts test/c.test.ts', 'test/b.test.ts'])
  assert.deepEqual(filesOf(['slow']), ['test/b.test.ts'])
  assert.deepEqual(filesOf(['quick'], 'c.test', '/c'), ['test/c.test.ts'])
})

test('only the short run omits files and takes cheaper commands, and it names both', () => {
  const short = { command: 'one seed', leavesOut: 'further seeds' }
  const rows = table.map((row) => ({ ...row, command: 'all seeds', short }))
  const selection = { groups: ['quick', 'rest'], words: [] }
  const describe = ({ command, files }: Job) => `${command}: ${files.join(' ')}`

  const whole = planJobs(root, rows, selection)
  assert.deepEqual(whole.jobs.map(describe), [
    'all seeds: test/a.test.ts test/c.test.ts',
    'all seeds: test/b.test.ts',
  ])
  assert.deepEqual(whole.leftOut, [])

  const omitted = { searches: ['test/b.test.ts', 'test/c.*', 'test/moved.ts'] }
  const { jobs, leftOut, problems } = planJobs(root, rows, { ...selection, omitted })
  assert.deepEqual(jobs.map(describe), ['one seed: test/a.test.ts'])
  assert.deepEqual(leftOut, ['searches: test/b.test.ts test/c.test.ts', 'fast: further seeds'])
  assert.match(problems.join(), /No file matches test\/moved/)
})

test('a word may omit a folder', () => {
  const rows = table.slice(0, 1).map((row) => ({ ...row, files: { 'test/**/*.test.ts': 1 } }))
  const { jobs } = planJobs(root, rows, { groups: ['quick', 'rest'], words: ['test/lost'] })

  assert.deepEqual(
    jobs.flatMap(({ files }) => files),
    ['test/new/lost.test.ts'],
  )
})

test('a test in no suite is a problem, and so is a pattern or a word without a file', () => {
  const { problems } = planJobs(root, table, { groups: ['quick'], words: ['b.test'] })
  assert.deepEqual(
    problems.map((text) => text.split('. ')[0]),
    [
      'No file matches test/gone.ts',
      'python/test_lost.py is in no suite',
      'test/new/lost.test.ts is in no suite',
      'test/unnamed.mjs is in no suite',
      'No test of quick matches "b.test".',
    ],
  )
})

test('the queue runs every job, and never all at once', async () => {
  let [started, ended, most] = [0, 0, 0]
  await runQueue(Array(30).fill(jobOf('')), async () => {
    most = Math.max(most, ++started - ended)
    await new Promise(setImmediate)
    ended++
  })
  assert.equal(ended, 30)
  assert.ok(most <= 12, `${most}`)
})

test('only a failed job shows its output, and the summary counts and names failures and skips', async () => {
  const node = await run('node --test-reporter=spec "$1/test/unnamed.mjs"')
  const pytest = await run('echo "SKIPPED [1] no JAX"; echo "5 passed, 1 skipped, 2 warnings in 0.5s"')
  assert.match(describeResult(node), /^FAIL .*the cause/s)
  assert.match(describeResult(pytest), /^ok .*$/)
  assert.ok(node.cpuSeconds > 0)
  const summary = summaryOf([node, pytest, await run('true'), await run('exit 3')], ['a problem'], 61)
  assert.match(summary, /^SKIP needs a card .*no card\nSKIP \[1\] no JAX\nFAIL .*\n {2}breaks/m)
  assert.match(summary, /^ {2}breaks.*\n {4}Error: the cause\n {4}at .*test\/unnamed\.mjs:\d/m)
  assert.match(summary, /\n7 passed, 3 failed, 2 skipped in 1:01 .*$/)
})

test('a job has its own temporary directory, which stays only after a failure', async () => {
  const stays = async (code: number) => existsSync((await run(`printf %s "$TMPDIR"; exit ${code}`)).output)
  assert.deepEqual([await stays(0), await stays(1)], [false, true])
})

test('a job that hangs is ended, with the processes that it has started', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  await using server = createServer().listen(join(root, 'socket'))
  const result = run(`node -e 'net.connect(process.argv[1])' "$1/socket" & wait`)
  const [socket] = await once(server, 'connection')
  t.mock.timers.tick(200_000)
  await once(socket.resume(), 'close')
  assert.match(`${(await result).failure}`, /did not end within 200 s/)
})
