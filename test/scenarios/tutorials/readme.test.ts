/** Runs the README's commands and programs in order, from the file itself, in zsh and on real daemons. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { root } from '../../harness/markdown.ts'
import {
  type Block,
  blocksOf,
  figuresIn,
  follow,
  makeReaderFolder,
  readLogs,
  warningsIn,
} from './follow-page.ts'

const blocks = blocksOf('README.md')

/** The blocks that another part of CI runs. `evidence` matches the place in `runner` that does so. */
const runElsewhere = [
  {
    block: /^sh\nnpm start\nnpm test\n$/,
    runner: '.ci/run',
    evidence: /^[^#\n]*npm start\b.*^[^#\n]*npm test\b/ms,
  },
  {
    block: /^ts\n.*medoid\.join\(/s,
    runner: 'test/scenarios/tensorflow/client.ts',
    evidence: /blocksOf\('README\.md'\)/,
  },
]

const blocksLike = (pattern: RegExp): Block[] =>
  blocks.filter(({ language, code }) => pattern.test(`${language}\n${code}`))

for (const { block, runner, evidence } of runElsewhere)
  test(`${runner} runs one block of the README`, () => {
    assert.equal(blocksLike(block).length, 1)
    assert.match(readFileSync(join(root, runner), 'utf8'), evidence)
  })

test('a block that nothing runs, a failure in the background and an invented output each fail a page', async (t) => {
  const folder = await makeReaderFolder()
  const followOne = (language: string, code: string) => follow([{ language, code }], folder, t.signal, 'zsh')
  assert.equal(await followOne('sh', 'echo a # b\n'), 'a # b\n')
  await assert.rejects(followOne('sh', 'false\ntrue\n'))
  await assert.rejects(followOne('ts', '// unused.ts\n'), /No command runs this block/)
  await assert.rejects(followOne('bash', 'true\n'), /No command runs this block/)
  await assert.rejects(followOne('sh', 'npx node missing.ts &\nwait\n'), /missing\.ts ended with 1/)
  await assert.rejects(followOne('text', 'Result\n'), /No command printed/)
})

test('in the other blocks, four daemons withstand an adversary that ruins averaging', async (t) => {
  const folder = await makeReaderFolder()
  const skipped = runElsewhere.flatMap(({ block }) => blocksLike(block))
  const printed = await follow(
    blocks.filter((block) => !skipped.includes(block)),
    folder,
    t.signal,
    'zsh',
  )
  const output = [printed, ...readLogs(folder)].join('\n')

  const daemons = figuresIn(readLogs(folder).join('\n'), /^done +30 steps, .*?accuracy ([\d.]+)/gm)
  assert.equal(daemons.length, 4, output)
  assert.ok(Math.min(...daemons) > 0.75, output)
  assert.match(output, /^attack +forged [1-9]/m)
  assert.match(printed, /^warning +FINDING_LEFT_OUT/m)
  assert.deepEqual(
    warningsIn(output).filter((line) => !line.includes('FINDING_LEFT_OUT')),
    [],
  )

  const [robust = 0, averaged = 1] = figuresIn(printed, /^\d +(?:LEARN with MDA|averaging) +([\d.]+)/gm)
  assert.ok(robust > 0.75 && averaged < 0.5, printed)
  t.diagnostic(`accuracy ${daemons} on daemons; simulated, ${robust} with MDA and ${averaged} with averaging`)
  assert.ok(existsSync(join(folder, 'results/accuracy.svg')))
})
