/** Runs the programs of docs/guides/library.md from the page. ../tensorflow/snippets.ts checks its JavaScript. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { blocksOf, follow, makeReaderFolder } from './follow-page.ts'

test('one program founds a swarm, one joins it by multiaddr, and one aggregates vectors', async (t) => {
  const blocks = blocksOf('docs/guides/library.md').filter(({ language }) => language !== 'js')
  const folder = await makeReaderFolder()
  const printed = await follow([...blocks, { language: 'sh', code: 'node median.ts' }], folder, t.signal)
  const [, accuracy, modelPath = 'none'] = /^Accuracy (\S+)\. The model is in (.+)/m.exec(printed) ?? []
  assert.ok(Number(accuracy) > 0.5, printed)
  assert.ok(existsSync(resolve(folder, modelPath)), printed)
  assert.match(printed, /^round 3: 0\.\d/m)
  assert.match(printed, /\[ 2, 2 \]/)
})
