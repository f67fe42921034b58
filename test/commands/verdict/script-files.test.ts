import assert from 'node:assert/strict'
import { appendFile, mkdir, readdir, readFile, rm, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { keepScriptFiles } from '../../../src/commands/verdict/script-files.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

test('files that a run alone overwrites or removes are kept and named, and no others', async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const at = (...names: string[]) => join(folder.path, ...names)
  for (const name of ['state', 'out']) await mkdir(at(name))
  for (const name of ['state/identity.key', 'state/own', 'out/best.pt', 'last.pt', 'log', 'notes'])
    await writeFile(at(name), 'swarm')
  const warnings: string[] = []
  const keep = () => keepScriptFiles(folder.path, at('state'), (text) => warnings.push(text))
  {
    await using _copies = await keep()
    await appendFile(at('log'), ' alone')
    await writeFile(at('state/own'), 'alone')
  }
  assert.deepEqual([warnings.length, await readdir(at('state'))], [0, ['identity.key', 'own']])
  {
    await using _copies = await keep()
    await writeFile(at('out/best.pt'), 'alone')
    await rm(at('last.pt'))
  }
  const kept = at('state', `${warnings}`.match(/overwritten-\w+/)?.[0] ?? '')
  assert.deepEqual((await readdir(kept, { recursive: true })).sort(), ['last.pt', 'out', 'out/best.pt'])
  assert.equal(await readFile(join(kept, 'out/best.pt'), 'utf8'), 'swarm')
  assert.match(`${warnings}`, /^MODEL_TRAINER_OVERWROTE.*out\/best\.pt/)
})

test("in a state directory that is the working directory, only the script's files count", async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const write = async (text: string) => {
    for (const name of ['identity.key', 'own.safetensors', 'final.pt'])
      await writeFile(join(folder.path, name), text)
  }
  const warnings: string[] = []
  await write('swarm')
  {
    await using _copies = await keepScriptFiles(folder.path, folder.path, (text) => warnings.push(text))
    await write('alone')
  }
  assert.match(`${warnings}`, /results: final\.pt\. /)
})

test("a run without a member keeps the files of one nearby, and names a killed run's copies first", async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const at = (...names: string[]) => join(folder.path, ...names)
  await mkdir(at('state/overwritten-killed'), { recursive: true })
  await utimes(at('state/overwritten-killed'), 1, 1)
  for (const name of ['state/identity.key', 'state/model.safetensors', 'final.pt'])
    await writeFile(at(name), 'swarm')
  const warnings: string[] = []
  {
    await using _copies = await keepScriptFiles(folder.path, at('none'), (text) => warnings.push(text))
    await writeFile(at('final.pt'), 'rehearsal')
  }
  const [first, second = ''] = `${warnings}`.match(/overwritten-\w+/g) ?? []
  assert.equal(first, 'overwritten-killed')
  assert.equal(await readFile(at('state', second, 'final.pt'), 'utf8'), 'swarm')
})
