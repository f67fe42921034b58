/**
 * Types docs/start/typescript.md into zsh in an empty folder, and installs its packages from the registry.
 * Packing takes longer than all the rest, so `run` passes the result of its own `npm pack` as TARBALL.
 * The WebGPU step needs a driver, so run this file under test/harness/lavapipe.
 */
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { root } from '../../harness/markdown.ts'
import { temporaryDirectory } from '../e2e/daemons.ts'
import { blocksOf, figuresIn, fileNameOf, follow, readLogs, warningsIn } from '../tutorials/follow-page.ts'

const blocks = blocksOf('docs/start/typescript.md')

test('the tutorial shows the files of examples/tutorial as they are', () => {
  const shown = blocks.filter(fileNameOf)
  assert.deepEqual(shown.map(fileNameOf), [
    'model.ts',
    'train.ts',
    'reverse.ts',
    'predict.ts',
    'compare.yaml',
  ])
  for (const block of shown)
    assert.equal(block.code, readFileSync(join(root, `examples/tutorial/${fileNameOf(block)}`), 'utf8'))
})

test('a new project trains a TensorFlow.js model under attack, and the loaded model is accurate', async (t) => {
  const { TARBALL } = process.env
  const preamble = `CLONE='${root}'
    export npm_config_offline=false npm_config_prefer_offline=true npm_config_audit=false npm_config_fund=false\n`
  // The reader has copied the files. ../tensorflow/client.ts runs the block with the native binding.
  const typed = blocks
    .filter((block) => !fileNameOf(block) && !block.code.includes('tfjs-node-gpu'))
    .map(({ language, code }) => ({
      language,
      code: TARBALL ? code.replace(/^npm pack .*\n/m, 'cp "$TARBALL" .\n') : code,
    }))
  const folder = await temporaryDirectory()
  const printed = await follow([{ language: 'sh', code: preamble }, ...typed], folder, t.signal, 'zsh')
  const logs = readLogs(folder).join('\n')
  const output = printed + logs

  const [alone = 0, founder = 0, onWebgpu = 0] = figuresIn(printed, /Final accuracy (\S+)/g)
  const [correct = 0, correctOnWebgpu = 0] = figuresIn(printed, /^(\d+) of 500 predictions are right/gm)
  t.diagnostic(`accuracy ${alone} alone, and ${correct / 500} for the swarm's loaded model`)
  assert.ok(alone > 0.7 && correct / 500 > 0.7, output)
  assert.equal(correct / 500, founder, output)
  assert.match(logs, /^attack +forged [1-9]/m)
  assert.match(logs, /^record .*: [34] vouch for this model/m)
  assert.match(readFileSync(join(folder, 'digits/founder.log'), 'utf8'), /FINDING_(?:LEFT_OUT|OVERSIZED)/)
  assert.deepEqual(
    warningsIn(output).filter((line) => !/FINDING_(?:LEFT_OUT|OVERSIZED)/.test(line)),
    [],
  )

  const [robust = 0, averaged = 1] = figuresIn(printed, /^\d +(?:median|averaging) +([\d.]+)/gm)
  t.diagnostic(`simulated, ${robust} with the median and ${averaged} with averaging`)
  assert.ok(robust > 0.7 && averaged < 0.5, printed)
  assert.ok(existsSync(join(folder, 'digits/results/accuracy.svg')))

  assert.match(printed, /^Training on the backend webgpu$/m)
  assert.ok(onWebgpu > 0.7, printed)
  // Rounding may decide a close prediction differently.
  assert.ok(Math.abs(correctOnWebgpu - correct) <= 1, printed)
})
