/** Runs the TypeScript tutorial and the programs of LIBRARY.md from their pages, on real daemons. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { root } from '../../harness/markdown.ts'
import { blocksOf, figuresIn, fileNameOf, follow, makeReaderFolder, readLogs } from './follow-page.ts'

const tutorial = blocksOf('docs/start/typescript.md')

test('the tutorial shows the files of examples/tutorial as they are', () => {
  const shown = tutorial.filter(({ language }) => language === 'ts')
  assert.deepEqual(shown.map(fileNameOf), ['train.ts', 'reverse.ts', 'peer.ts'])
  for (const block of shown)
    assert.equal(block.code, readFileSync(join(root, `examples/tutorial/${fileNameOf(block)}`), 'utf8'))
})

test("the tutorial's scripts and embedded peer learn one model, under an attack that ruins averaging", async (t) => {
  const folder = await makeReaderFolder()
  symlinkSync(join(root, 'examples'), join(folder, 'examples'))
  const printed = await follow(tutorial, folder, t.signal)
  const logs = readLogs(folder).join('\n')
  const output = printed + logs

  const alone = figuresIn(printed, /^final accuracy (\S+)/gm)
  const daemons = figuresIn(logs, /^done +10 steps, .*?accuracy ([\d.]+)/gm)
  const embedded = figuresIn(printed, /^embedded accuracy (\S+)/gm)
  assert.deepEqual([alone.length, daemons.length, embedded.length], [1, 2, 1], output)
  assert.ok(Math.min(...alone, ...daemons, ...embedded) > 0.7, output)
  assert.match(logs, /^record .*: 3 vouch for this model/m)
  assert.doesNotMatch(logs, /FINDING_UPDATES/)
  const [averaged = Number.NaN] = figuresIn(printed, /^Result: .* got ([\d.]+)/gm)
  assert.ok(averaged < 0.5, output)
  assert.doesNotMatch(printed, /start the real swarm/)
  assert.ok(existsSync(join(folder, 'my-swarm/.medoid/founder/model.safetensors')))
})

test('the programs of LIBRARY.md aggregate vectors, and found a swarm', async (t) => {
  const code = `node median.ts
    npx medoid init swarm.yaml --set n=1 --set f=0 --set training.steps=3
    node found.ts`
  const blocks = [...blocksOf('docs/guides/library.md'), { language: 'sh', code }]
  const printed = await follow(blocks, await makeReaderFolder(), t.signal)
  assert.match(printed, /\[ 2, 2 \].*join at \[\s+'\/ip4\/127.*\naccuracy 0\.[5-9]/s)
})
