/** The fixture has reports and results of 0.13.0, with shortened curves. Its third site has withheld five cases. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { scoreLines } from '../../../../src/results/dashboard/scores/score-lines.ts'
import { migratePooledScores } from '../../../../src/results/scores/outdated-scores.ts'
import { poolScores } from '../../../../src/results/scores/pool-scores.ts'
import { pooledScoresSchema } from '../../../../src/results/scores/pooled-scores.ts'
import { scoreReportSchema } from '../../../../src/results/scores/score-report.ts'
import { exactAuc, sampleCases, splitScores } from './sample-cases.ts'

const fixture = join(import.meta.dirname, '../../../fixtures/data/pooled-scores-0.13.0.json')
const { sites, complete, withheld } = JSON.parse(readFileSync(fixture, 'utf8'))

test('stored reports are pooled without the site that has withheld a class', () => {
  for (const { report } of sites) assert.deepEqual(scoreReportSchema.parse(report), report)
  const [results = assert.fail()] = poolScores(sites, 0)
  assert.deepEqual(results.leftOut, [{ name: 'site 2', reason: 'few-cases' }])

  const exact = exactAuc(splitScores([sampleCases(0, [30, 20]), sampleCases(1, [30, 12])], 1))
  assert.ok(Math.abs(Number(results.classes[1]?.auc?.value) - exact) < 0.02)
  assert.equal(results.classes[1]?.calibration?.observed, Number((32 / 92).toPrecision(6)))
  assert.match(scoreLines([results]).join('\n'), /all figures are those of predict --no-calibration/)
})

test('stored results keep only the figures that cannot be wrong, and say how to get the others', () => {
  const [sound, biased] = [complete, withheld].map((one) =>
    pooledScoresSchema.parse(migratePooledScores(one)),
  )
  assert.equal(sound?.classes[1]?.auc?.value, complete.classes[1].auc.value)
  assert.equal(sound?.classes[1]?.sensitivity, null)
  for (const { auc, roc, calibration } of biased?.classes ?? assert.fail())
    assert.deepEqual([auc, roc, calibration], [null, [], null])
  assert.match(scoreLines(biased && [biased]).join('\n'), /status --threshold 0\.5 computes all anew/)
  assert.equal(biased && migratePooledScores(biased), biased)
})
