import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

async function runBatch(...bodies: string[]) {
  await using folder = await makeTemporaryDirectory('medoid-batch-')
  const files = bodies.map((body, i) => {
    const head = "import { after, before, beforeEach, test } from 'node:test'"
    writeFileSync(join(folder.path, `${i}.mjs`), `${head}\nconst say = console.error\n${body}`)
    return `${i}.mjs`
  })
  const words = [join(import.meta.dirname, 'batch.ts'), ...files]
  return spawnSync(process.execPath, words, { cwd: folder.path, env: {}, encoding: 'utf8' })
}

test('the hooks, variables and directory of a file do not reach the next one', async () => {
  const { status, stderr } = await runBatch(
    `process.env.LEFT = 'left'
    await new Promise((resolve) => setTimeout(resolve, 1))
    beforeEach(() => say('hook'))
    after(() => say('end'))
    test('first', () => process.chdir('/'))`,
    "after(() => say('second end')); test('second', () => say(process.env.LEFT))",
    "test('third', () => say('third'))",
  )
  assert.deepEqual([status, stderr], [0, 'hook\nend\nundefined\nsecond end\nthird\n'])
})

for (const [kind, body] of Object.entries({
  'a test': "test('a', () => missing())",
  'the loading of a file': 'missing()',
  'a hook before the tests': "before(() => missing()); test('a', () => {})",
  'a hook after the tests': "after(() => missing()); test('a', () => {})",
  'a promise that nobody awaits': "test('a', () => { Promise.resolve().then(() => missing()) })",
}))
  test(`an error in ${kind} fails the batch`, async () => {
    const { status, stdout, stderr } = await runBatch("test('b', () => {})", body, "test('c', () => {})")
    assert.notEqual(status, 0)
    assert.match(stdout + stderr, /missing is not defined/)
  })
