/** Runs the programs of docs/guides/library.md from the page. ../tensorflow/snippets.ts checks its JavaScript. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { folderOf, newestRelease, versionOf } from '../../releases/releases.ts'
import { type Block, blocksOf, fileNameOf, follow, makeReaderFolder } from './follow-page.ts'

const today = blocksOf('docs/guides/library.md').filter(({ language }) => language !== 'js')

/** Returns the program as the newest release's guide had it. */
function asReleased(block: Block): Block {
  const name = fileNameOf(block)
  const path = name && folderOf(newestRelease, 'guides', name)
  return path && existsSync(path) ? { ...block, code: readFileSync(path, 'utf8') } : block
}

test('one program founds a swarm, one joins it by multiaddr, and one aggregates vectors', (t) =>
  checkPrograms(today, t))

test(`the programs of ${versionOf(newestRelease)} still run`, (t) => checkPrograms(today.map(asReleased), t))

async function checkPrograms(blocks: readonly Block[], t: TestContext): Promise<void> {
  const folder = await makeReaderFolder()
  const printed = await follow([...blocks, { language: 'sh', code: 'node median.ts' }], folder, t.signal)
  const [, accuracy, modelPath = 'none'] = /^Accuracy (\S+)\. The model is in (.+)/m.exec(printed) ?? []
  assert.ok(Number(accuracy) > 0.5, printed)
  assert.ok(existsSync(resolve(folder, modelPath)), printed)
  assert.match(printed, /^round 3: 0\.\d/m)
  assert.match(printed, /\[ 2, 2 \]/)
}
