/** The release f7370257 trained the buffer of files/stopped/buffer.onnx, and signed swarm.json with 11 parameters. */
import assert from 'node:assert/strict'
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { makeFirstModel } from '../../../src/daemon/learner/first-model.ts'
import { withUnrecordedDefaults } from '../../../src/daemon/state/stored-defaults.ts'
import { withEditionOf } from '../../../src/settings/swarm-file/stored-description.ts'
import {
  decodeSwarmDescription,
  formatSwarmDescription,
  readSwarmFile,
} from '../../../src/settings/swarm-file/swarm-file.ts'

async function copyOfRun(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-exports-'))
  t.after(() => rm(folder, { recursive: true }))
  await cp(new URL('files/stopped', import.meta.url), folder, { recursive: true })
  return folder
}

async function found(folder: string, signal: AbortSignal, signed?: unknown) {
  const written = await readSwarmFile(join(folder, 'swarm.yaml'))
  const swarm = signed === undefined ? written : withUnrecordedDefaults(signed, written)
  const options = { data: folder, dataset: join(folder, 'data.npz'), backend: 'cpu', signal } as const
  return makeFirstModel(swarm, options)
}

test('a founder continues a run of 0.1.0 with the same parameters and the same id', async (t) => {
  const folder = await copyOfRun(t)
  const { document } = JSON.parse(await readFile(join(folder, 'swarm.json'), 'utf8'))
  const signed = decodeSwarmDescription(document.description)
  const { settings } = withEditionOf(signed, await found(folder, t.signal, signed))
  assert.equal(settings.modelFile.parameters, 11)
  assert.equal(formatSwarmDescription(settings), document.description)
})

test('a new swarm with the same file does not train the buffer', async (t) => {
  const folder = await copyOfRun(t)
  await rm(join(folder, 'swarm.json'))
  assert.equal((await found(folder, t.signal)).settings.modelFile.parameters, 8)
})
