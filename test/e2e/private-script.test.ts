/** A real daemon of a private swarm, with a script. test/pytorch has the real mechanism. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { nodeTrainer } from '../model/trainer/line-trainer.ts'

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const script = `${JSON.stringify(process.execPath)} ${JSON.stringify(pathOf('../model/trainer/private.ts'))}`
const plain = {
  n: 1,
  f: 0,
  training: { steps: 3, scriptMomentum: 0 },
  agreement: { protocol: 'local-steps' },
}
const settings = { ...plain, privacy: { epsilon: 3 } }

async function up(t: TestContext, swarm: object, trainer: string) {
  const cwd = await mkdtemp(join(tmpdir(), 'medoid-private-script-'))
  t.after(() => rm(cwd, { recursive: true }))
  await writeFile(join(cwd, 'swarm.yaml'), JSON.stringify(swarm))
  await writeFile(join(cwd, 'records'), '')
  const options = ['--data=state', '--dataset=records', '--report=report.json', '--no-page', '--threads=1']
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [
      pathOf('../../src/cli.ts'),
      'up',
      '--swarm=swarm.yaml',
      '--listen=/ip4/127.0.0.1/tcp/0',
      ...options,
      `--trainer=${trainer}`,
    ],
    { cwd, encoding: 'utf8', env: { ...process.env, MEDOID_LEDGERS: join(cwd, 'ledgers') } },
  )
  return { status, output: stdout + stderr, read: (name: string) => readFile(resolve(cwd, name), 'utf8') }
}

const parseLines = (text: string) =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))

test('a script that dies gets no unpaid step and no second count, and its figures are not saved', async (t) => {
  const { status, output, read } = await up(t, settings, script)
  assert.equal(status, 0, output)
  assert.match(output, /the trainer runs again/)
  const { privacy } = JSON.parse(await read('report.json'))
  assert.deepEqual([privacy.isDeclared, privacy.steps, privacy.plannedSteps], [true, 30, 30])
  const [, { counts, noise }] = parseLines(await read(privacy.ledger))
  assert.ok(counts[0] !== 1000 && Math.abs(counts[0] - 1000) < 60)
  assert.deepEqual(
    parseLines(await read('state/requests')).map((request) => request.privacy),
    new Array(30).fill({ sampling: 0.1, noise, clip: 1, records: counts[0], steps: 1 }),
  )
  assert.doesNotMatch(await read('state/model.safetensors'), /0\.125/)
})

test('a script and a swarm must both be private, and a private script has no buffers', async (t) => {
  for (const [swarm, trainer, error] of [
    [settings, nodeTrainer(0), /PRIVACY_UNSUPPORTED.*private_gradient/],
    [plain, script, /PRIVACY_NOT_OFFERED/],
    [settings, `${script} buffer`, /MODEL_TRAINER_BAD_MESSAGE.*no buffers/],
  ] as const) {
    const { status, output, read } = await up(t, swarm, trainer)
    assert.equal(status, 1)
    assert.match(output, error)
    await assert.rejects(read('state/requests'), { code: 'ENOENT' })
  }
})
