/** The record of runs: what it keeps of a long run, and how it goes on after a restart. */
import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { formatCsv } from '../../../../src/results/dashboard/figures.ts'
import { groupScores } from '../../../../src/results/scores/group-scores.ts'
import { poolScores } from '../../../../src/results/scores/pool-scores.ts'
import type { FiguresByName } from '../../../../src/results/status/run-content.ts'
import { maxPointsPerCurve, RunRecord } from '../../../../src/results/status/run-record.ts'
import { sampleCases } from '../scores/sample-cases.ts'
import { statusOf } from './sample-swarm.ts'

const run = { swarm: 'a', name: 'swarm', settings: 'learn' }
const state = { kind: 'swarm', peers: [] } as const
const pointAt = (step: number, figures: FiguresByName) => ({
  curve: 'krum, "alie"',
  step,
  timeMs: 0,
  figures,
})

test("a finished run takes another member's late result", () => {
  using record = new RunRecord(':memory:')
  const id = record.begin(run)
  const status = statusOf(0, 180)
  for (const step of [179, 180]) {
    const published = { step, accuracy: 1, loss: 0, samples: 9 }
    const members = status.members.map((member) => ({ ...member, published }))
    const peers = [{ name: 'a', isUnfinished: false, status: { ...status, members } }]
    record.add(id, { state: { kind: 'swarm', peers }, points: [] })
    record.end(id)
  }
  const stored = record.read(id)?.state
  assert.equal(stored?.kind === 'swarm' && stored.peers[0]?.status?.members[1]?.published?.step, 180)
})

test('a finished run takes the pooled scores of a late site, and keeps them if a later start has none', () => {
  using record = new RunRecord(':memory:')
  const id = record.begin(run)
  const reports = [1, 2, 3, 4].map((seed) => ({
    name: `site ${seed}`,
    report: groupScores(sampleCases(seed, [30, 30]), 10),
  }))
  for (const sites of [3, 4, 0]) {
    const scores = sites > 0 && { pooledScores: poolScores(reports.slice(0, sites), 1) }
    const peers = [{ name: 'a', isUnfinished: false, status: { ...statusOf(0, 180), ...scores } }]
    record.add(id, { state: { kind: 'swarm', peers }, points: [] })
    record.end(id)
  }
  const stored = record.read(id)?.state
  assert.equal(stored?.kind === 'swarm' && stored.peers[0]?.status?.pooledScores?.[0]?.sites.length, 4)
})

test('a run of 0.13.0 opens without the AUC that a withheld class has falsified', () => {
  const fixture = join(import.meta.dirname, '../../../fixtures/data/pooled-scores-0.13.0.json')
  const status = {
    ...statusOf(0, 180),
    pooledScores: [JSON.parse(fs.readFileSync(fixture, 'utf8')).withheld],
  }
  using record = new RunRecord(':memory:')
  const id = record.begin(run)
  record.add(id, { state: { kind: 'swarm', peers: [{ name: 'a', status }] }, points: [] })
  const stored = record.read(id)?.state
  const [results] = (stored?.kind === 'swarm' && stored.peers[0]?.status?.pooledScores) || []
  assert.deepEqual([results?.source, results?.classes[1]?.auc], ['outdated', null])
})

test('a long run keeps its rare measurements, and a bounded number of other points from all its parts', () => {
  using record = new RunRecord(':memory:')
  const id = record.begin(run)
  for (let first = 0; first < 20_000; first += 500) {
    const points = Array.from({ length: 500 }, (_, i) =>
      pointAt(first + i, i === 77 ? { loss: 1 } : { spread: 1 }),
    )
    record.add(id, { state, points })
  }
  const kept = record.read(id)?.points ?? []
  assert.ok(kept.length <= maxPointsPerCurve, `${kept.length} points`)
  assert.equal(kept.filter(({ figures }) => 'loss' in figures).length, 40)
  assert.ok(kept.every(({ step }, i) => (kept[i + 1]?.step ?? 20_000) - step < 200))
})

test('a swarm continues its run until it has ended, and figures of one step become one row', () => {
  using record = new RunRecord(':memory:')
  const add = (swarm: string, figures: FiguresByName) =>
    record.add(record.begin({ ...run, swarm }), { state, points: [pointAt(1, figures)] })
  add('a', { loss: 2 })
  add('a', { spread: 3 })
  record.end(1)
  add('a', { loss: 9 })
  add('b', { loss: 9 })
  assert.deepEqual(
    record.runs().map(({ id, endedMs }) => `${id} ${endedMs !== undefined}`),
    ['2 false', '1 true'],
  )
  assert.equal(
    formatCsv(record.read(1)?.points ?? []),
    'curve,step,time,loss,spread\n"krum, ""alie""",1,1970-01-01T00:00:00.000Z,2,3\n',
  )
})

test('the record uses a write-ahead log on a local disk, and none on NFS, BeeGFS and FUSE', (t) => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'medoid-record-'))
  t.after(syncBuiltinESMExports)
  const hasLog = (type: number) => {
    const { mock } = t.mock.method(fs, 'statfsSync', () => ({ type }))
    syncBuiltinESMExports()
    using record = new RunRecord(join(folder.path, `${type}`))
    mock.restore()
    record.begin(run)
    return fs.existsSync(join(folder.path, `${type}-wal`))
  }
  assert.deepEqual([0xef53, 0x6969, 0x19830326, 0x65735546].map(hasLog), [true, false, false, false])
})

test('a swarm returns to its run after another one, unless it begins anew after its end', () => {
  using record = new RunRecord(':memory:')
  const begin = (swarm: string, isFresh = false) => record.begin({ ...run, swarm }, isFresh)
  record.end(begin('a'))
  assert.deepEqual([begin('b'), begin('a'), begin('b', true), begin('a', true)], [2, 1, 2, 3])
})

test("a script's metrics get distinct columns, without control characters and formulas", () => {
  const names = ['\x07a', '\x1ba', '=b', 'c;=d', 'member', 'metric step', 'step']
  const figures = Object.fromEntries(names.map((name) => [name, 1]))
  assert.equal(
    formatCsv([pointAt(1, figures)], new Map([['x', 'Bonn']])).split('\n')[0],
    "curve,step,time,?a,metric ?a,'=b,c;'=d,metric member,metric step,metric metric step,member",
  )
})

test('a long run keeps rare tests without a loss among the trainings of all rounds', () => {
  using record = new RunRecord(':memory:')
  const points = Array.from({ length: 3000 }, (_, step) => ({
    ...pointAt(step, step % 300 === 1 ? { dice: 1 } : {}),
    training: { loss: 1 },
  }))
  record.add(record.begin(run), { state, points })
  assert.equal(record.read(1)?.points.filter(({ figures }) => 'dice' in figures).length, 10)
})
