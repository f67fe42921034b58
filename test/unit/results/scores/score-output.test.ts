/** The tables, CSV and SVG of pooled scores. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RunResult } from '../../../../src/lab/results.ts'
import { scoreFiles, scoreTableLines } from '../../../../src/lab/sweeps/sites/sweep-scores.ts'
import { calibrationRows, rocRows, scoreRows } from '../../../../src/results/dashboard/scores/score-csv.ts'
import { scoreLines } from '../../../../src/results/dashboard/scores/score-lines.ts'
import { drawCalibration, drawRoc } from '../../../../src/results/dashboard/scores/score-plots.ts'
import { classLabel, rangeText, thresholdText } from '../../../../src/results/dashboard/scores/score-text.ts'
import { groupScores } from '../../../../src/results/scores/group-scores.ts'
import { poolScores } from '../../../../src/results/scores/pool-scores.ts'
import { sampleCases } from './sample-cases.ts'

const classes = ['=cmd()', '</text><script>', '\u001b[2J\nred']
const sites = [
  [30, 30, 30],
  [4, 40, 50],
  [20, 20, 20],
].map((sizes, i) => ({
  name: `@site ${i}`,
  report: groupScores(sampleCases(i, sizes, { classes }), 10),
}))
const silent = { name: 'silent', report: 'no-report' } as const
const cohorts = poolScores([...sites, silent], 1)
const [results = assert.fail()] = cohorts

test('names stay text in the terminal, in CSV and in SVG', () => {
  assert.doesNotMatch(scoreLines(cohorts).join(), /\p{C}/u)
  for (const rows of [scoreRows(cohorts), rocRows(cohorts), calibrationRows(cohorts)]) {
    assert.ok(rows.flat().includes("'=cmd()"))
    assert.ok(rows.every((row) => row.length === rows[0]?.length))
    assert.deepEqual(
      rows.flat().filter((cell) => /^[=+@-]|\p{C}/u.test(cell)),
      [],
    )
  }
  for (const svg of [drawRoc(results, results.classes), drawCalibration(results, results.classes)]) {
    assert.match(svg, /&#60;\/text&#62;&#60;script&#62;/)
    assert.doesNotMatch(svg.replaceAll('\n', ''), /<script|NaN|\p{C}/u)
  }
})

function recordsOf([head = [], ...rows]: string[][]): Record<string, string | undefined>[] {
  return rows.map((row) => Object.fromEntries(head.map((title, i) => [title, row[i]])))
}

const textOf = (svg: string): string => svg.replace(/<[^>]*>/g, ' ').replace(/\s+/g, ' ')
const siteWith = (seed: number, sizes: number[]) => ({
  name: `site ${seed}`,
  report: groupScores(sampleCases(seed, sizes), 10),
})

test('each figure names its sites and cases, also in the files', () => {
  const text = scoreLines(cohorts).join('\n')
  assert.match(text, /=cmd\(\) +50 +150 cases of 2 sites/)
  assert.match(text, /The class "=cmd\(\)" is withheld or absent at @site 1, whose cases are in none/)
  assert.match(text, /The calibration covers only the 150 cases of 2 sites: @site 0, @site 2\./)
  assert.match(text, /Not included, because no scores have arrived: silent\./)

  const [withheld, published] = recordsOf(scoreRows(cohorts))
  assert.deepEqual(
    [withheld?.sites, withheld?.negatives, withheld?.note],
    ["'@site 0 | @site 2", '100', 'without @site 1 | silent'],
  )
  assert.deepEqual(
    [published?.sites, published?.calibration_sites, published?.calibration_cases],
    ["'@site 0 | @site 1 | @site 2", "'@site 0 | @site 2", '150'],
  )
  for (const rows of [rocRows(cohorts), calibrationRows(cohorts)])
    assert.equal(recordsOf(rows)[0]?.sites, withheld?.sites)
  assert.match(textOf(drawRoc(results, results.classes)), /on 150 cases of 2 sites.*on 234 cases of 3 sites/)
  assert.match(
    textOf(drawCalibration(results, results.classes)),
    /on 150 cases of 2 sites.*Not included: 1 site/,
  )
})

test('if one site remains, there is no pooled figure, and a remedy', () => {
  const alone = poolScores([siteWith(1, [200, 20]), siteWith(2, [200, 9]), siteWith(3, [200, 3])], 1)
  const [row] = recordsOf(scoreRows(alone))
  assert.deepEqual([row?.auc, row?.sensitivity, row?.specificity, row?.brier], ['', '', '', ''])
  assert.match(scoreLines(alone).join('\n'), /no pooled figure.*a site needs 10 test cases of each class/s)
})

test('neither of two sites with equal scores is called the author', () => {
  const twins = poolScores([siteWith(1, [20, 20]), { ...siteWith(1, [20, 20]), name: 'copier' }], 0)
  assert.match(scoreLines(twins).join('\n'), /equal scores.*count as one: copier, site 1\./)
  const notes = recordsOf(scoreRows(twins)).flatMap(({ site, note }) => (site ? `${site}: ${note}` : []))
  assert.deepEqual([...new Set(notes)], ['copier: same scores as site 1', 'site 1: same scores as copier'])
})

test("a small site's rough figure is shown as a range, and a pooled one is marked", () => {
  const text = scoreLines(poolScores([siteWith(4, [200, 15])], 0)).join('\n')
  assert.match(text, /^site 4 +215 +15 +0\.\d{3}-0\.\d{3} +1\.000 /m)
  assert.match(text, /^class 1 +15 +~0\.\d{3} \(/m)
})

test('harmless class names stay as they are, and long ones stay different', () => {
  const persian = '\u062e\u0648\u0634\u200c\u062e\u06cc\u0645'
  const report = groupScores(sampleCases(1, [20, 20, 20], { classes: ['-1', persian, '\uff1d1+1'] }), 10)
  const written = recordsOf(scoreRows(poolScores([{ name: 'a', report }], 0))).map((row) => row.class)
  assert.deepEqual(written.slice(0, 3), ['-1', persian, "'\uff1d1+1"])
  const long = 'Invasive ductal carcinoma of the breast, grade '
  assert.notEqual(classLabel(`${long}1`), classLabel(`${long}3`))
})

test("a confident model's thresholds stay apart, and below 1", () => {
  const report = groupScores(sampleCases(1, [500, 500], { separation: 18 }), 10)
  const [, ...points] = recordsOf(rocRows(poolScores([{ name: 'a', report }], 0))).filter(
    (row) => row.class === 'class 1',
  )
  const thresholds = points.map(({ threshold }) => Number(threshold))
  assert.equal(new Set(thresholds).size, thresholds.length)
  assert.ok(thresholds.every((threshold) => Number(thresholdText(threshold)) < 1))
})

test('a printed range is rounded outwards', () => {
  assert.equal(rangeText([0.8209, 0.8501]), '0.820-0.851')
  assert.equal(rangeText([0, 1]), '0.000-1.000')
})

test("a sweep's table has the first seed, and its files have all", () => {
  const runs = [1, 2].map(
    (seed) => ({ arm: 1, label: 'median', seed, final: { pooledScores: results } }) as RunResult,
  )
  assert.equal(scoreTableLines(runs).filter((line) => /^1 .*\(0\./.test(line)).length, 3)
  const [table] = scoreFiles('sweep', runs)
  assert.equal(table?.content.match(/^1,median,[12],trainers,pooled,/gm)?.length, 6)
  assert.deepEqual(scoreFiles('sweep', [{ ...runs[0], final: null } as RunResult]), [])
})
