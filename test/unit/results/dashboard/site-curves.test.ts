/** The dashboard's view of a swarm with 71 members, and the size of its data. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PageHistory } from '../../../../src/results/dashboard/dashboard-history.ts'
import { RunWatcher } from '../../../../src/results/dashboard/run-watcher.ts'
import { maxHistoryPoints, rangeOfSites } from '../../../../src/results/dashboard/site-curves.ts'
import { viewSwarm } from '../../../../src/results/dashboard/swarm-view.ts'
import { RunRecord } from '../../../../src/results/status/run-record.ts'
import { consortiumAt, lastRound, siteNames } from './consortium.ts'

const pointAt = (curve: string, step: number, loss: number) => ({ curve, step, timeMs: 0, figures: { loss } })

test('the view groups the members that need attention, and does not count absent ones as training', () => {
  const view = viewSwarm([{ name: 'this peer', status: consortiumAt(30) }])
  assert.equal(view?.summary, '68 members train one model together.')
  assert.deepEqual(
    view?.concerns.map(({ reason, members }) => `${members.length} ${reason}`),
    [
      '2 broke the protocol',
      '3 mostly ignored by the rule',
      '3 absent since the start',
      '3 late',
      '2 missed many rounds',
    ],
  )
  assert.match(
    `${view?.attendance}`,
    /Oslo University took part in no round; .* tolerated 9 attackers while they were away$/,
  )
})

test('a wild claim does not move the median, and a round that few have reported is not drawn yet', () => {
  const points = [1, 2, 3, 4, 1e9].map((loss, i) => pointAt(`site ${i}`, 1, loss))
  const { lowest, median, highest } = rangeOfSites([...points, pointAt('site 4', 2, 1e9)], 'loss')
  assert.deepEqual(
    [lowest, median, highest],
    [1, 3, 1e9].map((loss) => [{ step: 1, figures: { loss } }]),
  )
})

test("a browser gets a bounded history with each curve's last point, and the record keeps all", () => {
  using record = new RunRecord(':memory:')
  const state = { kind: 'swarm', peers: [{ name: 'this peer', status: consortiumAt(lastRound) }] } as const
  const points = siteNames.flatMap((name) => Array.from({ length: 301 }, (_, step) => pointAt(name, step, 1)))
  const run = { swarm: 'glioma', name: 'glioma', settings: '' }
  const source = { sample: () => ({ run, state, points: points.splice(0), isComplete: false }) }
  using watcher = new RunWatcher({ record, source })
  let history: PageHistory | undefined
  watcher.subscribe((event, data) => {
    if (event === 'history') history = data
  })()
  assert.ok(history && history.points.length <= maxHistoryPoints)
  assert.equal(history.points.filter(({ step }) => step === 300).length, 71)
  assert.equal(record.read(1)?.points.length, 71 * 301)
})
