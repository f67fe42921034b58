import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import fs, { mkdir, readdir, readFile, readlink, rm, symlink, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { test as nodeTest, type TestContext } from 'node:test'
import { studyAdd } from '../../../src/cli/study/queue.ts'
import { readNextOrigin } from '../../../src/daemon/launch/continue-run.ts'
import { takeLock } from '../../../src/daemon/state/state-directory.ts'
import { StudyFounder } from '../../../src/study/founder.ts'
import { hasEnded, readStudyRuns, type SiteState, type StudyRequest } from '../../../src/study/history.ts'
import { decodePoll, encodePoll } from '../../../src/study/messages.ts'
import { addRuns, cancelRuns, resumeQueue } from '../../../src/study/queue.ts'
import { readStudyResults } from '../../../src/study/results/read-results.ts'
import { runPaths, studyPaths } from '../../../src/study/study-directory.ts'
import { acceptedStudy, keys } from './accepted-study.ts'
import { idlePoll } from './idle-poll.ts'
import { everybody, firstInputs, joiners, mockSites } from './mock-sites.ts'

/** A wrong state shows as a wait without end. */
const test = (name: string, body: (t: TestContext) => Promise<void>) =>
  nodeTest(name, { timeout: 60_000 }, body)

const runs = (count: number) => ({
  grid: { 'config.lr': Array.from({ length: count }, (_, i) => (i + 1) / 1000) },
})
const crash = {
  status: 1,
  code: 'MODEL_TRAINER_FAILED',
  message: 'MODEL_TRAINER_FAILED: no such patient: Meier',
}

function allMatch(causes: readonly string[], pattern: RegExp): void {
  for (const cause of causes) assert.match(cause, pattern)
}

test('each run gets a fresh copy of the frozen code, until the operator accepts new code', async (t) => {
  const sites = await mockSites(t)
  const code = join(sites.root, 'code')
  await symlink(join(code, 'train.py'), join(code, 'inner'))
  await symlink('../scans', join(code, 'outer'))
  await sites.start(everybody)
  await writeFile(join(code, 'train.py'), 'second')
  await addRuns(sites.data('Bern'), runs(1))
  await sites.finish(1)
  await writeFile(join(runPaths(sites.data('Geneva'), 1).work, 'best.pt'), '')
  await sites.stop('Geneva', 'Zurich')
  await sites.start(['Geneva'])
  await sites.start(['Zurich'], { isNewCode: true })
  await addRuns(sites.data('Bern'), runs(1))
  await sites.finish(2)

  const { work } = runPaths(sites.data('Geneva'), 2)
  assert.deepEqual(await readdir(work), ['inner', 'outer', 'train.py'])
  assert.equal(await readFile(join(work, 'inner'), 'utf8'), 'first')
  assert.equal(await readlink(join(work, 'outer')), join(sites.root, 'scans'))
  assert.equal(await readFile(join(runPaths(sites.data('Zurich'), 2).work, 'train.py'), 'utf8'), 'second')
  const [, run] = await readStudyRuns(sites.data('Lugano'))
  assert.equal(new Set(Object.values(run?.sites ?? {}).map((site) => site.code)).size, 2)
})

for (const [forged, ...changes] of [
  ['f=0'],
  ['config.net=$(touch marker)'],
  ['privacy=null', 'privacy.epsilon=1'],
] as const)
  test(`no site starts a process if the founder signs ${forged}, and both ends name the setting`, async (t) => {
    const sites = await mockSites(t, 'agreement.rule=arc>caf>clamp', ...changes)
    sites.forged = [forged]
    await sites.start(everybody)
    await addRuns(sites.data('Bern'), runs(1))
    allMatch(await sites.reach(1, 'refused'), new RegExp(`STUDY_OUTSIDE: ${forged.split('=')[0]} is `))
    assert.deepEqual(
      sites.processes.map(({ name }) => name),
      ['Bern'],
    )
  })

test('sites refuse a value out of range and a surplus run from a founder that ignores the terms', async (t) => {
  const sites = await mockSites(t, 'study.runs=1')
  const wider = acceptedStudy('study.vary={config.lr: {min: 0, max: 9}}')
  await sites.start(['Bern'], { study: { ...wider, id: sites.study.id } })
  await sites.start(joiners)
  await addRuns(sites.data('Bern'), { grid: { 'config.lr': [5, 0.01, 0.02] } })
  allMatch(
    await sites.reach(1, 'refused'),
    /config\.lr is 5, but the study allows a number from 0\.001 to 0\.1/,
  )
  await sites.finish(2)
  allMatch(await sites.reach(3, 'refused'), /at most 1 \(study\.runs\)/)
  // The founder has accepted all three runs, and may start one before it hears the refusals.
  assert.equal(sites.processes.filter(({ name }) => name !== 'Bern').length, joiners.length)
})

test('a founder that forgets its history can neither repeat a run nor rewrite it', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(1))
  await sites.finish(1)
  await sites.stop('Bern')
  await rm(studyPaths(sites.data('Bern')).runs, { recursive: true })
  await addRuns(sites.data('Bern'), { grid: { 'config.net': ['large'] } })
  await sites.start(['Bern'])
  allMatch(await sites.reach(1, 'missed', ['Bern']), /had lost this run/)
  await sites.finish(2)
  const [run] = await readStudyRuns(sites.data('Geneva'))
  assert.deepEqual([run?.state, run?.request.set], ['finished', { 'config.lr': 0.001 }])
  assert.equal(sites.processes.length, 2 * everybody.length)
})

test('such a run is refused also if the reports arrive while the founder reads its queue', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(1))
  await sites.finish(1)
  await sites.stop(...everybody)
  await rm(studyPaths(sites.data('Bern')).runs, { recursive: true })
  await addRuns(sites.data('Bern'), runs(1))

  const allReported = Promise.withResolvers<void>()
  sites.tamper = (answer) => {
    const states = Object.values<SiteState>(JSON.parse(answer).runs[0]?.sites ?? {})
    if (states.filter(({ state }) => state === 'finished').length === joiners.length) allReported.resolve()
    return answer
  }
  t.mock.method(StudyFounder.prototype, 'findEnd').mock.mockImplementationOnce(async () => {
    await sites.start(joiners)
    await allReported.promise
    return undefined
  })
  await sites.start(['Bern'])
  const ended = async () => (await readStudyRuns(sites.data('Bern'))).find(({ state }) => hasEnded(state))
  assert.equal((await sites.until(ended)).state, 'refused')
  assert.equal(sites.processes.length, everybody.length)
})

test('frozen code that has changed runs nowhere, and stops the next start', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  const { code } = studyPaths(sites.data('Geneva'))
  const [digest = ''] = await readdir(code)
  await writeFile(join(code, digest, 'train.py'), 'edited')
  await addRuns(sites.data('Bern'), runs(1))
  allMatch(await sites.reach(1, 'refused'), /^Geneva: STUDY_DAMAGED/)
  await sites.stop('Geneva')
  await assert.rejects(sites.start(['Geneva']), /STUDY_DAMAGED.*--new-code/)
  await rm(join(code, digest), { recursive: true })
  await assert.rejects(sites.start(['Geneva']), /STUDY_DAMAGED/)
  await sites.start(['Geneva'], { isNewCode: true })
})

test('two study files that differ are named at both ends, and a directory keeps its study', async (t) => {
  const sites = await mockSites(t)
  await sites.start(['Bern'])
  await sites.start(['Geneva'], { study: acceptedStudy('study.runs=7') })
  await addRuns(sites.data('Bern'), runs(1))
  await sites.notes('Geneva', /study\.runs is 100 at the founder, and 7/)
  await sites.notes('Bern', /waits for Geneva \(.*study\.runs.* 7 at Geneva\), Lugano, Zurich/)
  assert.deepEqual(await readStudyRuns(sites.data('Geneva')), [])
  await sites.stop('Geneva')
  await sites.start(['Geneva'])
  await sites.reach(1, 'waiting', ['Geneva'])
  await sites.stop('Geneva')
  await assert.rejects(
    sites.start(['Geneva'], { study: acceptedStudy('f=0') }),
    /STUDY_OTHER_DIRECTORY.* f is 1, not 0/,
  )
})

test("a crashed process starts twice more, other sites learn only the error's code, and the queue goes on", async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(1))
  await addRuns(sites.data('Bern'), { ...runs(1), from: 1 })
  await addRuns(sites.data('Bern'), runs(1))
  await sites.exit(['Geneva', 'Geneva', 'Geneva'], crash)
  const told = 'Geneva: MODEL_TRAINER_FAILED'
  assert.deepEqual(await sites.reach(1, 'failed'), [told, `Geneva: ${crash.message}`, told, told])
  assert.doesNotMatch(await readFile(runPaths(sites.data('Bern'), 1).record, 'utf8'), /Meier/)
  allMatch(await sites.reach(2, 'refused'), /Run 1 has left no final model/)
  await sites.finish(3)
})

test('a run that has begun goes on without f sites, and fails without more', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(2))
  await sites.admit(1)
  await sites.exit(['Geneva', 'Geneva', 'Geneva'], crash)
  await sites.until(
    async () => (await readStudyRuns(sites.data('Zurich')))[0]?.sites[keys.Geneva.peer]?.state === 'failed',
  )
  await sites.exit(['Bern', 'Lugano', 'Zurich'])
  await sites.reach(1, 'finished', ['Bern', 'Lugano', 'Zurich'])
  await sites.admit(2)
  await sites.exit(['Geneva', 'Lugano'], { status: 1, code: 'PRIVACY_LEDGER_FAILED' })
  await sites.reach(2, 'failed')
})

test('an absent site is named, the queue pauses, and the site later learns of every run', async (t) => {
  const sites = await mockSites(t, 'study.hoursToJoin=0.00003')
  await sites.start(['Bern', 'Geneva', 'Lugano'])
  await addRuns(sites.data('Bern'), runs(70))
  await sites.notes('Geneva', /queue is paused/)
  allMatch(await sites.reach(3, 'failed', ['Bern']), /Zurich did not join .*study\.hoursToJoin/)
  await sites.stop('Bern')
  await cancelRuns(sites.data('Bern'), [4])
  await sites.start(['Bern', 'Zurich'])
  await sites.reach(4, 'cancelled')
  const states = (await readStudyRuns(sites.data('Zurich'))).map(({ state }) => state)
  assert.deepEqual(states, ['missed', 'missed', 'missed', 'cancelled', ...Array(66).fill('queued')])
  assert.equal(await resumeQueue(sites.data('Bern')), true)
  await sites.reach(5, 'failed', ['Bern'])
})

test('cancel stops the last run at every site, and keeps its files', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(1))
  await sites.admit(1)
  await cancelRuns(sites.data('Bern'), [1])
  await sites.reach(1, 'cancelled')
  for (const { exit, paths } of sites.processes)
    assert.deepEqual([exit?.status, existsSync(paths.work)], [130, true])
})

test('a restarted site waits for its orphan, and then resumes the same run without the founder', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(1))
  await sites.admit(1)
  const before = sites.running('Geneva') ?? assert.fail()
  await sites.stop('Bern', 'Geneva')
  const orphan = await takeLock(before.paths.state)
  await sites.start(['Geneva'])
  await sites.notes('Geneva', /an earlier process/)
  assert.equal(sites.running('Geneva'), undefined)
  await orphan.release()
  assert.deepEqual((await sites.until(() => sites.running('Geneva'))).options, before.options)
})

for (const away of ['Zurich', 'Bern'] as const)
  test(`${away} misses the end of a run, says so, and takes part in the next`, async (t) => {
    const sites = await mockSites(t)
    const others = everybody.filter((name) => name !== away)
    await sites.start(everybody)
    await addRuns(sites.data('Bern'), runs(2))
    await sites.admit(1)
    await sites.stop(away)
    await sites.exit(others)
    await sites.reach(1, 'finished', others)
    await sites.start([away])
    await sites.reach(1, 'missed', [away])
    await sites.finish(2)
  })

test('a site stops a run at the time limit by itself', async (t) => {
  const sites = await mockSites(t)
  await sites.start(['Bern', 'Lugano', 'Zurich'])
  await sites.start(['Geneva'], {
    study: { ...sites.study, terms: { ...sites.study.terms, hoursPerRun: 1e-5 } },
  })
  await addRuns(sites.data('Bern'), runs(1))
  allMatch(await sites.reach(1, 'failed'), /^Geneva: .*study\.hoursPerRun/)
})

test('a site stops a run that outgrows the disk limit, refuses the next, and deletes nothing', async (t) => {
  const sites = await mockSites(t, 'f=0')
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(2))
  await sites.admit(1)
  const checkpoint = join(runPaths(sites.data('Lugano'), 1).work, 'best.pt')
  await writeFile(checkpoint, Buffer.alloc(1e6))
  allMatch(await sites.reach(1, 'failed'), /^Lugano: STUDY_NO_ROOM.*study\.diskGB/)
  allMatch(await sites.reach(2, 'refused'), /^Lugano: STUDY_NO_ROOM/)
  assert.ok(existsSync(checkpoint))
})

test('a run that a full disk has stopped waits for room, and then goes on', async (t) => {
  const sites = await mockSites(t, 'f=0')
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(1))
  await sites.admit(1)
  await sites.exit(['Lugano', 'Lugano'], crash)
  await sites.until(() => sites.running('Lugano'))
  let freeBytes = 0
  const statfs = t.mock.method(fs, 'statfs', async () => ({ bavail: freeBytes, bsize: 1 }))
  syncBuiltinESMExports()
  t.after(() => {
    statfs.mock.restore()
    syncBuiltinESMExports()
  })
  await sites.exit(['Lugano'], { status: 1, code: 'DAEMON_CANNOT_RECORD' })
  await sites.notes('Lugano', /waits for disk space/)
  freeBytes = 1e9
  await sites.finish(1)
})

test('a site that cannot write its history starts nothing, tells the founder, and goes on afterwards', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  const { record } = runPaths(sites.data('Lugano'), 1)
  await mkdir(record, { recursive: true })
  await addRuns(sites.data('Bern'), runs(1))
  await sites.notes('Bern', /waits for Lugano \(it cannot write to its disk\)/)
  assert.deepEqual(sites.processes, [])
  await rm(record, { recursive: true })
  await sites.finish(1)
})

test('add queues a whole grid or nothing, and only at the founder', async (t) => {
  const sites = await mockSites(t, 'study.runs=12', 'study.leaveOneOut.f=0')
  await sites.start(['Bern', 'Geneva'])
  await sites.stop('Bern', 'Geneva')
  const data = sites.data('Bern')
  await assert.rejects(addRuns(data, { grid: { 'config.lr': [0.01, 5] } }), /config\.lr is 5/)
  await assert.rejects(addRuns(data, { grid: {}, from: 9 }), /Run 9 does not exist/)
  await assert.rejects(addRuns(sites.data('Geneva'), runs(1)), /STUDY_NOT_FOUNDER.*Bern/)
  await addRuns(data, { grid: { 'config.lr': [0.01, 0.1], 'config.net': ['small', 'large'] } })
  await Promise.all([1, 2].map(() => addRuns(data, { grid: {}, leaveOneOut: true })))
  const describe = ({ set, leftOut }: StudyRequest) => leftOut ?? Object.values(set).join(' ')
  assert.deepEqual(
    (await readStudyRuns(data)).map(({ request }) => describe(request)),
    ['0.01 small', '0.01 large', '0.1 small', '0.1 large', ...sites.study.sites, ...sites.study.sites],
  )
  await assert.rejects(addRuns(data, runs(1)), /is 13, .*study\.runs/)
  await cancelRuns(data, [2])
  await assert.rejects(addRuns(data, { grid: {}, from: 2 }), /no final model .*cancelled/)
  assert.equal((await addRuns(data, runs(1)))[0]?.number, 13)
})

test('folds of four sites are refused unless the study file allows the lower f', async (t) => {
  const sites = await mockSites(t, 'study.leaveOneOut.f=1')
  await sites.start(['Bern'])
  await assert.rejects(
    addRuns(sites.data('Bern'), { grid: {}, leaveOneOut: true }),
    /AGREEMENT_OUTSIDE_PROOF/,
  )
})

test('a poll counts only from a listed site, unchanged, and on the connection for which it was signed', async () => {
  const listed = [keys.Geneva.peer, keys.Lugano.peer]
  const digest = 'a'.repeat(64)
  const content = { ...idlePoll(digest), reports: [{ number: 1, digest, state: 'waiting' as const }] }
  const poll = await encodePoll(keys.Geneva, 'caller', content)
  assert.deepEqual(await decodePoll(poll, 'caller', listed), { ...content, site: keys.Geneva.peer })
  assert.equal(await decodePoll(poll, 'another', listed), undefined)
  for (const forged of [
    poll.replace('waiting', 'refused'),
    poll.replace(keys.Geneva.peer, keys.Lugano.peer),
    await encodePoll(keys.Zurich, 'caller', content),
    await encodePoll(keys.Geneva, 'caller', { ...content, obstacle: '\u001b[2J' }),
  ])
    assert.equal(await decodePoll(forged, 'caller', listed), undefined)
})

test('--from resets no setting in silence', async (t) => {
  const sites = await mockSites(t, 'study.leaveOneOut.f=0')
  await sites.start(['Bern'])
  await sites.stop('Bern')
  const data = sites.data('Bern')
  await addRuns(data, { grid: { 'config.lr': [0.1, 0.01], 'config.net': ['large'] } })
  await assert.rejects(
    addRuns(data, { grid: {}, from: 1 }),
    /config\.lr=0\.1 \(default: 0\.01\), config\.net=/,
  )
  await assert.rejects(addRuns(data, { ...runs(2), from: 1 }), /Run 1 has config\.net="large" .*--set/)
  await assert.rejects(addRuns(data, { grid: {}, from: 1, leaveOneOut: true }), /no earlier model in a fold/)
  await addRuns(data, { grid: { 'config.net': ['small'] }, from: 2 })
  await addRuns(data, { grid: {}, leaveOneOut: true })
  const lines: string[] = []
  await studyAdd({ data, set: [], from: 5 }, (line) => lines.push(line))
  assert.match(lines.join('\n'), /run 5 is a fold with f = 0; its held-out site, Geneva, will now train/)
})

test('other sites learn of a restart within a run, and that an option has changed, but not its value', async (t) => {
  const sites = await mockSites(t)
  const dataset = 'c'.repeat(64)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(1))
  await sites.admit(1)
  await sites.stop(...everybody)
  await sites.start(['Bern', 'Geneva', 'Lugano'])
  await sites.start(['Zurich'], { inputs: { ...firstInputs, trainer: 'd'.repeat(64) } })
  await sites.until(() => everybody.every(sites.running))
  await sites.finish(1)
  await sites.stop('Geneva')
  await sites.start(['Geneva'], { inputs: { ...firstInputs, dataset } })
  await addRuns(sites.data('Bern'), runs(3))
  await sites.exit(['Geneva'], { status: 2 })
  await sites.finish(3)
  await sites.finish(4)

  const results = await readStudyResults(sites.data('Lugano'))
  const newDataset = ['Geneva changed --dataset before or during this run.']
  assert.deepEqual(
    results.runs.map(({ flags }) =>
      flags.filter(({ kind }) => kind.startsWith('new')).map(({ text }) => text),
    ),
    [['Zurich changed --trainer before or during this run.'], newDataset, newDataset, []],
  )
  assert.deepEqual(
    results.runs.map((run) => run.sites.filter((site) => site.hasResumed).length),
    [4, 0, 0, 0],
  )
  assert.ok(!JSON.stringify(await readStudyRuns(sites.data('Bern'))).includes(dataset))
})

test('up --rounds refuses a run of a study', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), runs(1))
  await sites.finish(1)
  const data = runPaths(sites.data('Geneva'), 1).state
  await assert.rejects(
    readNextOrigin({ data, rounds: 600, outsideProof: false }),
    /DAEMON_CANNOT_CONTINUE.*study add --from 1$/,
  )
})
