import assert from 'node:assert/strict'
import { test } from 'node:test'
import { studyLines } from '../../../../src/cli/study/list.ts'
import { siteListShortener } from '../../../../src/results/dashboard/study/short-lists.ts'
import { withJoinedSettings } from '../../../../src/results/dashboard/study/table-layout.ts'
import { metricTable, runsTable } from '../../../../src/results/dashboard/study/tables.ts'
import { drawFoldPlot } from '../../../../src/study/results/fold-plot.ts'
import { largeStudy } from './large-study.ts'

test('no line of a study of 71 sites has a column or a name for each site', () => {
  for (const line of studyLines(largeStudy)) assert.ok(line.split('hospital-').length <= 13, line)
  assert.ok(
    studyLines(largeStudy, 'accuracy', { allSites: true }).some((line) => /-70 +hospital-71/.test(line)),
  )
})

test("the summary of the sites has the extremes and the median of the trainers' final figures", () => {
  const { header, rows } = metricTable(largeStudy, 'accuracy')
  const cells = ['lowest', 'median', 'highest', 'over'].map((title) => rows[0]?.cells[header.indexOf(title)])
  // In Python: the minimum, statistics.median and the maximum of 0.806 + 0.05 * sin(7 * i), for i < 71 but 3.
  assert.deepEqual(cells, ['0.7561 hospital-69', '0.8045', '0.856 hospital-47', 'all but hospital-4'])
})

test('a long list of sites is cut, and says how many it omits', () => {
  const { sites } = largeStudy
  const shorten = siteListShortener(largeStudy)
  assert.equal(shorten(`${sites.join(', ')} left.`), `${sites.slice(0, 11).join(', ')} and 60 more left.`)
  assert.equal(shorten(sites.slice(9, 21).join(', ')), sites.slice(9, 21).join(', '))
})

test('many settings share a column, and those of all rows a note', () => {
  const { header, rows, notes } = withJoinedSettings(runsTable(largeStudy))
  assert.deepEqual(header.slice(0, 3), ['run', 'settings', 'from run'])
  assert.equal(rows[3]?.cells[1], 'learning_rate=0.1, architecture=resnet-50, seed=1')
  assert.match(notes[0] ?? '', /^All rows have weight_decay=0\.0001, .*serverOptimiser=nesterov\.$/)
})

test('the plot of the folds cuts no label', async () => {
  const plot = await drawFoldPlot(largeStudy, 'accuracy')
  assert.ok(plot.includes('>Run 11: hospital-71 (2)<') && plot.includes('config.architecture=resnet-50'))
  assert.doesNotMatch(plot, /…/)
})
