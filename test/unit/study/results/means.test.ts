/** The expected deviations are those of Python's `statistics.stdev`. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { studyLines } from '../../../../src/cli/study/list.ts'
import { type ExperimentMean, meansOf } from '../../../../src/results/dashboard/study/means.ts'
import { formatMeansCsv } from '../../../../src/results/dashboard/study/means-table.ts'
import type { ComparedRun } from '../../../../src/results/dashboard/study/results.ts'
import { formatStudyCsv } from '../../../../src/results/dashboard/study/study-csv.ts'
import type { StudyRequest } from '../../../../src/study/history.ts'
import { compareRun } from '../../../../src/study/results/compare-run.ts'
import { flagOtherModels } from '../../../../src/study/results/read-results.ts'
import { cork, entryOf, evidenceOf, peers, resultsOf, rowOf, study } from './sample-study.ts'

type Accuracies = number | readonly (number | undefined)[]

/** A finished run with its own final model. A site whose accuracy is undefined has published none. */
function runOf(number: number, request: StudyRequest, accuracies: Accuracies): ComparedRun {
  const evidence = evidenceOf(request.leftOut)
  for (const [i, member] of evidence.status.members.entries()) {
    const accuracy = typeof accuracies === 'number' ? accuracies : accuracies[i]
    if (accuracy === undefined) member.published = undefined
    else Object.assign(member.published ?? {}, { accuracy })
  }
  return { ...rowOf(entryOf(number, { request }), evidence), weights: `of run ${number}` }
}

const seeded = (number: number, seed: number, accuracies: Accuracies, from?: number) =>
  runOf(number, { set: { seed }, from }, accuracies)

const seeds = [seeded(1, 1, 0.6), seeded(2, 2, 0.66), seeded(3, 3, 0.75)] as const

const meansIn = (runs: readonly ComparedRun[], keys?: string[]) =>
  meansOf(resultsOf(...runs), 'accuracy', keys)

const figuresIn = ({ count, mean, sd }: ExperimentMean) =>
  [count, mean, sd].map((value) => value && Number(value.toFixed(8)))

const textOf = (runs: readonly ComparedRun[]) =>
  studyLines(resultsOf(...runs))
    .join('\n')
    .replace(/ {2,}/g, '|')

test('runs that differ only in their seed have a mean, a sample deviation and a count', () => {
  const other = runOf(4, { set: { seed: 1, 'config.lr': 1 } }, 0.1)
  assert.deepEqual(meansIn([...seeds, other]).map(figuresIn), [[3, 0.67, 0.07549834]])
  assert.match(
    textOf(seeds),
    /^1-3\|0\.1\|0\|trainers, pooled: all 3\|seed \(1, 2, 3\)\|3\|0\.67\|0\.0755\|0\.6\|0\.75$/m,
  )
  const [header, row] = formatMeansCsv(resultsOf(...seeds)).split('\n')
  assert.equal(
    header,
    'runs,config.lr,f,from_runs,evaluated_runs,role,sites,over,metric,count,mean,sd,min,max,cautions,lowest_site,lowest_site_value,highest_site,highest_site_value',
  )
  assert.match(
    row ?? '',
    /^1 2 3,0\.1,0,,,trainer,Aachen \+ Bonn \+ Cork,seed,accuracy,3,0\.6[67]\d*,0\.07549834/,
  )
})

test("a script's own setting tells repetitions apart only if the user says so", () => {
  const folds = [0.6, 0.66, 0.75].map((value, i) => runOf(i + 1, { set: { 'config.fold': i } }, value))
  assert.deepEqual(meansIn(folds), [])
  const [mean = assert.fail()] = meansIn(folds, ['config.fold'])
  assert.deepEqual([mean.over, figuresIn(mean)], [['config.fold'], [3, 0.67, 0.07549834]])
  const uneven = [...folds, runOf(4, { set: { 'config.fold': 0, seed: 2 } }, 0.5)]
  assert.match(meansIn(uneven, ['config.fold'])[0]?.cautions.join() ?? '', /only some combinations/)
})

test('a repeated run cannot replace a score, and every run that does not count is named', () => {
  const cancelled = { ...seeded(3, 3, 0.2), state: 'cancelled' }
  const runs = [seeds[0], seeds[1], cancelled, seeded(4, 3, 0.75), seeded(5, 1, 0.99)]
  assert.deepEqual(meansIn(runs).map(figuresIn), [[3, 0.67, 0.07549834]])
  assert.match(textOf(runs), /^Runs 1-5: Not counted: run 3 \(cancelled\), run 5 \(only the first attempt/m)
})

test('all values of a mean cover the same sites', () => {
  const [mean = assert.fail()] = meansIn([seeded(1, 1, [0.9, 0.7, 0]), seeded(2, 2, [0.5, 0.5, undefined])])
  // (100 * 0.9 + 300 * 0.7) / 400 = 0.75
  assert.deepEqual([mean.sites, mean.mean], [['Aachen', 'Bonn'], 0.625])
  assert.match(mean.cautions.join(), /The values omit Cork/)
})

test('a mean over seeds names the lowest and the highest site of any run', () => {
  const runs = [seeded(1, 1, [0.9, 0.6, 0.8]), seeded(2, 2, [0.7, 0.1, 0.8])]
  assert.match(textOf(runs), /\|0\.1 Bonn, run 2\|0\.9 Aachen, run 1$/m)
  assert.match(formatMeansCsv(resultsOf(...runs)), /,Bonn,0\.1,Aachen,0\.9$/m)
  assert.doesNotMatch(textOf(seeds), /lowest site/)
})

test('a site that sees only its own figures gets their mean', () => {
  const [mean = assert.fail()] = meansIn([seeded(1, 1, [0.5]), seeded(2, 2, [1])])
  assert.deepEqual([mean.sites, mean.mean], [['Aachen'], 0.75])
})

test('bit-equal models give no deviation', () => {
  const [mean = assert.fail()] = meansIn([seeds[0], { ...seeds[1], weights: 'of run 1' }, seeds[2]])
  assert.equal(mean.sd, undefined)
  assert.match(mean.cautions.join(), /runs 1, 2 are bit-equal/)
})

test('a mean says in what else its runs differ', () => {
  const [first, second] = seeds
  const cautionsOf = (...runs: ComparedRun[]) =>
    meansIn([first, ...runs])
      .at(-1)
      ?.cautions.join() ?? ''
  const withSites = (change: object) =>
    second.sites.map((site, i) => (i === 2 ? { ...site, ...change } : site))
  const earlier = second.sites.map((site) => ({
    ...site,
    result: site.result && { ...site.result, round: 8 },
  }))
  const newCode = {
    ...runOf(2, { set: { 'config.lr': 1 } }, 0),
    flags: [{ kind: 'new code', text: '' }],
  } as const
  assert.equal(cautionsOf(second), '')
  assert.match(
    cautionsOf({ ...second, sites: withSites({ trainedRounds: 0 }) }),
    /trained by different sites/,
  )
  assert.match(cautionsOf({ ...second, rounds: 8, sites: earlier }), /different numbers of rounds/)
  assert.match(cautionsOf(newCode, seeds[2]), /changed between the runs, in run 2/)
  assert.match(cautionsOf(seeded(2, 1, 0.7, 1), seeded(3, 2, 0.8, 1)), /descend from run 1/)
})

test('continuations are averaged only with those whose sources are repetitions too', () => {
  const unlike = runOf(4, { set: { seed: 3, 'config.lr': 1 } }, 0)
  const continued = [seeded(5, 1, 0.8, 1), seeded(6, 2, 0.9, 2), seeded(7, 3, 0, 4)]
  assert.deepEqual(
    meansIn([...seeds, unlike, ...continued]).map(({ runs, from }) => [runs, from]),
    [
      [[1, 2, 3], []],
      [
        [5, 6],
        [1, 2],
      ],
    ],
  )
})

const foldsOf = (seed: number, scores: readonly number[]) =>
  scores.map((score, i) => runOf(3 * seed + i - 2, { set: { seed }, leftOut: peers[i] }, score))

test('folds have one spread over the sites and one over the seeds, of complete cross-validations only', () => {
  const means = meansIn([...foldsOf(1, [0.9, 0.7, 0.5]), ...foldsOf(2, [0.8, 0.75, 0.7]), ...foldsOf(3, [1])])
  assert.deepEqual(
    means.map((one) => [one.over, figuresIn(one), one.leftOut.map(({ run }) => run)]),
    [
      [['held-out site'], [3, 0.725, 0.125], [7]],
      [['seed'], [2, 0.725, 0.03535534], [7]],
    ],
  )
  assert.deepEqual(meansIn(foldsOf(1, [0.9, 0.7])).map(figuresIn), [[0, undefined, undefined]])
})

test('a site that was absent from all folds is named, and does not prevent their mean', () => {
  const folds = foldsOf(1, [0.9, 0.7]).map((run) => ({
    ...run,
    sites: run.sites.map((site, i) => (i === 2 ? { ...site, trainedRounds: 0, result: undefined } : site)),
  }))
  assert.match(textOf(folds), /mean 0\.8 over 2 sites.*\nThe mean omits Cork, which took part in no fold/)
  assert.equal(meansIn(folds)[0]?.mean, 0.8)
})

test("the evaluation of a fold keeps the held-out site apart, and is void with another model than the fold's", () => {
  const fold = entryOf(1, { request: { set: {}, leftOut: cork } })
  const entry = entryOf(2, { request: { set: {}, from: 1, evaluates: true } })
  const evaluation = compareRun({ study, isRunning: true, runs: [fold, entry] }, entry, evidenceOf())
  const runs = [rowOf(fold, evidenceOf(cork)), evaluation]
  assert.match(
    textOf(flagOtherModels(runs)),
    /^2\|0\.1\|1\|0\|finished\|0\.9\|0\.7\|\[0\.5\]\|0\.75\|Aachen, Bonn$/m,
  )
  assert.doesNotMatch(textOf(flagOtherModels(runs)), /other model/)
  assert.match(formatStudyCsv(resultsOf(...runs)), /,auc,evaluated_run\n.*^2,.*,Cork,held-out,.*,1$/ms)

  const swapped = flagOtherModels([rowOf(fold, evidenceOf(cork)), { ...evaluation, weights: 'other' }])
  assert.deepEqual(meansIn(swapped).at(-1)?.leftOut, [{ run: 2, reason: 'void' }])
})

test('a site that publishes nothing prevents the mean of evaluated folds, like that of the folds', () => {
  const folds = foldsOf(1, [0.9, 0.7, 0.5])
  const entries = peers.map((leftOut, i) => entryOf(i + 1, { request: { set: { seed: 1 }, leftOut } }))
  const evaluations = entries.map(({ number, request: { set } }) => {
    const evidence = evidenceOf()
    Object.assign(evidence.status.members[2] ?? {}, { published: undefined })
    const entry = entryOf(number + 3, { request: { set, from: number, evaluates: true } })
    return compareRun({ study, isRunning: true, runs: entries }, entry, evidence)
  })
  const { mean, cautions } = meansIn([...folds, ...evaluations]).at(-1) ?? assert.fail()
  assert.equal(mean, undefined)
  assert.match(cautions.join(), /no held-out score of Cork/)
})

test("a private study shows this site's own limit and its spent budget", () => {
  const evidence = evidenceOf()
  Object.assign(evidence.status, { privacy: { epsilon: 2.99, limit: 3, total: 4.5, budget: 10 } })
  const run = rowOf(entryOf(1, { request: { set: { 'privacy.epsilon': 8 } } }), evidence)
  assert.match(textOf([run]), /\|2\.99 of 3\|4\.5 of 10$/m)
  assert.match(formatStudyCsv(resultsOf(run)), /,Aachen,.*,2\.99,3,4\.5,10\n.*,Bonn,.*,,,,\n/)
})
