/** The record of runs: what it keeps of a long run, and how it goes on after a restart. */
import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { formatCsv } from '../../src/page/figures.ts'
import type { FiguresByName } from '../../src/page/page-state.ts'
import { maxPointsPerCurve, RunRecord } from '../../src/page/run-record.ts'

const run = { swarm: 'a', name: 'swarm', settings: 'learn' }
const state = { kind: 'swarm', peers: [] } as const
const pointAt = (step: number, figures: FiguresByName) => ({
  curve: 'krum, "alie"',
  step,
  timeMs: 0,
  figures,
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

test('the record uses a write-ahead log on a local disk, and none on NFS', (t) => {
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
  assert.deepEqual([hasLog(0xef53), hasLog(0x6969)], [true, false])
})
