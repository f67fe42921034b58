/** State directories of the release 8ddb182, and the choice of a directory beside them. */
import assert from 'node:assert/strict'
import { mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, test } from 'node:test'
import { init } from '../../../src/cli/swarm/init.ts'
import { open } from '../../../src/cli/swarm/open.ts'
import { status } from '../../../src/cli/swarm/status.ts'
import { chooseStateDirectory } from '../../../src/daemon/launch/choose-state-directory.ts'
import { readFirstReleaseRun } from '../../../src/daemon/state/first-release.ts'
import { openKey } from '../../../src/daemon/state/key.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { readSwarmFile } from '../../../src/settings/swarm-file/swarm-file.ts'
import { silentLog } from '../../../src/util/log.ts'
import { folderOf, restoreDirectory } from '../releases.ts'

const here = process.cwd()
const founder = join('.medoid', 'founder')
beforeEach(async () => {
  process.chdir(await mkdtemp(join(tmpdir(), 'medoid-8ddb182-')))
  await restoreDirectory('8ddb182', 'stopped/1', founder)
})
afterEach(async () => {
  const directory = process.cwd()
  process.chdir(here)
  await rm(directory, { recursive: true })
})

test('status and open say which release wrote the directory, what it holds, and how to go on', async () => {
  const [ofStatus, ofOpen]: [string[], string[]] = [[], []]
  await assert.rejects(
    status({ json: false }, (line) => ofStatus.push(line)),
    { code: 'DAEMON_NOT_RUNNING' },
  )
  await open({ browser: false }, (line) => ofOpen.push(line), AbortSignal.abort())
  assert.deepEqual(ofStatus, ofOpen)
  assert.match(
    ofOpen.join('\n'),
    /the preview.*12D3KooW.*n = 2, f = 0.*model of round \d+ of 200.*init next.yaml --from/s,
  )
})

test('the old swarm file does not start anew with another key, and another swarm says that it gets one', async () => {
  const swarm = await readSwarmFile(folderOf('8ddb182', 'stored/swarm.yaml'))
  await assert.rejects(chooseStateDirectory({ kind: 'found', swarm }), { code: 'DAEMON_EARLIER_RELEASE' })
  await assert.rejects(openKey(founder, silentLog), { code: 'DAEMON_EARLIER_RELEASE' })
  assert.deepEqual(await readdir('.medoid'), ['founder'])

  const warnings: string[] = []
  const log = { ...silentLog, warn: (message: string) => void warnings.push(message) }
  const chosen = await chooseStateDirectory(
    { kind: 'found', swarm: resolveSwarm({ defaults: 'plain', seed: 2 }) },
    { log },
  )
  assert.equal(chosen, join('.medoid', 'founder-2'))
  assert.match(warnings.join(), /new key in .*founder-2, because the runs in .*founder /)
})

test('a description that the founder did not sign is not taken for one of that release', async () => {
  const path = join(founder, 'swarm.json')
  await writeFile(path, (await readFile(path, 'utf8')).replace('\\"seed\\":1', '\\"seed\\":2'))
  assert.equal(await readFirstReleaseRun(founder), undefined)
})

test('init --from takes over settings, key and model, and replaces nothing', async () => {
  const run = (await readFirstReleaseRun(founder)) ?? assert.fail()
  const from = (file: string, data: string) =>
    init({ file, data, from: founder, set: ['training.steps=9'] }, () => {})
  await from('next.yaml', 'next')
  const { settings } = await readSwarmFile('next.yaml')
  // The new swarm also gets the defaults that the run lacked.
  const training = { ...run.settings.training, steps: 9, scriptMomentum: 0, softMask: 4 }
  const agreement = { ...run.settings.agreement, gradientBits: 1 }
  assert.deepEqual({ ...settings, weights: 'none' }, { ...run.settings, edition: 3, training, agreement })
  assert.deepEqual(await readFile(settings.weights), await readFile(join(founder, 'model.safetensors')))
  assert.equal((await openKey('next', silentLog)).peer, run.peer)

  await init({ file: 'other.yaml', data: 'other', set: [] }, () => {})
  for (const data of ['other', founder])
    await assert.rejects(from('third.yaml', data), { code: 'COMMAND_BAD_OPTION' })
  await assert.rejects(from('next.yml', 'fourth'), { code: 'SWARM_FILE_EXISTS' })
  await assert.rejects(
    init({ file: 'fifth.yaml', from: 'other', set: [] }, () => {}),
    { code: 'COMMAND_BAD_OPTION' },
  )
})

test('init --from without --data passes over a directory that holds another key', async () => {
  await rename(founder, 'earlier')
  await init({ file: 'other.yaml', data: founder, set: [] }, () => {})
  await init({ file: 'next.yaml', from: 'earlier', set: [] }, () => {})
  const { peer } = (await readFirstReleaseRun('earlier')) ?? assert.fail()
  assert.equal((await openKey(join('.medoid', 'founder-2'), silentLog)).peer, peer)
})
