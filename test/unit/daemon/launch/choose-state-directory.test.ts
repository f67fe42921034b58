import assert from 'node:assert/strict'
import { mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { after, before, test } from 'node:test'
import {
  chooseStateDirectory,
  rejectDatasetAsStateDirectory,
} from '../../../../src/daemon/launch/choose-state-directory.ts'
import {
  makeStateDirectory,
  takeLock,
  writeMembership,
} from '../../../../src/daemon/state/state-directory.ts'
import { storeDefaults } from '../../../../src/daemon/state/stored-defaults.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import {
  type ResolvedSwarm,
  resolveSwarm,
  withChosenDefaults,
} from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'

const here = process.cwd()
before(async () => process.chdir(await mkdtemp(join(tmpdir(), 'medoid-choose-'))))
after(() => process.chdir(here))

const address = '/ip4/127.0.0.1/tcp/9/p2p/12D3KooWLFHmm9HCp3KPkGrJxznDSCwbnhbrXTY7zSHibnP23KW6'

test('joiners that start at the same moment get different directories, which only they can lock', async () => {
  const chosen = await Promise.all([1, 2, 3].map(() => chooseStateDirectory({ kind: 'join', address })))
  assert.deepEqual(
    chosen.toSorted(),
    [1, 2, 3].map((k) => join('.medoid', `peer-${k}`)),
  )
  const lock = await takeLock(chosen[0] ?? '')
  await assert.rejects(takeLock(chosen[0] ?? ''), { code: 'DAEMON_DATA_IN_USE' })
  await lock.release()
})

/** Makes `data` the directory of a founder that has signed `settings`. */
async function found(data: string, { settings }: ResolvedSwarm): Promise<void> {
  await makeStateDirectory(data)
  const founder = await newIdentity()
  const document = await signDocument(founder, formatSwarmDescription(settings))
  const { signature, roster } = await signRoster(
    founder,
    rosterOf(swarmIdOf(document), [{ peer: founder.peer, role: 'peer' }]),
  )
  await writeMembership(data, {
    document,
    signed: { signature, roster: { ...roster, members: [...roster.members] } },
    addresses: {},
    hasBegun: true,
  })
}

test('a founder returns to the directory of its swarm, and another swarm gets another directory', async () => {
  const [one, two] = [
    resolveSwarm({ defaults: 'plain', seed: 1 }),
    resolveSwarm({ defaults: 'plain', seed: 2 }),
  ]
  const file = resolveSwarm({
    defaults: 'plain',
    model: 'models/own.onnx',
    weights: 'models/first.safetensors',
    task: { data: 'own', split: 'own' },
  })
  // As the founder signs it, after it has read the model.
  const { settings } = file
  const modelFile = { ...settings.modelFile, sha256: 'ab'.repeat(32), bytes: 100, parameters: 10 }
  const signed = {
    ...file,
    settings: { ...settings, model: 'own.onnx', weights: 'first.safetensors', modelFile },
  }
  const at = (name: string) => join('.medoid', name)
  await found(at('founder'), one)
  await found(at('founder-2'), signed)
  assert.equal(await chooseStateDirectory({ kind: 'found', swarm: file }), at('founder-2'))
  assert.equal(await chooseStateDirectory({ kind: 'found', swarm: two }), at('founder-3'))
  assert.equal(await chooseStateDirectory({ kind: 'found', swarm: one }), at('founder'))
})

test('a folder of samples is refused as a new state directory, so that no key is left in it', async () => {
  await rejectDatasetAsStateDirectory('not-there-yet')
  const folder = await mkdtemp('samples-')
  await writeFile(join(folder, 'patients.csv'), 'age\n1\n')
  await assert.rejects(rejectDatasetAsStateDirectory(folder), {
    code: 'COMMAND_BAD_OPTION',
    message: /--dataset/,
  })
  await writeFile(join(folder, 'identity.key'), '')
  await rejectDatasetAsStateDirectory(folder)
})

/** Returns the directory that a founder with the file `now` gets, beside a run that began as `begun`. */
async function chosenBeside(begun: ResolvedSwarm, now: ResolvedSwarm, isRecorded = true): Promise<string> {
  process.chdir(await mkdtemp(join(tmpdir(), 'medoid-choose-')))
  const data = join('.medoid', 'founder')
  await found(data, begun)
  if (isRecorded) await storeDefaults(data, begun)
  return basename(await chooseStateDirectory({ kind: 'found', swarm: now }))
}

test('a founder returns to its run, whichever defaults its release chose for the file', async () => {
  const file = resolveSwarm({ n: 5, agreement: { protocol: 'learn', rule: 'mda' } })
  const ofOtherRelease = withChosenDefaults(file, { 'agreement.rule': 'nnm>mda', 'training.steps': 77 })
  assert.equal(await chosenBeside(ofOtherRelease, file), 'founder')
  // Releases up to 0.13.0 neither chose nor recorded any.
  assert.equal(await chosenBeside(withChosenDefaults(file, {}), file, false), 'founder')
  assert.equal(await chosenBeside(file, file, false), 'founder')
})

test('a founder that deletes a line of its file asks for another swarm', async () => {
  const file = resolveSwarm({ n: 6 })
  for (const line of [
    { defaults: 'plain' },
    { training: { steps: 400 } },
    { agreement: { rule: 'krum' } },
  ] as const)
    assert.equal(await chosenBeside(resolveSwarm({ n: 6, ...line }), file), 'founder-2')
})

test('a founder returns to its run if its data turned out to be no table, and lost their ramps', async () => {
  const file = resolveSwarm({ model: 'table', task: { data: 'own' } })
  const { settings } = file
  const signed = { ...settings, model: 'table', data: { ...settings.data, kind: 'images' as const } }
  assert.equal(await chosenBeside({ ...file, settings: signed }, file), 'founder')
})
