/** A baseline, a personalised model and `doctor` leave the user's files alone, and medoid never puts one back. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readFile, realpath, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { onLoopback } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, temporaryDirectory } from './daemons.ts'

/** Makes a project whose script, which has an absolute path, runs `inRound` in each round. */
async function makeProject(inRound: (project: string) => string) {
  const project = await realpath(await temporaryDirectory())
  const at = (path: string) => join(project, path)
  const script = `import { execSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const model = { w: new Float32Array(1) }
const measure = () => ({ samples: 20, loss: 9 - model.w[0] })
const swarm = await medoid.join(model, { evaluate: measure, validate: () => measure() })
while (await swarm.receive()) {
  ${inRound(project)}
  model.w[0] += 1
  await swarm.send({ samples: 20 })
}`
  await writeFile(at('train.mjs'), script)
  await initScriptFile(at('swarm.yaml'), 'n=1', 'f=0', 'training.steps=2')
  const options = [
    '--data',
    'state',
    '--trainer',
    `'${process.execPath}' '${at('train.mjs')}'`,
    ...onLoopback,
  ]
  return {
    at,
    read: (path: string) => readFile(at(path), 'utf8'),
    async run(...words: readonly string[]) {
      const medoid = new MedoidProcess(project, ...words, ...options)
      return (await medoid.succeeds()) + medoid.errors
    },
  }
}

test("extra starts write only to their copies, also beside the script's source", async () => {
  const { at, read, run } = await makeProject(
    () => `for (const path of ['best', 'state/best', import.meta.dirname + '/beside', 'of-' + medoid.phase])
    writeFileSync(path, medoid.phase)`,
  )
  const output = (await run('up', '--swarm', 'swarm.yaml')) + (await run('doctor'))

  assert.ok(existsSync(at('state/own.safetensors')))
  for (const path of ['best', 'state/best', 'beside']) assert.equal(await read(path), 'swarm')
  for (const phase of ['alone', 'own', 'doctor']) assert.ok(!existsSync(at(`of-${phase}`)))
  assert.doesNotMatch(output, /MODEL_TRAINER_/)
})

test('an edit during a baseline stays, and is named', async () => {
  const { read, run } = await makeProject(
    (project) => `execSync('echo ' + medoid.phase + ' > ${project}/notes.md')`,
  )

  assert.match(await run('up', '--swarm', 'swarm.yaml'), /MODEL_TRAINER_LEFT_COPY.*notes\.md/)
  assert.equal(await read('notes.md'), 'own\n')
})

test('a baseline ends before it overwrites a result by its absolute path', async () => {
  const { read, run } = await makeProject((project) => `writeFileSync('${project}/best', medoid.phase)`)

  assert.match(await run('up', '--swarm', 'swarm.yaml'), /no verdict.*CLIENT_LEFT_COPY/)
  assert.equal(await read('best'), 'swarm')
})

test('the backup of an earlier release is named, and neither restored nor deleted', async () => {
  const { at, read, run } = await makeProject(() => '')
  const backup = 'state/medoid-backup-a1b2c3'
  const copy = join(backup, 'files', at('best'))
  const manifest = { folder: at('.'), restores: true, isPrivate: false, files: [{ path: at('best') }] }
  await mkdir(dirname(at(copy)), { recursive: true })
  await writeFile(at(copy), 'swarm')
  await writeFile(at(`${backup}/lock`), '')
  await writeFile(at('best'), 'alone')
  await writeFile(at(`${backup}/manifest.json`), JSON.stringify(manifest))

  assert.match(await run('up', '--swarm', 'swarm.yaml'), /MODEL_TRAINER_OLD_BACKUP.*medoid-backup-a1b2c3/)
  assert.deepEqual([await read('best'), await read(copy)], ['alone', 'swarm'])
})
