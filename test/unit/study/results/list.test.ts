import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { listStudy, studyLines } from '../../../../src/cli/study/list.ts'
import type { ComparedRun } from '../../../../src/results/dashboard/study/results.ts'
import { formatStudyCsv } from '../../../../src/results/dashboard/study/study-csv.ts'
import { RunRecord } from '../../../../src/results/status/run-record.ts'
import type { StudyRun } from '../../../../src/study/history.ts'
import { drawFoldPlot } from '../../../../src/study/results/fold-plot.ts'
import { readStudyResults } from '../../../../src/study/results/read-results.ts'
import { readSiteCurve, runDatabasePath } from '../../../../src/study/results/run-evidence.ts'
import { runPaths, studyPaths, writeStudyJson } from '../../../../src/study/study-directory.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import {
  aachen,
  bonn,
  cork,
  entryOf,
  evidenceOf,
  foldOf,
  resultsOf,
  rowOf,
  study,
  testimony,
} from './sample-study.ts'

/** Returns the printed text, with `|` between cells. */
const textOf = (runs: ComparedRun[], metric?: string) =>
  studyLines(resultsOf(...runs), metric)
    .join('\n')
    .replace(/ {2,}/g, '|')

function assertLine(text: string, line: string): void {
  assert.ok(text.split('\n').includes(line), `no line "${line}" in:\n${text}`)
}

const memberIn = ({ status }: ReturnType<typeof evidenceOf>, peer: string) =>
  status.members.find((one) => one.peer === peer) ?? assert.fail()

test('a combined figure names its sites, and has no held-out, unpublished or outdated result', () => {
  const [outdated, unpublished] = [evidenceOf(), evidenceOf()]
  memberIn(outdated, bonn).published = { step: 8, samples: 300, accuracy: 0.1, loss: null }
  memberIn(unpublished, aachen).isUnpublished = true
  const whole = rowOf(entryOf(1), evidenceOf())
  const text = textOf([whole, foldOf(2, cork), rowOf(entryOf(3), outdated), rowOf(entryOf(4), unpublished)])
  assertLine(text, '1|0.1|0|finished|0.9|0.7|0.5|0.6|all 3')
  assertLine(text, '2|0.1|0|finished|0.9|0.7|[0.5]|0.75|Aachen, Bonn')
  assertLine(text, '3|0.1|0|finished|0.9|0.1 (round 8)|0.5|0.5571|Aachen, Cork')
  assertLine(text, '4|0.1|0|finished|0.9|0.7|0.5|0.5667|Bonn, Cork')
  assert.match(text, /cover different sites/)
  assert.doesNotMatch(textOf([whole]), /cover different sites|trainers, mean/)
  assert.doesNotMatch(textOf([whole], 'auc'), /pooled/)
})

test('figures of training share no column with tests', () => {
  const evidence = evidenceOf()
  Object.assign(evidence.status.evaluation ?? {}, { fromScript: 'training', neverEvaluates: true })
  assertLine(textOf([rowOf(entryOf(1), evidence)]), '1|0.1|0|finished|-|0.7|0.5|0.5667|Bonn, Cork')
})

test('a site that was away takes the rounds of all from the signed record', () => {
  const evidence = evidenceOf()
  evidence.journal = testimony([[5, 10]])
  evidence.signed.set(aachen, evidence.journal)
  for (const peer of [bonn, cork]) evidence.signed.set(peer, testimony(undefined, { [aachen]: [[5, 10]] }))
  const text = textOf([rowOf(entryOf(1), evidence)])
  assertLine(text, '1|0.1|0|finished|10 of 10|Aachen (6 of 10), Bonn, Cork|missed rounds, recovery')
  assertLine(text, 'Run 1, missed rounds: Aachen did not take part in every round.')
})

test('a run that has finished here shows its failure at another site', () => {
  const run = entryOf(1, { sites: { [bonn]: { state: 'failed', cause: 'its disk is full' } } })
  assertLine(textOf([rowOf(run, evidenceOf())]), 'Run 1, at Bonn failed: its disk is full')
})

test('each disturbance of a fold has its flag', () => {
  const flagsAfter = (disturb: (evidence: ReturnType<typeof evidenceOf>) => unknown) => {
    const evidence = evidenceOf(cork)
    disturb(evidence)
    const { flags, hasEqualWeights } = foldOf(1, cork, evidence)
    return [flags.map(({ kind }) => kind).join(), hasEqualWeights]
  }
  const history = { recent: '', counted: 0, ignored: 0, returns: 1, returnStep: 3 }
  const ending = { voters: [], needed: 2, planned: 20, step: 10 }
  assert.deepEqual(
    [
      flagsAfter(() => {}),
      flagsAfter(({ signed }) => signed.set(bonn, testimony(undefined, { [aachen]: [[2, 10]] }))),
      flagsAfter(({ signed }) => signed.set(cork, testimony([[3, 10]]))),
      flagsAfter((evidence) => Object.assign(memberIn(evidence, cork), { history })),
      flagsAfter(({ signed }) => signed.set(cork, { ...testimony(), weights: 'other' })),
      flagsAfter(({ signed }) => signed.delete(cork)),
      flagsAfter(({ status }) => Object.assign(status, { ending })),
    ],
    [
      ['', true],
      ['missed rounds', true],
      ['recovery', true],
      ['recovery', true],
      ['other weights', false],
      ['unsigned', undefined],
      ['ended early', true],
    ],
  )
})

test('no site is said to have come back because all skipped a round, or because it connected after the end', () => {
  const evidence = evidenceOf()
  for (const peer of [aachen, bonn, cork]) evidence.signed.set(peer, testimony([[3, 10]]))
  memberIn(evidence, bonn).history = { recent: '', counted: 0, ignored: 0, returns: 1, returnStep: 10 }
  assert.deepEqual(rowOf(entryOf(1), evidence).flags, [
    { kind: 'recovery', text: '2 of its rounds were skipped or not observed, because of a restart.' },
  ])
})

test('a last round that was repeated under a later number counts as repeated, not as skipped', () => {
  const flagsOf = (...watched: [number, number][]) => {
    const evidence = evidenceOf()
    Object.assign(evidence.status, { step: 13 })
    for (const peer of [aachen, bonn, cork]) evidence.signed.set(peer, testimony([...watched, [13, 13]]))
    return rowOf(entryOf(1), evidence).flags.map(({ text }) => text)
  }
  const repeated = 'its last round was repeated, so sites may have trained their local tensors once more.'
  assert.deepEqual(flagsOf([1, 9]), [repeated])
  assert.deepEqual(flagsOf([3, 10]), [
    '2 of its rounds were skipped or not observed, because of a restart.',
    repeated,
  ])
})

test('the mean of the folds needs a final score of each site, under the same settings', async () => {
  const two = [foldOf(1, aachen), foldOf(2, bonn)]
  const third = foldOf(3, cork)
  assertLine(textOf([...two, third]), 'Held-out accuracy: unweighted mean 0.7 over 3 sites, from 0.5 to 0.9.')
  const lucky = evidenceOf(cork)
  Object.assign(memberIn(lucky, cork).published ?? {}, { accuracy: 1 })
  const repeated = textOf([...two, third, foldOf(4, cork, lucky)])
  assertLine(repeated, 'Held-out accuracy: unweighted mean 0.7 over 3 sites, from 0.5 to 0.9.')
  assertLine(repeated, "The mean takes each site's first attempt with a score, and so omits run 4.")

  const [changed, outdated] = [evidenceOf(cork), evidenceOf(cork)]
  Object.assign(changed.status, { roster: { changes: [{ id: '', out: bonn }] } })
  Object.assign(memberIn(outdated, cork).published ?? {}, { step: 9 })
  const [voided, failed] = [foldOf(3, cork, changed), { ...third, number: 4, state: 'failed' }]
  for (const fold of [voided, failed, foldOf(3, cork, outdated), { ...third, settings: { 'config.lr': 1 } }])
    assertLine(textOf([...two, fold]), 'No mean: there is no held-out accuracy of Cork.')

  const plot = await drawFoldPlot(resultsOf(...two, voided, failed), 'accuracy')
  for (const text of ['0.9, n = 100', 'Run 3: Cork', 'void: changed members', 'Run 4: Cork', 'failed'])
    assert.ok(plot.includes(`>${text}<`), text)
  assert.equal(plot.match(/aria-roledescription="point"/g)?.length, 4)
})

test('the CSV keeps held-out, pooled and mean figures in rows of their own', () => {
  assert.deepEqual(formatStudyCsv(resultsOf(foldOf(1, cork))).split('\n'), [
    'run,state,cause,flags,config.lr,f,from_run,rounds,site,role,site_state,trained_rounds,code,measured_round,samples,accuracy,auc',
    '1,finished,,,0.1,0,,10,Aachen,trainer,,10,,10,100,0.9,0.95',
    '1,finished,,,0.1,0,,10,Bonn,trainer,,10,,10,300,0.7,0.75',
    '1,finished,,,0.1,0,,10,Cork,held-out,,0,,10,600,0.5,0.55',
    '1,finished,,,0.1,0,,10,Aachen + Bonn,trainers-mean,,,,10,400,,0.8',
    `1,finished,,,0.1,0,,10,Aachen + Bonn,trainers-pooled,,,,10,400,${0.25 * 0.9 + 0.75 * 0.7},`,
    '',
  ])
})

test('texts of scripts and other sites become neither formulas nor terminal codes', () => {
  const evidence = evidenceOf()
  Object.assign(memberIn(evidence, bonn).published ?? {}, {
    metrics: { '=A1': -2, run: 1, constructor: 3, '\x1b[2J': 4 },
  })
  const request = { set: { 'config.lr': -0.5, 'config.net': '@x;+y', toString: 1 } }
  const runs = [
    rowOf(entryOf(1, { request, state: 'failed', cause: '=cmd|"a",\n\x1b[2J' }), evidence),
    rowOf(entryOf(2)),
  ]
  const csv = formatStudyCsv(resultsOf(...runs))
  const [header = '', , second = ''] = csv.split('\n')
  assert.ok(header.endsWith(",accuracy,?[2J,'=A1,auc,constructor,metric run"), header)
  assert.ok(second.startsWith(`1,failed,"'=cmd|""a"",??[2J",,-0.5,'@x;'+y,`), second)
  assert.ok(second.endsWith(',0.7,4,-2,,3,1'), second)
  assert.doesNotMatch(csv + textOf(runs, 'constructor'), /[^\P{Cc}\n]|function/u)
})

async function writeHistory(data: string, runs: readonly StudyRun[]): Promise<void> {
  await writeFile(studyPaths(data).accepted, study.text)
  await writeStudyJson(studyPaths(data).site, { peer: aachen, code: 'a'.repeat(64) })
  for (const run of runs) {
    await mkdir(runPaths(data, run.number).state, { recursive: true })
    await writeStudyJson(runPaths(data, run.number).record, run)
  }
}

test('gaps, damaged runs, new code and the end of the supervisor stay visible', async () => {
  await using data = await makeTemporaryDirectory('study-')
  const withCode = (digit: string) => ({ [bonn]: { state: 'finished', code: digit.repeat(64) } }) as const
  await writeHistory(data.path, [
    entryOf(1, { sites: withCode('a') }),
    entryOf(3, { state: 'failed', sites: withCode('a') }),
    entryOf(4, { state: 'refused', request: { set: { 'config.lr': 99 } } }),
    entryOf(5, { state: 'running', sites: withCode('b') }),
  ])
  await writeFile(join(runPaths(data.path, 3).state, 'swarm.json'), '{')
  const results = await readStudyResults(data.path)
  assert.deepEqual(
    results.runs.map(({ number, state, flags }) => [number, state, ...flags.map(({ kind }) => kind)].join()),
    ['1,finished,unreadable', '2,unknown', '3,failed,unreadable', '4,refused', '5,stopped,new code'],
  )
  assert.match(results.note, /is not running/)
  assert.match(formatStudyCsv(results), /^2,unknown,/m)
  const plot = (name: string) => listStudy({ data: data.path, plot: join(data.path, name) }, assert.fail)
  await assert.rejects(plot('folds.svg'), /--leave-one-out/)
  await assert.rejects(plot('site.json'), /ends with \.svg/)
})

test('a long curve is thinned, and keeps its rare tests and its last point', async () => {
  await using data = await makeTemporaryDirectory('run-')
  using record = new RunRecord(runDatabasePath(data.path))
  const points = Array.from({ length: 1000 }, (_, step) => {
    const figures = { 'loss in training': 1, ...(step % 100 === 0 && { accuracy: 1 }) }
    return { curve: 'this peer', step, timeMs: 0, figures }
  })
  const peers = [{ name: 'this peer', status: evidenceOf().status }]
  record.add(record.begin({ swarm: '', name: '', settings: '' }), { state: { kind: 'swarm', peers }, points })
  const curve = readSiteCurve(data.path, aachen)
  assert.ok(curve.length <= 210 && curve.some(({ step }) => step === 999))
  assert.equal(curve.filter(({ figures }) => 'accuracy' in figures).length, 10)
  assert.deepEqual(readSiteCurve(data.path, bonn), [])
})

test('a restart that left no gap in the record is flagged', () => {
  const run = entryOf(1, { sites: { [bonn]: { state: 'finished', hasResumed: true } } })
  assertLine(
    textOf([rowOf(run, evidenceOf())]),
    'Run 1, recovery: Bonn came back after a restart or an outage.',
  )
})

test('a failure names each site once', () => {
  const failed = (name: string) => ({ state: 'failed', cause: `${name}: ENOSPC` }) as const
  const run = entryOf(1, { sites: { [bonn]: failed('Bonn'), [cork]: failed(cork) } })
  assertLine(textOf([rowOf(run, evidenceOf())]), 'Run 1, at Bonn, Cork failed: ENOSPC')
})

test('a private study does not suggest publishing metrics', () => {
  const evidence = evidenceOf()
  memberIn(evidence, bonn).published = undefined
  const results = resultsOf(rowOf(entryOf(1), evidence))
  assert.match(studyLines(results).join(), /--publish-metrics/)
  assert.doesNotMatch(studyLines({ ...results, isPrivate: true }).join(), /publish/)
})
