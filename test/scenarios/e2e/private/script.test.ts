/** A real daemon of a private swarm, with a script. test/pytorch has the real mechanism. */

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { onLoopback, testedCli } from '../../../harness/medoid-process.ts'
import { nodeTrainer } from '../../../unit/model/trainer/line-trainer.ts'
import { initScriptFile, MedoidProcess } from '../daemons.ts'

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const script = `${JSON.stringify(process.execPath)} ${JSON.stringify(pathOf('../../../unit/model/trainer/private.ts'))}`
const plain = ['n=1', 'f=0', 'training.steps=3']
const settings = [...plain, 'privacy.epsilon=3']
const options = ['--swarm=swarm.yaml', '--data=state', '--dataset=records', '--report=report.json']
const quiet = ['--listen=/ip4/127.0.0.1/tcp/0', '--no-page', '--threads=1']

async function site(t: TestContext, swarm: readonly string[]) {
  const cwd = await mkdtemp(join(tmpdir(), 'medoid-private-script-'))
  t.after(() => rm(cwd, { recursive: true }))
  await initScriptFile(join(cwd, 'swarm.yaml'), ...swarm)
  await writeFile(join(cwd, 'records'), '')
  /** Runs the daemon until it ends, and kills it if its script hangs. */
  const up = async (trainer: string) => {
    const child = spawn(process.execPath, [testedCli, 'up', ...options, ...quiet, `--trainer=${trainer}`], {
      cwd,
      signal: t.signal,
      env: { ...process.env, MEDOID_LEDGERS: join(cwd, 'ledgers') },
    })
    let output = ''
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text) => {
        output += text
        if (output.includes('trainer: hanging')) child.kill('SIGKILL')
      })
    const [status] = await once(child, 'close')
    return { status, output }
  }
  return { cwd, up, read: (name: string) => readFile(resolve(cwd, name), 'utf8') }
}

const parseLines = (text: string) =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))

test('a script gets no unpaid step and no second count, after its own death and that of its daemon', async (t) => {
  const { up, read } = await site(t, settings)
  // The script dies at its third request, and hangs at its fifth. Both steps are paid and lost.
  assert.match((await up(script)).output, /the trainer runs again/)
  const { status, output } = await up(script)
  assert.equal(status, 0, output)
  assert.match(output, /PRIVACY_STEPS_SPENT/)
  const { privacy } = JSON.parse(await read('report.json'))
  assert.deepEqual([privacy.isDeclared, privacy.steps, privacy.plannedSteps], [true, 30, 30])
  const [, { counts, noise }] = parseLines(await read(privacy.ledger))
  assert.ok(counts[0] !== 1000 && Math.abs(counts[0] - 1000) < 60)
  const requests = parseLines(await read('state/requests'))
  assert.deepEqual(
    requests.map((request) => request.privacy),
    new Array(30).fill({ sampling: 0.1, noise, clip: 1, records: counts[0], steps: 1 }),
  )
  assert.deepEqual(
    requests.slice(0, 6).map(({ step }) => step),
    [1, 2, 3, 4, 5, 1],
  )
  assert.doesNotMatch(await read('state/model.safetensors'), /0\.125/)
})

test('a script that keeps failing stops its member, and the ledger pays only for the steps that it was asked for', async (t) => {
  const { up, read } = await site(t, settings)
  const { status, output } = await up(`${script} broken`)
  assert.equal(status, 1, output)
  assert.match(output, /MODEL_TRAINER_WASTES_BUDGET/)
  const ledger = /^ledger +(.*)$/m.exec(output)?.[1] ?? ''
  const paid = parseLines(await read(ledger)).reduce((sum, { charged = 0 }) => sum + charged, 0)
  assert.deepEqual([paid, parseLines(await read('state/requests')).length], [3, 3])
})

test('a script and a swarm must both be private, and a private script has no buffers', async (t) => {
  for (const [swarm, trainer, error] of [
    [settings, nodeTrainer(0), /PRIVACY_UNSUPPORTED.*private_gradient/],
    [plain, script, /PRIVACY_NOT_OFFERED/],
    [settings, `${script} buffer`, /MODEL_TRAINER_BAD_MESSAGE.*no buffers/],
  ] as const) {
    const { up, read } = await site(t, swarm)
    const { status, output } = await up(trainer)
    assert.equal(status, 1)
    assert.match(output, error)
    await assert.rejects(read('state/requests'), { code: 'ENOENT' })
  }
})

test('doctor warns if two starts of a private script build different models', async (t) => {
  const { cwd } = await site(t, ['n=2', 'f=0', 'training.steps=3', 'privacy.epsilon=3'])
  const doctor = (trainer: string, ...words: string[]) =>
    new MedoidProcess(cwd, 'doctor', ...onLoopback, `--trainer=${trainer}`, ...words).succeeds()
  const founder = ['--swarm=swarm.yaml', '--dataset=records']
  const warning = /^warning +trainer Two starts .*seed/m

  assert.match(await doctor(`${script} sound unseeded`), warning)
  assert.match(await doctor(`${script} sound unseeded`, ...founder), warning)
  assert.doesNotMatch(await doctor(`${script} sound`, ...founder), warning)
})
