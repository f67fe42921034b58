/** The commands of a finished run, given again. */
import assert from 'node:assert/strict'
import { copyFile, mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { keyPath } from '../../../src/daemon/state/key-place.ts'
import { makeStateDirectory, modelPath } from '../../../src/daemon/state/state-directory.ts'
import { createIdentity } from '../../../src/peer/identity.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, readReport, temporaryDirectory } from './daemons.ts'

const trainer = [process.execPath, join(import.meta.dirname, 'member-script.ts')].map(quoteWord).join(' ')

test('a repeated command says that it trained nothing, and its advice starts a new run', async () => {
  const directory = await temporaryDirectory()
  const at = (name: string) => join(directory, name)
  await makeStateDirectory(at('joiner'))
  const { peer } = await createIdentity(keyPath(at('joiner')))
  const members = ['n=2', 'f=0', 'membership.policy=listed', `membership.peers=[${peer}]`]
  await initScriptFile(at('swarm.yaml'), ...members, 'training.steps=2')

  /** Each round halves the distance from the weight, which starts at 0, to `target`. */
  const run = async (target: number, suffix = '') => {
    const up = (data: string, ...origin: string[]) => {
      const flags = [`--data=${data}`, `--report=${data}/report.json`, `--dataset=${target}`]
      return new MedoidProcess(directory, 'up', ...origin, ...flags, `--trainer=${trainer}`, ...onLoopback)
    }
    const founder = up(`founder${suffix}`, '--swarm=swarm.yaml')
    const joiner = up(`joiner${suffix}`, ...(await founder.invitation()))
    const outputs = await Promise.all([founder.succeeds(), joiner.succeeds()])
    const { isRepeated } = await readReport(at(`joiner${suffix}`))
    return { outputs, isRepeated, weight: /^done .* x (\d+)/m.exec(joiner.output)?.[1] }
  }
  const first = await run(4)
  assert.deepEqual([first.weight, first.isRepeated], ['3', undefined])
  const model = await readFile(modelPath(at('founder')))

  const repeated = await run(8)
  assert.deepEqual([repeated.weight, repeated.isRepeated], ['3', true])
  for (const output of repeated.outputs)
    assert.match(output, /^done .*^note +nothing was trained.*^afresh .* new directory with --data/ms)
  const copied = repeated.outputs.map((output) => /first copy (\S+)/.exec(output)?.[1])
  assert.deepEqual(copied, [undefined, 'joiner/identity.key'])

  await mkdir(at('joiner-2'), { mode: 0o700 })
  await copyFile(keyPath(at('joiner')), keyPath(at('joiner-2')))
  const fresh = await run(8, '-2')
  assert.deepEqual([fresh.weight, fresh.isRepeated], ['6', undefined])
  assert.doesNotMatch([...first.outputs, ...fresh.outputs].join(), /nothing was trained/)
  assert.deepEqual(await readFile(modelPath(at('founder'))), model)
})

test('a member that forgets --trainer gets the error, and no advice on a built-in model', async () => {
  const directory = await temporaryDirectory()
  const settings = ['n=1', 'f=0', 'training.steps=1', 'agreement.measuringRound=true', 'config.rate=1']
  await initScriptFile(join(directory, 'swarm.yaml'), ...settings)
  const up = (...flags: string[]) =>
    new MedoidProcess(directory, 'up', '--data=site', ...flags, ...onLoopback)
  await up('--swarm=swarm.yaml', `--trainer=${trainer}`, '--dataset=1').succeeds()

  const forgetful = up()
  await forgetful.ended()

  assert.match(forgetful.errors, /DAEMON_NO_LEARNER/)
  assert.doesNotMatch(forgetful.errors, /no effect/i)
  assert.doesNotMatch(await new MedoidProcess(directory, 'check', 'site').succeeds(), /SWARM_NO_EFFECT/)
})
