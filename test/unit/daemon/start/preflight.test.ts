import assert from 'node:assert/strict'
import { copyFile, mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { runDaemon } from '../../../../src/daemon/daemon.ts'
import { checkOwnData } from '../../../../src/daemon/start/preflight.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { folderOf } from '../../../releases/releases.ts'

test('a peer whose data cannot be read ends before it can be admitted to a swarm', async () => {
  let isRunning = false
  const run = runDaemon({
    data: await mkdtemp(join(tmpdir(), 'medoid-preflight-')),
    origin: {
      kind: 'found',
      swarm: resolveSwarm({ defaults: 'plain', task: { split: 'own' }, synchrony: { late: 0 } }),
    },
    listen: ['/ip4/127.0.0.1/tcp/0'],
    dataset: join(tmpdir(), 'no-such-directory'),
    onRunning() {
      isRunning = true
    },
  })
  await assert.rejects(run, { code: 'DATA_UNREADABLE' })
  assert.equal(isRunning, false)
})

test('a peer whose share of divided data is less than a batch is refused before it asks to join', async () => {
  const swarm = resolveSwarm({
    defaults: 'plain',
    task: { data: 'own', split: 'iid' },
    data: { classes: ['red', 'blue'] },
    synchrony: { late: 0 },
  })
  const run = runDaemon({
    data: await mkdtemp(join(tmpdir(), 'medoid-preflight-')),
    origin: { kind: 'found', swarm },
    listen: ['/ip4/127.0.0.1/tcp/0'],
    dataset: join(import.meta.dirname, '../../../fixtures/data/pictures'),
    onRunning: () => assert.fail('the peer runs'),
  })
  await assert.rejects(run, { code: 'DAEMON_UNFIT_DATA', message: /fewer than a batch of 64/ })
})

test('common test data may have a column of patients', async () => {
  const data = { kind: 'table', target: 'outcome', group: 'patient' } as const
  const swarm = resolveSwarm({ defaults: 'plain', model: 'table', task: { data: 'own' }, data })
  const report = await checkOwnData(swarm, folderOf('bcc3c1fb', 'stored/table.csv'), { isTest: true })
  assert.equal(report?.train?.samples, 600)
})

test('the report of a member that has trained on test data says so', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-preflight-'))
  const dataset = join(folder, 'test.csv')
  await copyFile(folderOf('bcc3c1fb', 'stored/table.csv'), dataset)
  const swarm = resolveSwarm({
    defaults: 'plain',
    ...{ n: 1, f: 0, model: 'table', task: { data: 'own' }, training: { steps: 1 } },
    data: { kind: 'table', target: 'outcome', group: 'none' },
  })
  const { warnings } = await runDaemon({
    data: join(folder, 'state'),
    origin: { kind: 'found', swarm },
    listen: ['/ip4/127.0.0.1/tcp/0'],
    dataset,
  })
  assert.ok(warnings?.some(({ code }) => code === 'DAEMON_TRAINS_ON_TEST_DATA'))
})
