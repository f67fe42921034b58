/** `medoid key` and `medoid doctor`, beside the `medoid up` that follows them. */

import assert from 'node:assert/strict'
import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { DoctorFlags } from '../../../src/cli/doctor/checks.ts'
import { doctor } from '../../../src/cli/doctor/doctor.ts'
import { init } from '../../../src/cli/swarm/init.ts'
import { key } from '../../../src/cli/swarm/key.ts'
import { readNextOrigin } from '../../../src/daemon/launch/continue-run.ts'
import { keyPath } from '../../../src/daemon/state/key-place.ts'
import { rowOf } from '../../../src/daemon/state/state-files.ts'
import { normalisedTrainer } from '../../unit/model/trainer/line-trainer.ts'
import { initScriptFile, MedoidProcess, temporaryDirectory } from './daemons.ts'

const listen = ['/ip4/127.0.0.1/tcp/0']
const trainer = normalisedTrainer({ trained: { samples: 12, device: 'cuda:3' } })
const local = ['--listen', ...listen, '--no-page', '--trainer']

async function examine(flags: Partial<DoctorFlags>) {
  let output = ''
  const print = (line: string) => (output = line)
  const all = { listen, announce: [], backend: 'auto', outsideProof: false, json: true, ...flags } as const
  const code = await doctor(all, { print, signal: new AbortController().signal })
  const checks: { code?: string; verdict: string; text: string }[] = JSON.parse(output).checks
  const errors = checks.filter(({ verdict }) => verdict === 'error').map(({ code }) => code)
  assert.equal(code, errors.length > 0 ? 1 : 0)
  return { errors, text: checks.map(({ text }) => text).join('\n') }
}

async function newKey(data?: string): Promise<string> {
  let output = ''
  await key({ json: true, ...(data && { data }) }, (line) => (output = line))
  return JSON.parse(output).peer
}

test('doctor trains one round of a script, and leaves nothing behind', async () => {
  process.chdir(await temporaryDirectory())
  // The doctor compares the measured round with this deadline.
  await initScriptFile('s.yaml', 'synchrony.deadlineMs=600000')
  const { errors, text } = await examine({ swarm: 's.yaml', dataset: 'scans', trainer })
  assert.deepEqual(errors, [])
  assert.match(
    text,
    /^3 numbers .* cuda:3\na round takes .* for 12 samples\ntraffic: .*\nthe swarm waits for such a round/m,
  )
  assert.match(text, /transfer takes about 0.3 s at 10 Mbit.* \d+ B on each link/)
  assert.match((await examine({ trainer })).text, /cuda:3\na round takes/)
  for (const [command, code] of [
    ['exit 3', 'MODEL_TRAINER_EXITED'],
    [normalisedTrainer({ change: 1e39 }), 'MODEL_TRAINER_NOT_FINITE'],
  ] as const)
    for (const origin of [{ swarm: 's.yaml' }, {}])
      assert.deepEqual((await examine({ ...origin, trainer: command })).errors, [code])
  assert.deepEqual(await readdir('.'), ['s.yaml'])
})

test('the round of a private script has noise, and reaches no ledger', async () => {
  process.chdir(await temporaryDirectory())
  await initScriptFile('s.yaml', 'n=1', 'f=0', 'privacy.epsilon=3', 'agreement.protocol=local-steps:local=2')
  const hello = { private: true, records: 500, tensors: [{ name: 'a', shape: [3] }] }
  const log = join(await temporaryDirectory(), 'log')
  const flags = { swarm: 's.yaml', ledger: 'ledger', trainer: `${normalisedTrainer({ hello })} >'${log}'` }
  assert.deepEqual((await examine(flags)).errors, [])
  assert.equal((await readFile(log, 'utf8')).match(/"kind":"train".*"noise":(?!0,)/g)?.length, 2)
  assert.deepEqual(await readdir('.'), ['s.yaml'])
  assert.deepEqual((await examine({ ...flags, budget: 1 })).errors, ['PRIVACY_OVER_BUDGET'])
  assert.deepEqual((await examine({ ...flags, trainer })).errors, ['PRIVACY_UNSUPPORTED'])
})

test('a listed joiner finds its key, and doctor refuses whatever up would refuse', async () => {
  const [home, site] = [await temporaryDirectory(), await temporaryDirectory()]
  process.chdir(site)
  const unlisted = await newKey()
  assert.equal(await newKey(), unlisted)
  const listed = await newKey('.medoid/founder')
  const set = ['n=2', 'f=0', 'training.steps=1', 'membership.policy=listed', `membership.peers=[${listed}]`]
  const swarm = join(home, 's.yaml')
  const data = join(home, 'state')
  await init({ file: swarm, data, set }, () => {})
  const founder = new MedoidProcess(home, 'up', '--swarm', swarm, '--data', data, ...local, trainer)
  const address = await founder.says(/--join (\S+)/)

  await newKey('exposed')
  await chmod(keyPath('exposed'), 0o644)
  await mkdir('tables')
  await writeFile('tables/a.csv', 'age\n1\n')
  const frozen = normalisedTrainer({ hello: { frozen: 'a'.repeat(64) } })
  for (const [flags, code] of [
    [{ trainer, data: '.medoid/peer-1' }, 'PEER_NOT_LISTED'],
    [{ trainer, data: 'exposed' }, 'PEER_KEY_EXPOSED'],
    [{ trainer, data: 'tables/a.csv/state' }, 'DAEMON_NO_STATE_DIRECTORY'],
    [{ trainer, data }, 'DAEMON_DATA_IN_USE'],
    [{ trainer, commonTest: 'tables' }, 'COMMAND_CONFLICT'],
    [{ trainer, report: 'absent/report.json' }, 'COMMAND_NOT_WRITTEN'],
    [{ trainer, epsilon: 1 }, 'PRIVACY_NOT_OFFERED'],
    [{ trainer: frozen }, 'DAEMON_OTHER_FROZEN_WEIGHTS'],
  ] as const)
    assert.deepEqual((await examine({ join: address, ...flags })).errors, [code])
  for (const [flags, code] of [
    [{}, 'DAEMON_NO_LEARNER'],
    [{ data }, 'DAEMON_DATA_IN_USE'],
  ] as const) {
    const { errors, text } = await examine({ join: address, backend: 'cpu', ...flags })
    assert.deepEqual([errors, text.includes(`Not tried. ${code}`)], [[], true])
  }
  const ready = await examine({ join: address, trainer })
  assert.deepEqual([ready.errors, ready.text.includes(`as ${listed}, in .medoid/founder`)], [[], true])

  const joiner = new MedoidProcess(site, 'up', '--join', address, ...local, trainer)
  await joiner.succeeds()
  await founder.succeeds()
  assert.ok(joiner.output.includes(`${listed} in .medoid/founder`))
  assert.deepEqual((await examine({ data, trainer })).errors, [])
  await writeFile(swarm, '{n: 1, f: 0}')
  assert.deepEqual((await examine({ swarm, data, trainer })).errors, ['DAEMON_ANOTHER_SWARM'])
})

test('doctor refuses more rounds in a directory without a run', async () => {
  process.chdir(await temporaryDirectory())
  const data = await temporaryDirectory()
  assert.deepEqual((await examine({ data, rounds: 4, trainer })).errors, ['DAEMON_NOTHING_TO_RUN'])
})

test('doctor tells a late joiner whether it can still be admitted', async () => {
  for (const [protocol, errors] of [
    ['local-steps', []],
    ['allreduce', ['PEER_SWARM_FULL']],
  ] as const) {
    const home = await temporaryDirectory()
    process.chdir(home)
    await initScriptFile('s.yaml', 'n=1', 'f=0', `agreement.protocol=${protocol}`)
    const hanging = normalisedTrainer({ hangsAt: 1 })
    const founder = new MedoidProcess(home, 'up', '--swarm', 's.yaml', '--outside-proof', ...local, hanging)
    await founder.says(/"kind":"train"/)
    const late = await examine({ join: await founder.says(/--join (\S+)/), trainer, outsideProof: true })
    assert.deepEqual([late.errors, /members add/.test(late.text)], [errors, errors.length === 0])
    founder.kill('SIGKILL')
  }
})

test("a member's stored name holds for doctor and --drop, and init --from knows of its script", async () => {
  const home = await temporaryDirectory()
  process.chdir(home)
  const [file, data] = [join(home, 's.yaml'), join(home, 'state')]
  await init({ file, data, script: true, set: ['n=1', 'f=0', 'training.steps=1'] }, () => {})
  await new MedoidProcess(
    home,
    'up',
    '--swarm',
    file,
    '--data',
    data,
    '--name',
    'Geneva',
    ...local,
    trainer,
  ).succeeds()
  assert.deepEqual(
    (await readdir(data)).filter((name) => !rowOf(data, name)),
    [],
  )
  assert.deepEqual((await examine({ data, trainer, name: 'Basel' })).errors, ['SWARM_BAD_VALUE'])
  const drop = (name: string) => readNextOrigin({ data, rounds: 2, drop: [name], outsideProof: false })
  await assert.rejects(drop('Geneva'), /no member would be left/)
  await assert.rejects(drop('Basel'), /The members are Geneva \(12D3/)
  const lines: string[] = []
  await init({ file: join(home, 'next.yaml'), data: join(home, 'next'), from: data, set: [] }, (line) =>
    lines.push(line),
  )
  assert.match(lines.join('\n'), /^swarm id +medoid up prints it.*^next .* --trainer /ms)
})
