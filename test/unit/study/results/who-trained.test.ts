import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runsTable } from '../../../../src/results/dashboard/study/tables.ts'
import type { Rounds } from '../../../../src/results/record/rounds.ts'
import { entryOf, evidenceOf, resultsOf, rowOf, testimony } from './sample-study.ts'

/** The column "trained by" of a run that has failed after `step`, without a signed record. */
function trainedBy(step: number, watched: Rounds): string | undefined {
  const evidence = {
    status: { ...evidenceOf().status, step },
    journal: testimony(watched),
    signed: new Map(),
  }
  const failed = rowOf(entryOf(1, { state: 'failed' }), evidence)
  const { header, rows } = runsTable(resultsOf(failed, rowOf(entryOf(2), evidenceOf())))
  return rows[0]?.cells[header.indexOf('trained by')]
}

test('nobody has trained a run that fails in its first round', () => {
  assert.equal(trainedBy(0, []), '')
})

test('rounds that a crash has kept out of the journal do not count as untrained', () => {
  assert.equal(trainedBy(2, [[1, 2]]), 'all 3')
  assert.equal(trainedBy(2, []), '')
})

test('a status from before the roster says nothing about training or weights', () => {
  const status = { ...evidenceOf().status, step: 0, members: [] }
  const row = rowOf(entryOf(1, { state: 'missed' }), { status, journal: testimony([]), signed: new Map() })
  assert.deepEqual([row.hasEqualWeights, row.sites[0]?.trainedRounds], [undefined, undefined])
})
