/**
 * `npm run test:isolation`: the built medoid reaches only its members, and writes only where docs/guides/privacy.md says. It
 * needs strace, and what namespaces.ts needs. The namespace has no route, so no packet leaves it.
 *
 * ONNX Runtime is silent if it sees a variable of a CI system. So the programs get only the variables below.
 */
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { TestNetwork } from './namespaces.ts'
import { type Trace, trace } from './system-calls.ts'

const clone = await realpath(join(import.meta.dirname, '../../..'))
const root = await realpath(await mkdtemp(join(tmpdir(), 'medoid-isolation-')))
const [cwd, home, temporary] = ['work', 'home', 'tmp'].map((name) => join(root, name)) as [
  string,
  string,
  string,
]
for (const directory of [cwd, home, temporary]) await mkdir(directory)
const network = await TestNetwork.create()
after(async () => {
  await network.close()
  await rm(root, { recursive: true })
})

/** The places that the manual names, by its words. */
const places = {
  '`.medoid`': join(cwd, '.medoid'),
  '`TMPDIR`': temporary,
  '`/dev/shm`': '/dev/shm',
  '`dist/compile-cache`': join(clone, 'dist/compile-cache'),
}

async function run(words: readonly string[], variables = {}): Promise<Trace> {
  const env = {
    PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
    HOME: home,
    TMPDIR: temporary,
    ...variables,
  }
  const result = await trace(network.hub, [process.execPath, ...words], {
    cwd,
    env,
    log: join(root, 'calls'),
  })
  assert.equal(result.code, 0, result.output)
  return result
}

const medoid = (line: string, variables = {}) =>
  run([join(clone, 'bin/medoid.js'), ...line.split(' ')], variables)

/** Returns what a run did beyond its members and its own directories. */
function beyond({ targets, written }: Trace): string[] {
  const allowed = [...Object.values(places), '/dev/null', '/dev/tty', '/proc/self']
  const isOwn = (path: string) => allowed.some((place) => `${path}/`.startsWith(`${place}/`))
  // A look-up goes to port 53, also on loopback, or to the socket of a local resolver.
  const isMember = (target: string) => /^127\.0\.0\.1:(?!53$)/.test(target)
  return [
    ...targets.filter((target) => !isMember(target) && !isOwn(target)).map((target) => `reaches ${target}`),
    ...written.filter((path) => !isOwn(path)).map((path) => `writes ${path}`),
  ]
}

const rows = Array.from({ length: 400 }, (_, i) => `${i / 4},${Number(i >= 200)}`)
await writeFile(join(cwd, 'a.csv'), ['age,label', ...rows].join('\n'))
await writeFile(join(cwd, 'facts.yaml'), 'data: {kind: table, classes: [0, 1], scales: {age: [50, 30]}}')
await medoid(
  'init s.yaml --private --records 360 --facts facts.yaml --set training.steps=2 --set n=2 --set f=0',
)

// The telemetry first posts nine seconds after the runtime's start, so each learner's thread pauses for longer.
const preload = `
  const { dlopen } = process
  process.dlopen = (module, ...rest) => {
    if (process.env.TELEMETRY === 'on') delete process.env.ORT_DISABLE_TELEMETRY
    dlopen(module, ...rest)
    const { initOrtOnce } = module.exports
    if (initOrtOnce === undefined || require('node:worker_threads').isMainThread) return
    module.exports.initOrtOnce = (...call) => {
      initOrtOnce(...call)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15_000)
    }
  }`
await writeFile(join(root, 'preload.cjs'), preload)
const rehearse = (TELEMETRY: string) =>
  medoid(`rehearse --swarm s.yaml --no-baseline${' --dataset a.csv'.repeat(2)}`, {
    NODE_OPTIONS: `--require=${join(root, 'preload.cjs')}`,
    TELEMETRY,
  })

test('the manual names the places that this test allows', async () => {
  const manual = await readFile(join(clone, 'docs/guides/privacy.md'), 'utf8')
  for (const words of Object.keys(places)) assert.ok(manual.includes(words), words)
})

test('a private rehearsal reaches only its members, and writes only to its own directories', async () => {
  const result = await rehearse('as medoid leaves it')
  assert.ok(result.targets.some((target) => target.startsWith('127.0.0.1:')))
  assert.ok(result.written.some((path) => path.endsWith('model.safetensors')))
  assert.deepEqual(beyond(result), [])
})

test('so do the commands that run a model outside a daemon', async () => {
  for (const line of ['model mlp --engine cpu', 'predict .medoid/rehearsal/run-1/peer-1 a.csv'])
    assert.deepEqual(beyond(await medoid(line)), [], line)
})

test('so does the library, in a worker thread with its own copy of the environment', async () => {
  const program = `
    import { isMainThread, Worker } from 'node:worker_threads'
    if (isMainThread) new Worker(import.meta.filename)
    else {
      const { startLearner } = await import('${pathToFileURL(join(clone, 'dist/index.js'))}')
      const training = { seed: 1, batch: 8, schedule: { rate: 0.1 } }
      const learner = await startLearner({ model: 'mlp', backend: 'cpu', data: { source: 'mnist' }, ...training })
      console.log('trains on', learner.summary.backend)
      await learner.close()
    }`
  await writeFile(join(cwd, 'program.mjs'), program)
  const result = await run(['program.mjs'])
  assert.match(result.output, /trains on onnxruntime on cpu/)
  assert.deepEqual(beyond(result), [])
})

test('the same rehearsal fails this test if the telemetry is on', async (t) => {
  const found = beyond(await rehearse('on'))
  t.diagnostic(found.filter((line) => line.startsWith('reaches')).join(', '))
  assert.ok(found.some((line) => line.endsWith('deviceid')))
  assert.ok(found.some((line) => line.startsWith('reaches')))
})
