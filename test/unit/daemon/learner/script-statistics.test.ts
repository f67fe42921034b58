import assert from 'node:assert/strict'
import { test } from 'node:test'
import { statisticsOfSummary, summaryOfStatistics } from '../../../../src/daemon/learner/script-statistics.ts'
import { checkScriptStatistics } from '../../../../src/daemon/start/script-fit.ts'
import { newestReading } from '../../../../src/data/reading.ts'
import {
  combineSummaries,
  emptySummary,
  maxSummaryBytes,
  summaryBytes,
} from '../../../../src/data/shared-facts.ts'
import { digestOfColumns, type FeatureStatistics } from '../../../../src/model/trainer/feature-statistics.ts'
import type { Trainer } from '../../../../src/model/trainer/trainer.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'

const own = { columns: ['age'], mean: [50], std: [9] }
const site = (mean: number, std: number) => summaryOfStatistics({ ...own, mean: [mean], std: [std] })

test('neither an attacker nor a site without values moves a column out of the honest range', () => {
  for (const fourth of [site(1e300, 1e-30), site(-1e9, 1e9), site(0, 0), emptySummary]) {
    const combined = combineSummaries([site(48, 8), site(50, 9), site(52, 10), fourth], 1, {
      reading: newestReading,
    })
    const { mean, std } = statisticsOfSummary(combined, own.columns)
    assert.ok(Math.abs(Number(mean[0]) - 50) <= 2 && Math.abs(Number(std[0]) - 9) <= 1, `${mean} ${std}`)
  }
})

test("a script's column that was constant at all members has no influence", () => {
  const summaries = Array.from({ length: 4 }, () => site(100, 0))
  const { mean, std } = statisticsOfSummary(combineSummaries(summaries, 1), own.columns)
  assert.ok(Math.abs((150 - Number(mean[0])) / (Number(std[0]) || 1)) < 1e-20)
})

test('the widest table fits into a summary, and keeps the order of its columns', () => {
  const mean = Array.from({ length: 10_000 }, (_, i) => Math.fround(i / 7))
  const wide = {
    columns: mean.map(() => 'x'.repeat(256)),
    mean,
    std: mean.map((value) => Math.fround(value + 1)),
  }
  assert.ok(summaryBytes(summaryOfStatistics(wide)) < maxSummaryBytes)
  assert.deepEqual(statisticsOfSummary(combineSummaries([summaryOfStatistics(wide)], 0), wide.columns), wide)
})

test('a script is refused unless it asks for the statistics that the founder has signed', () => {
  const signed = `scriptModel.statistics="${digestOfColumns(own)}"`
  const check = (ownStatistics: FeatureStatistics | undefined, ...settings: string[]) =>
    checkScriptStatistics(newSwarm(settings), { ownStatistics } as Trainer)
  check(own, signed)
  check(undefined, 'privacy.epsilon=3')
  assert.throws(() => check(own, signed, 'privacy.epsilon=3'), /the swarm is private/)
  assert.throws(() => check(own), /the founder's does not/)
  assert.throws(() => check(undefined, signed), /this one does not/)
})
