/** `privateStep` on the plain backend and on the native binding. package/typescript-tutorial.ts adds WebGPU. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { root } from '../../harness/markdown.ts'
import { Medoid, onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { blocksOf } from '../tutorials/follow-page.ts'
import { checkPrivateLayers } from './private-layers.ts'
import { makeProject, nodeCommand } from './project.ts'

const project = await makeProject()
const [program, native] = [join(project, 'private-layers.mjs'), join(project, 'use-native.mjs')]
await writeFile(native, "import '@tensorflow/tfjs-node-gpu'\n")

test('the privacy guide shows parts of examples/private/train.ts as they are', async () => {
  const [script = assert.fail()] = blocksOf('docs/guides/privacy.md')
  const example = await readFile(join(root, 'examples/private/train.ts'), 'utf8')
  assert.match(script.code, /privateStep/)
  for (const part of script.code.split('\n\n')) assert.ok(example.includes(part), part)
})

test('on the plain backend', (t) => checkPrivateLayers(t, 'cpu', [program]))

test('on the native binding', (t) => checkPrivateLayers(t, 'tensorflow', ['--import', native, program]))

test("loadWeights loads a private model with BatchNorm, but only onto the training's statistics", async () => {
  const medoid = async (...words: string[]) => {
    const command = new Medoid(words, { cwd: project })
    await command.succeeds()
    return command.errors
  }
  const load = (mean: string) =>
    spawnSync(process.execPath, ['private-statistics.mjs', mean, 'a/model.safetensors'], {
      cwd: project,
      encoding: 'utf8',
    })

  await medoid(
    'init',
    'a.yaml',
    '--script',
    '--private',
    '--data',
    'a',
    ...setFlags(['n=1', 'f=0', 'training.steps=2']),
  )
  const trainer = ['--trainer', nodeCommand('private-statistics.mjs'), '--ledger', 'a.ledger']
  const log = await medoid('up', '--swarm', 'a.yaml', '--data', 'a', ...trainer, ...onLoopback)

  const { stdout, stderr } = load('3')
  assert.equal(stdout.trim(), log.match(/predicted \S+/)?.[0], stderr)
  assert.doesNotMatch(stderr, /medoid: warning/)
  assert.match(load('0').stderr, /No file has the tensor 0\.moving_mean, .* If the training was private/)
})
