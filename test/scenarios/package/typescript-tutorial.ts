/**
 * Types docs/start/typescript.md into zsh in an empty folder, and installs its packages from the registry.
 * Packing takes longer than all the rest, so `run` passes the result of its own `npm pack` as TARBALL.
 * The WebGPU step needs a driver, so run this file under test/harness/lavapipe.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { root } from '../../harness/markdown.ts'
import { startBrowser } from '../../unit/results/dashboard/browser.ts'
import { temporaryDirectory } from '../e2e/daemons.ts'
import { checkPrivateLayers } from '../tensorflow/private-layers.ts'
import { blocksOf, figuresIn, fileNameOf, follow, readLogs, warningsIn } from '../tutorials/follow-page.ts'
import { checkClientOnWebgpu } from './webgpu-client.ts'

const blocks = blocksOf('docs/start/typescript.md')

test('the tutorial shows the files of examples/tutorial as they are', () => {
  const shown = blocks.filter(fileNameOf)
  assert.deepEqual(shown.map(fileNameOf), [
    'model.ts',
    'train.ts',
    'reverse.ts',
    'compare.yaml',
    'predict.ts',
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
  t.diagnostic(`accuracy ${alone} alone, and ${correct / 500} for the loaded personalised model`)
  assert.ok(alone > 0.7 && correct / 500 > 0.7, output)
  const founderLog = readFileSync(join(folder, 'digits/founder.log'), 'utf8')
  const [together, , own] = figuresIn(founderLog, /(0\.\d{3}) \(0\.\d\d to /g)
  assert.deepEqual([together, own], [founder, correct / 500], output)
  assert.match(logs, /^attack +forged [1-9]/m)
  assert.match(logs, /^record .*: [45] vouch for this model/m)
  assert.match(founderLog, /FINDING_FORGED_MODEL/)
  assert.deepEqual(
    warningsIn(output).filter((line) => !/FINDING_(?:FORGED_MODEL|LEFT_OUT|OVERSIZED)/.test(line)),
    [],
  )

  const [robust = 0, averaged = 1] = figuresIn(printed, /^\d +(?:MDA|averaging) +([\d.]+)/gm)
  t.diagnostic(`simulated, ${robust} with MDA and ${averaged} with averaging`)
  assert.ok(robust > 0.7 && averaged < 0.5, printed)
  assert.ok(existsSync(join(folder, 'digits/results/accuracy.svg')))

  assert.match(printed, /^Training on partition 1, with the backend webgpu$/m)
  assert.match(printed, /^medoid: warning: WebGPU computes on the CPU, with the adapter llvmpipe/m)
  assert.ok(onWebgpu > 0.7, printed)
  // Rounding may decide a close prediction differently.
  assert.ok(Math.abs(correctOnWebgpu - correct) <= 1, printed)

  const project = join(folder, 'digits')
  await t.test('git stages only the sources of the project', async () => {
    const git = (...words: string[]) => promisify(execFile)('git', words, { cwd: project })
    await git('init')
    const { stdout } = await git('ls-files', '--others', '--exclude-standard')
    const isSource = (file: string) => /^(?:[\w-]+\.(?:ts|yaml|json)|\.gitignore)$/.test(file)
    assert.deepEqual(
      stdout
        .trim()
        .split('\n')
        .filter((file) => !isSource(file)),
      [],
    )
  })

  await cp(join(import.meta.dirname, 'programs'), project, { recursive: true })
  const node = (...words: string[]) => promisify(execFile)(process.execPath, words, { cwd: project })

  await t.test('plain TensorFlow.js in a browser predicts as the personalised model did', async () => {
    const { images, labels } = JSON.parse((await node('print-digits.mjs')).stdout)
    const predicted = await predictInBrowser(project, images)
    assert.equal(predicted.filter((digit, i) => digit === labels[i]).length, correct)
  })

  await t.test('the balanced loss trains on WebGPU as on the CPU', async () => {
    const { stdout, stderr } = await node('--import', './use-webgpu.ts', 'balanced-loss.mjs')
    const { webgpu, cpu } = JSON.parse(stdout) as Record<'webgpu' | 'cpu', number[]>
    assert.ok(cpu.length > 20 && cpu.length === webgpu.length)
    for (const [i, value] of cpu.entries()) assert.ok(Math.abs(value - Number(webgpu[i])) < 1e-4, stdout)
    assert.equal(
      stderr
        .match(/medoid: warning: .*/g)
        ?.join()
        .replace(/.*\. /, ''),
      "Remove the last layer's softmax.",
    )
  })

  await t.test('the client reads tensors on WebGPU, and notices its errors', (t) =>
    checkClientOnWebgpu(t, project),
  )

  await t.test('a private script trains on WebGPU', async (t) => {
    const program = join(project, 'private-layers.mjs')
    await cp(join(import.meta.dirname, '../tensorflow/programs/private-layers.mjs'), program)
    await checkPrivateLayers(t, 'webgpu', ['--import', join(project, 'use-webgpu.ts'), program])
  })
})

/** Serves the project on this machine, and returns the digit that its saved model sees in each image. */
async function predictInBrowser(project: string, images: number[][]): Promise<number[]> {
  const files = ['/node_modules/@tensorflow/tfjs/dist/tf.min.js', '/web/model.json', '/web/weights.bin']
  await using server = createServer(({ url = '' }, response) => {
    if (files.includes(url)) response.end(readFileSync(join(project, url)))
    else response.setHeader('content-type', 'text/html').end(`<script src="${files[0]}"></script>`)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  await using browser = await startBrowser()
  const page = await browser.newPage()
  await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)
  return await page.evaluate(`tf.loadLayersModel('web/model.json').then((model) =>
    model.predict(tf.tensor(${JSON.stringify(images)})).argMax(1).array())`)
}
