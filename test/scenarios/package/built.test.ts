/** Users run the bundles of dist/, as do the daemons of test/scenarios/e2e. `npm test` builds them first. */
import assert from 'node:assert/strict'
import { isAscii } from 'node:buffer'
import { execFile } from 'node:child_process'
import { mkdir, mkdtempDisposable, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'

const clone = join(import.meta.dirname, '../../..')

/** This variable would move the cache of compiled code. */
const env = { ...process.env, NODE_COMPILE_CACHE: undefined }

/** Makes a user's project that has medoid among its packages. */
async function project(files: Readonly<Record<string, string>>) {
  const folder = await mkdtempDisposable(join(tmpdir(), 'medoid-built-'))
  await mkdir(join(folder.path, 'node_modules'))
  await symlink(clone, join(folder.path, 'node_modules/medoid'))
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder.path, name), text)
  const node = async (...words: string[]) =>
    (await promisify(execFile)(process.execPath, words, { cwd: folder.path, env })).stdout
  return { ...folder, node, medoid: (...words: string[]) => node(join(clone, 'bin/medoid.js'), ...words) }
}

const rule = `import { ownRule } from 'medoid'
export const rule = ownRule({ name: 'first', aggregate: (vectors) => vectors[0] })`

test('the entry points share their classes', async () => {
  await using user = await project({
    'program.mjs': `import { CodedError } from 'medoid'
      import { defineScenario } from 'medoid/lab'
      import { parseProtocol } from 'medoid/protocol'
      for (const refuse of [() => parseProtocol('none'), () => defineScenario({ defaults: 'plain', name: 'bad', n: -1 })])
        try { refuse() } catch (error) { console.log(error instanceof CodedError) }`,
  })
  assert.equal(await user.node('program.mjs'), 'true\ntrue\n')
})

test('the bundles are ASCII, which Node.js loads without a conversion', async () => {
  const folder = join(clone, 'dist/chunks')
  const chunks = (await readdir(folder)).filter((name) => name.endsWith('.mjs'))

  assert.ok(chunks.length > 0)
  for (const name of chunks) assert.ok(isAscii(await readFile(join(folder, name))), name)
})

test('the command line caches its compiled code in dist/', async () => {
  await using user = await project({})
  const cache = join(clone, 'dist/compile-cache')
  await rm(cache, { recursive: true, force: true, maxRetries: 3 })
  await user.medoid('--version')
  const entries = await readdir(cache, { recursive: true, withFileTypes: true })
  assert.ok(entries.some((entry) => entry.isFile()))
})

test('a scenario that imports medoid runs in processes of the command line', async () => {
  await using user = await project({
    'rule.mjs': rule,
    'scenario.mjs': `import { defineScenario } from 'medoid/lab'
      import { rule } from './rule.mjs'
      export const scenario = defineScenario({
        defaults: 'plain',
        name: 'built', n: 4, f: 0, seed: [1, 2], outsideProof: true,
        task: { data: 'quadratic', dimension: 3 }, training: { steps: 2 }, agreement: { rule },
      })`,
  })
  const printed = await user.medoid('simulate', 'scenario.mjs', '--jobs', '2', '--no-page')
  assert.match(printed, /first, seed 1: done.*^1 +first +loss \d/ms)
})

test('a daemon starts libp2p and the thread of its learner, and trains by a rule that imports medoid', async () => {
  const rows = Array.from({ length: 60 }, (_, i) => `${i},${i < 30 ? 'no' : 'yes'}\n`)
  await using user = await project({ 'rule.mjs': rule, 'a.csv': `age,label\n${rows.join('')}` })
  const settings = ['n=1', 'f=0', 'model=table', 'task.data=own', 'data.kind=table', 'training.steps=2']
  await user.medoid(
    'init',
    'swarm.yaml',
    '--rule',
    'rule.mjs',
    ...settings.flatMap((text) => ['--set', text]),
  )
  await user.medoid(
    ...['up', '--swarm', 'swarm.yaml', '--rule', 'rule.mjs', '--outside-proof', '--dataset', 'a.csv'],
    ...['--listen', '/ip4/127.0.0.1/tcp/0', '--backend', 'cpu', '--no-baseline', '--no-page'],
    ...['--report', 'report.json'],
  )
  const { step, evaluation } = JSON.parse(await readFile(join(user.path, 'report.json'), 'utf8'))
  assert.equal(step, 2)
  assert.ok(evaluation.accuracy > 0.8, `the accuracy is ${evaluation.accuracy}`)
})
