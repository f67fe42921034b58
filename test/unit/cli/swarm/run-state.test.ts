/** Each state of a run, made from each release's stored directories, under each command. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { findSwarmToCheck } from '../../../../src/cli/doctor/checks.ts'
import { formatStatus, latestStatus } from '../../../../src/cli/swarm/status.ts'
import { readEarlierRun } from '../../../../src/daemon/launch/take-over.ts'
import { findSwarm } from '../../../../src/daemon/membership/find-swarm.ts'
import { openKey } from '../../../../src/daemon/state/key.ts'
import { readRunState } from '../../../../src/daemon/state/run-state.ts'
import {
  checkpointPath,
  modelPath,
  readMembership,
  writeChanges,
  writeMembership,
  writePatience,
} from '../../../../src/daemon/state/state-directory.ts'
import { readTensorFile, writeModelFile } from '../../../../src/model/files/model-file.ts'
import { safetensorsParts } from '../../../../src/model/files/safetensors.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { changeBytes } from '../../../../src/peer/membership/roster-change.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import { Ledger } from '../../../../src/privacy/ledger.ts'
import { planRun } from '../../../../src/privacy/spending.ts'
import { servePage } from '../../../../src/results/dashboard/dashboard-server.ts'
import { RunWatcher } from '../../../../src/results/dashboard/run-watcher.ts'
import { viewSwarm } from '../../../../src/results/dashboard/swarm-view.ts'
import type { SwarmState } from '../../../../src/results/status/run-content.ts'
import { RunRecord } from '../../../../src/results/status/run-record.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'
import { loadSqlite } from '../../../../src/util/file-lock.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { releases, restoreDirectory, versionOf } from '../../../releases/releases.ts'
import { dryUp, temporaryFolder } from './dry-up.ts'

type Edit = (data: string) => Promise<unknown>

const membershipIn = async (data: string) => (await readMembership(data)) ?? assert.fail('no member')
const remove =
  (name: string): Edit =>
  (data) =>
    rm(join(data, name))
const cutShort =
  (name: string): Edit =>
  async (data) =>
    truncate(join(data, name), (await stat(join(data, name))).size - 8)
const notBegun: Edit = async (data) =>
  writeMembership(data, { ...(await membershipIn(data)), hasBegun: false })

/** Changes the metadata of the model and the checkpoint. */
const savedAs =
  (changed: Record<string, string>): Edit =>
  async (data) => {
    for (const path of [modelPath(data), checkpointPath(data)]) {
      const { tensors, metadata } = await readTensorFile(path)
      const { gmac, ...unchecked } = metadata
      await writeModelFile(path, safetensorsParts({ tensors, metadata: { ...unchecked, ...changed } }))
    }
  }

/** Changes a field of the peer in `runs.sqlite`. */
const recorded =
  (field: string, value: unknown): Edit =>
  async (data) => {
    using database = new (loadSqlite().DatabaseSync)(join(data, 'runs.sqlite'))
    database
      .prepare('UPDATE states SET state = json_set(state, ?, json(?))')
      .run(`$.peers[0].${field}`, JSON.stringify(value))
  }
const interrupted = recorded('isUnfinished', true)

/** The only member votes for an early end. */
const endedAfter =
  (end: number): Edit =>
  async (data) => {
    const { run } = (await membershipIn(data)).signed.roster
    const { peer, key } = await openKey(data, silentLog)
    const change = { end, after: [] }
    const signature = Buffer.from(await key.sign(changeBytes(run, change))).toString('base64')
    await writeChanges(data, { run, changes: [{ change, signatures: [[peer, signature]] }], requests: [] })
  }

const { signal } = new AbortController()
/** Each command, as far as it gets without a network. `--rounds` comes last, because it writes. */
const commands = {
  state: async (data) => (await readRunState(data)).kind,
  status: async (data) => (await latestStatus(data))?.ended ?? 'nothing',
  async doctor(data) {
    let finding = 'no run'
    await findSwarmToCheck({ data }, { say: (_, text) => (finding = text), host: undefined, signal })
    return finding.replace(/.*\((\w+)\)$/, '$1')
  },
  async up(data) {
    const { origin } = await dryUp({ data })
    const identity = await openKey(data, silentLog)
    await findSwarm({ origin, data, identity, openHost: () => assert.fail(), log: silentLog, signal })
    return origin.kind
  },
  from: async (data) => ((await readEarlierRun(data)).model ? 'model' : 'no model'),
  rounds: async (data) => (await dryUp({ data, rounds: 500 })).origin.kind,
} satisfies Record<string, (data: string) => Promise<string>>
type Answers = Record<keyof typeof commands, string>

const finished: Answers = {
  state: 'finished',
  status: 'finished',
  doctor: 'finished',
  up: 'resume',
  from: 'model',
  rounds: 'found',
}
const withoutCheckpoint = { ...finished, rounds: 'DAEMON_CANNOT_CONTINUE' }
const unfinished = (state: string) => ({ ...withoutCheckpoint, state, status: 'stopped', doctor: state })
const refused = (state: string, code: string) => ({
  state,
  status: 'nothing',
  doctor: code,
  up: code,
  from: code,
  rounds: code,
})
const noModel = { from: 'COMMAND_BAD_OPTION' }
const neverSaved = ['model.safetensors', 'checkpoint.safetensors', 'floor.json'].map(remove)

type Row = readonly [title: string, stored: string, edits: readonly Edit[], answers: Answers]
const rows: readonly Row[] = [
  [
    'only a key',
    'finished',
    [...neverSaved, remove('swarm.json'), remove('runs.sqlite')],
    { ...refused('new', 'DAEMON_NOTHING_TO_RUN'), ...noModel, doctor: 'no run' },
  ],
  [
    'a damaged swarm.json',
    'finished',
    [cutShort('swarm.json')],
    { ...refused('damaged', 'DAEMON_BAD_STATE'), status: 'finished' },
  ],
  ['admitted', 'stopped/1', [...neverSaved, notBegun], { ...unfinished('admitted'), ...noModel }],
  ['stopped midway', 'stopped/1', [], unfinished('training')],
  ["another run's final model", 'finished', [savedAs({ run: 'other' }), interrupted], unfinished('training')],
  [
    'voted to end, and not closed',
    'finished',
    [savedAs({ step: '2', steps: '20' }), endedAfter(2), interrupted],
    unfinished('closing'),
  ],
  ['ended early', 'finished', [savedAs({ step: '2', steps: '2' }), endedAfter(2)], finished],
  ['finished', 'finished', [], finished],
  ["stopped before its script's end", 'finished', [interrupted], { ...finished, status: 'stopped' }],
  [
    'failed after its end',
    'finished',
    [recorded('status.failure', { code: 'MODEL_TRAINER_BAD_END', message: '' })],
    { ...finished, status: 'failed' },
  ],
  ['no checkpoint', 'finished', [remove('checkpoint.safetensors')], withoutCheckpoint],
  ['a damaged checkpoint', 'finished', [cutShort('checkpoint.safetensors')], withoutCheckpoint],
  [
    'only the model',
    'finished',
    [remove('checkpoint.safetensors'), remove('runs.sqlite')],
    { ...withoutCheckpoint, status: 'nothing' },
  ],
  [
    'only the checkpoint',
    'finished',
    [remove('model.safetensors'), remove('runs.sqlite')],
    { ...finished, ...noModel, status: 'nothing' },
  ],
]
const preview = { ...refused('preview', 'DAEMON_EARLIER_RELEASE'), from: 'model' }
const previewRows: readonly Row[] = [
  ['stopped midway', 'stopped/1', [], preview],
  ['finished', 'finished', [], preview],
]

for (const release of releases)
  for (const [title, stored, edits, expected] of release === '8ddb182' ? previewRows : rows)
    test(`${versionOf(release)}, ${title}`, async (t) => {
      const data = await temporaryFolder(t)
      await restoreDirectory(release, stored, data)
      for (const edit of edits) await edit(data)
      const answers: Record<string, string> = {}
      for (const [name, command] of Object.entries(commands))
        answers[name] = await command(data).catch((error) => (isCodedError(error) ? error.code : error.stack))
      assert.deepEqual(answers, expected)
    })

test('after an early end, the same --rounds returns, and any other command continues', async (t) => {
  const data = await temporaryFolder(t)
  await restoreDirectory('b1114abd', 'finished', data)
  const { origin } = await dryUp({ data, rounds: 30 })
  assert.ok(origin.kind === 'found')
  const founder = await openKey(data, silentLog)
  const document = await signDocument(founder, formatSwarmDescription(origin.swarm.settings))
  const swarmId = swarmIdOf(document)
  const { signature, roster } = await signRoster(
    founder,
    rosterOf(swarmId, [{ peer: founder.peer, role: 'peer' }]),
  )
  const signed = { signature, roster: { ...roster, members: [...roster.members] } }
  await writeMembership(data, { document, signed, addresses: {}, hasBegun: true })
  await endedAfter(24)(data)
  await savedAs({ swarm: swarmId, run: roster.run, step: '24', steps: '24' })(data)

  const { peer: stranger } = await newIdentity()
  const originOf = async (flags: object) => (await dryUp({ data, rounds: 30, ...flags })).origin
  for (const same of [{}, { add: [founder.peer] }, { drop: [stranger] }])
    assert.deepEqual(await originOf(same), { kind: 'resume' })
  const address = `/ip4/127.0.0.1/tcp/1/p2p/${stranger}`
  assert.deepEqual(await originOf({ join: address, swarmId }), { kind: 'join', address, swarmId })
  assert.ok(!existsSync(join(data, 'round-24')))
  for (const other of [{ rounds: 31 }, { add: [stranger] }])
    assert.equal((await originOf(other)).kind, 'found')
  assert.partialDeepStrictEqual(await originOf({ join: address, swarmId: 'ab'.repeat(32) }), {
    mayContinue: true,
  })
})

test('a member that has lost its checkpoint keeps its result when it joins the next run', async (t) => {
  const data = await temporaryFolder(t)
  await restoreDirectory('b1114abd', 'finished', data)
  await rm(checkpointPath(data))
  const address = `/ip4/127.0.0.1/tcp/1/p2p/${(await newIdentity()).peer}`
  await dryUp({ data, rounds: 30, join: address, swarmId: 'ab'.repeat(32) })
  assert.ok(existsSync(modelPath(join(data, 'round-20'))))
})

test('--from keeps a voted limit, and says so if other votes end', async (t) => {
  const data = await temporaryFolder(t)
  await restoreDirectory('616f8cde', 'finished', data)
  const takenOver = async () => {
    const { settings, voteNotes = [] } = await readEarlierRun(data)
    return `${settings.synchrony.roundLimitMs}: ${voteNotes}`
  }
  assert.equal(await takenOver(), 'undefined: ')
  await writePatience(data, { run: 'any', voteMs: null, limitVoteMs: 60_000 })
  assert.match(await takenOver(), /^undefined: the votes on waiting have ended/)
  await recorded('status.roundLimit', { ms: 60_000, isAgreed: true })(data)
  assert.match(await takenOver(), /^60000: .* voted for a round limit of 60 s/)
})

const spendingIn = (text: string) => [
  /epsilon (\S+) of 3 spent/.exec(text)?.[1],
  text.includes('more may have been spent'),
]

/** Returns the summary of the latest run, as `medoid open` serves it. */
async function dashboardSummary(data: string): Promise<string> {
  using record = RunRecord.forReading(join(data, 'runs.sqlite'))
  using watcher = new RunWatcher({ record })
  await using page = await servePage({ watcher })
  const response = await fetch(`${page.url}runs/${record.currentRun(undefined)}`)
  const { state } = (await response.json()) as { state: SwarmState }
  return viewSwarm(state.peers)?.summary ?? ''
}

test("a killed member's status and dashboard have the spending of its ledger, or say that it may be more", async (t) => {
  const data = await temporaryFolder(t)
  await restoreDirectory('ce0d7e40', 'stopped/1', data)
  const swarm = swarmIdOf((await membershipIn(data)).document)
  const run = planRun({ swarm, unit: 'row', epsilon: 3, delta: 1e-5, sampling: 0.1, steps: 40 })
  const path = join(data, 'ledger')
  const chargeAnew = async (steps: number) => {
    const ledger = await Ledger.create(path, { budget: 5 })
    await ledger.charge({ ...run, counts: [] }, steps, 3)
  }
  const shown = async () => {
    const lines = formatStatus(data, (await latestStatus(data)) ?? assert.fail()).join('\n')
    assert.deepEqual(spendingIn(await dashboardSummary(data)), spendingIn(lines))
    return spendingIn(lines)
  }
  await recorded('status.privacy', {
    ...{ epsilon: 2, total: 2, steps: 20, limit: 3, budget: 5, delta: 1e-5, unit: 'row' },
    ...{ plannedSteps: 40, noise: run.noise, isDeclared: false, ledger: path },
  })(data)
  assert.deepEqual(await shown(), ['2.00', true], 'a missing ledger')

  await chargeAnew(10)
  assert.deepEqual(await shown(), ['2.00', true], 'an older copy')

  await chargeAnew(40)
  assert.deepEqual(await shown(), ['3.00', false], 'all planned steps cost the planned epsilon')

  await writeFile(path, 'no ledger\n')
  assert.deepEqual(await shown(), ['2.00', true], 'a damaged ledger')
})
