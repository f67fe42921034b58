/** Sites that are away: runs start without them, and they fetch the results later. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { readFile, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test as nodeTest, type TestContext } from 'node:test'
import { studyLines } from '../../../src/cli/study/list.ts'
import { statisticsPath } from '../../../src/daemon/learner/script-statistics.ts'
import { readStoredRecord } from '../../../src/daemon/run/stored-record.ts'
import { modelPath, readMembership } from '../../../src/daemon/state/state-directory.ts'
import { unreportedMoments } from '../../../src/data/common/common-moments.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { swarmIdOf } from '../../../src/peer/membership/swarm-document.ts'
import { formatStudyCsv } from '../../../src/results/dashboard/study/study-csv.ts'
import { idleSettingWarnings } from '../../../src/settings/swarm-file/idle-settings.ts'
import { readSwarmFile } from '../../../src/settings/swarm-file/swarm-file.ts'
import { readStudyHistory, readStudyRuns, type StudyRun } from '../../../src/study/history.ts'
import { localTensorFlags } from '../../../src/study/missed/flags.ts'
import { FounderTransfers } from '../../../src/study/missed/founder-transfers.ts'
import { readSummaries } from '../../../src/study/missed/site-summary.ts'
import { addRuns } from '../../../src/study/queue.ts'
import { readStudyResults } from '../../../src/study/results/read-results.ts'
import { type SiteOptions, StudySite } from '../../../src/study/site.ts'
import { runPaths } from '../../../src/study/study-directory.ts'
import { silentLog } from '../../../src/util/log.ts'
import { statusOf } from '../results/dashboard/sample-swarm.ts'
import { acceptedStudy, keys } from './accepted-study.ts'
import { idOf, learn, voteAt } from './membership/voting.ts'
import { accuracyOf, finishWithResults, stateOf, tensorsOf, writeMockModel } from './mock-results.ts'
import { everybody, joiners, type MockSites, mockSites, type Name } from './mock-sites.ts'

/** A wrong state shows as a wait without end. */
const test = (name: string, body: (t: TestContext) => Promise<void>) =>
  nodeTest(name, { timeout: 120_000 }, body)

const tolerant = 'membership.waitForAbsentMs=60000'
const roomy = { maxDiskBytes: 1e7, isPublishing: true }
const present: Name[] = ['Bern', 'Geneva', 'Lugano']

/** Zurich is switched off while the others finish run 1. */
async function runWithoutZurich(
  t: TestContext,
  run: Parameters<typeof finishWithResults>[3] = {},
  ...set: string[]
) {
  const sites = await mockSites(t, tolerant, ...set)
  await sites.start(present, roomy)
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.admit(1, present)
  await finishWithResults(sites, 1, present, run)
  await sites.until(async () => (await readSummaries(sites.data('Bern'), 1)).size === 2)
  return sites
}

/** Returns the run's row in the table of `name`, once that has the summaries of three sites. */
async function fetchedRow(sites: MockSites, name: Name, number = 1) {
  await sites.until(
    async () => (await readStudyRuns(sites.data(name)))[number - 1]?.fetched?.sites.length === 3,
  )
  return (await readStudyResults(sites.data(name))).runs[number - 1] ?? assert.fail()
}

/** Starts Zurich, and waits until it warns in this way. It must then have no model. */
async function refusesToFetch(sites: MockSites, pattern: RegExp, own = {}): Promise<void> {
  const warnings: string[] = []
  await sites.start(['Zurich'], {
    ...roomy,
    log: { ...silentLog, warn: (text) => warnings.push(text) },
    ...own,
  })
  await sites.until(() => warnings.some((text) => pattern.test(text)))
  await sites.stop('Zurich')
  assert.equal(existsSync(modelPath(stateOf(sites, 'Zurich'))), false)
  assert.equal((await readStudyResults(sites.data('Zurich'))).runs[0]?.state, 'missed')
}

const accuracies = ({ sites }: Awaited<ReturnType<typeof fetchedRow>>) =>
  sites.map(({ result }) => result?.metrics.accuracy)

test('a site that was switched off gets the model, the record and only the published figures', async (t) => {
  const sites = await runWithoutZurich(t, { publishers: ['Bern', 'Lugano'] })
  await sites.start(['Zurich'], roomy)
  const row = await fetchedRow(sites, 'Zurich')
  assert.deepEqual([row.state, row.round, row.sites[3]?.state], ['finished', 5, 'missed'])
  assert.deepEqual(accuracies(row), [accuracyOf('Bern'), undefined, accuracyOf('Lugano'), undefined])
  assert.deepEqual(
    row.sites.map(({ trainedRounds }) => trainedRounds),
    [5, 5, 5, 0],
  )
  assert.deepEqual(await readTensorFile(modelPath(stateOf(sites, 'Zurich'))), {
    tensors: tensorsOf(1),
    metadata: { format: 'pt', step: '5', statistics: 'common' },
  })
  assert.equal(await readFile(statisticsPath(stateOf(sites, 'Zurich')), 'utf8'), 'common')
  assert.deepEqual(row.attendance, { absent: ['Zurich'], late: [], toleratedAttackers: 0 })
  assert.deepEqual([row.hasEqualWeights, row.flags.map(({ kind }) => kind)], [true, ['absent']])
  const results = await readStudyResults(sites.data('Zurich'))
  assert.match(studyLines(results).join('\n'), /absent +attackers tolerated +flags\n1 .* Zurich +0 +absent\n/)
  assert.match(
    formatStudyCsv(results),
    /,attendance,tolerated_attackers\r?\n.*,Bern,.*,present,0.*,Zurich,.*,absent,0/s,
  )
  const recordAt = (name: Name) => readFile(join(stateOf(sites, name), 'record.json'), 'utf8')
  assert.equal(await recordAt('Zurich'), await recordAt('Bern'))
})

test("the defaults in a run's swarm file get no warning", async (t) => {
  const sites = await runWithoutZurich(t, {}, 'evaluation.samples=5')
  const warnings = idleSettingWarnings(await readSwarmFile(runPaths(sites.data('Bern'), 1).swarm))
  assert.doesNotMatch(`${warnings}`, /task\.alpha|training\.weightDecay/)
  assert.match(`${warnings}`, /evaluation\.samples has no effect/)
})

test('a fetched run whose last round was repeated has the planned number of rounds', async (t) => {
  const sites = await runWithoutZurich(t, { predicate: { step: 8 } }, 'training.steps=5')
  await sites.start(['Zurich'], roomy)
  const row = await fetchedRow(sites, 'Zurich')
  assert.deepEqual([row.round, row.rounds, row.trainers?.round], [5, 5, 5])
})

test('the figures of a site that has stopped publishing go no further, also those of the founder', async (t) => {
  const sites = await runWithoutZurich(t)
  await sites.stop('Bern', 'Lugano')
  await sites.start(['Bern', 'Lugano'], { ...roomy, isPublishing: false })
  const stored = async () => (await readSummaries(sites.data('Bern'), 1)).get(keys.Lugano.peer)
  await sites.until(async () => (await stored())?.measurement === undefined)
  await sites.stop('Geneva', 'Lugano')
  await sites.start(['Zurich'], roomy)
  assert.deepEqual(accuracies(await fetchedRow(sites, 'Zurich')), [undefined, 0.2, undefined, undefined])
})

test('a site signs no summary while its model is unreadable', async (t) => {
  const sites = await runWithoutZurich(t)
  await sites.stop('Lugano')
  const path = modelPath(stateOf(sites, 'Lugano'))
  await rename(path, `${path}.kept`)
  // Not even root can read a link to itself.
  await symlink(path, path)
  const warnings: string[] = []
  const log = { ...silentLog, warn: (text: string) => warnings.push(text) }
  await sites.start(['Lugano'], { ...roomy, isPublishing: false, log })
  const stored = async () => (await readSummaries(sites.data('Bern'), 1)).get(keys.Lugano.peer)
  const isReplaced = async () => (await stored())?.isPublishing === false
  await sites.until(async () => /DAEMON_FILE_UNREADABLE/.test(`${warnings}`) || (await isReplaced()))
  await rename(`${path}.kept`, path)
  await sites.until(isReplaced)
  assert.ok((await stored())?.model)
})

test("a founder can forge neither the weights, nor the statistics, nor another site's figures", async (t) => {
  const sites = await runWithoutZurich(t)
  const state = stateOf(sites, 'Bern')
  await writeMockModel(state, 666)
  await refusesToFetch(sites, /at most f = 1 members vouch for the model/)
  await writeMockModel(state, 1, { statistics: 'forged' })
  await refusesToFetch(sites, /at most f = 1 members vouch for the model/)
  await writeMockModel(state, 1, { statistics: 'x'.repeat(100) })
  await refusesToFetch(sites, /model file exceeds/)

  await writeMockModel(state, 1)
  const path = join(runPaths(sites.data('Bern'), 1).folder, 'summaries', `${keys.Lugano.peer}.json`)
  await writeFile(path, (await readFile(path, 'utf8')).replace('0.3', '0.9'))
  await rm(join(runPaths(sites.data('Zurich'), 1).folder, 'summaries'), { recursive: true })
  await sites.start(['Zurich'], roomy)
  await sites.until(async () => (await readStudyRuns(sites.data('Zurich')))[0]?.fetched)
  const [row = assert.fail()] = (await readStudyResults(sites.data('Zurich'))).runs
  assert.deepEqual(accuracies(row), [0.1, 0.2, undefined, undefined])
})

test('a record counts only with the settings of the run, and with more than f signers of one model', async (t) => {
  const sites = await runWithoutZurich(t, { models: { Geneva: 2, Lugano: 3 } })
  await refusesToFetch(sites, /at most f = 1 members vouch for any model/)
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.admit(2, present)
  await finishWithResults(sites, 2, present)
  const record = (number: number) => join(stateOf(sites, 'Bern', number), 'record.json')
  await writeFile(record(1), await readFile(record(2)))
  await refusesToFetch(sites, /run 1 cannot be fetched.*studyRun\.number is 2/)
})

test('a fetch respects the disk limit, and a later start completes it after a damaged part', async (t) => {
  const sites = await runWithoutZurich(t)
  await refusesToFetch(sites, /STUDY_NO_ROOM/, { maxDiskBytes: 500_000 })
  await writeFile(join(runPaths(sites.data('Zurich'), 1).folder, 'fetched.tmp'), Buffer.alloc(300_000))
  await sites.start(['Zurich'], roomy)
  await fetchedRow(sites, 'Zurich')
  assert.deepEqual((await readTensorFile(modelPath(stateOf(sites, 'Zurich')))).tensors, tensorsOf(1))
})

test('a founder that misses the end gets the model that most sites have, and --from waits for it', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody, roomy)
  await addRuns(sites.data('Bern'), { grid: {} })
  await addRuns(sites.data('Bern'), { grid: {}, from: 1 })
  await sites.admit(1)
  await sites.stop('Bern')
  const state = stateOf(sites, 'Bern')
  await writeMockModel(state, 0)
  await finishWithResults(sites, 1, joiners, { models: { Geneva: 7 } })
  await sites.start(['Bern'], roomy)
  await sites.admit(2)
  assert.deepEqual((await readTensorFile(modelPath(state))).tensors, tensorsOf(1))
  assert.deepEqual((await readTensorFile(join(state, 'medoid-unfinished.safetensors'))).tensors, tensorsOf(0))
  const row = await fetchedRow(sites, 'Bern')
  assert.deepEqual(accuracies(row), [undefined, 0.2, 0.3, 0.4])
  assert.match(row.flags.find(({ kind }) => kind === 'other weights')?.text ?? '', /^Geneva ended/)
})

test('--from carries local tensors over, and flags the sites that have older ones or none', async (t) => {
  const sites = await runWithoutZurich(t)
  const swarm = swarmIdOf((await readMembership(stateOf(sites, 'Bern')))?.document ?? assert.fail())
  const tensorsAt = (name: Name) => `12345678{"__metadata__": {"swarm": "${swarm}"}} ${name}`
  const localPath = (name: Name, number: number) => join(stateOf(sites, name, number), 'local.safetensors')
  const flagsOf = async (number: number) => {
    const { flags = [] } = (await readStudyResults(sites.data('Bern'))).runs[number - 1] ?? {}
    return flags.filter(({ kind }) => kind === 'local tensors').map(({ text }) => text)
  }
  for (const name of present) await writeFile(localPath(name, 1), tensorsAt(name))
  await sites.stop('Lugano')
  await sites.start(['Zurich'], roomy)
  await addRuns(sites.data('Bern'), { grid: {}, from: 1 })
  await sites.admit(2, ['Bern', 'Geneva', 'Zurich'])
  await finishWithResults(sites, 2, ['Bern', 'Geneva', 'Zurich'])
  assert.equal(await readFile(localPath('Geneva', 2), 'utf8'), tensorsAt('Geneva'))
  await sites.until(async () => (await flagsOf(2)).length > 0)
  assert.deepEqual(await flagsOf(2), [
    "Zurich began with the script's own local tensors, not with those of run 1.",
  ])

  await sites.start(['Lugano'], roomy)
  await addRuns(sites.data('Bern'), { grid: {}, from: 2 })
  await sites.admit(3)
  assert.equal(await readFile(localPath('Lugano', 3), 'utf8'), tensorsAt('Lugano'))
  await sites.until(async () => /^Lugano did not finish run 2, .* older/.test((await flagsOf(3))[0] ?? ''))
})

test('--from keeps the state of a Flower app', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody, roomy)
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.admit(1)
  await finishWithResults(sites, 1, everybody)
  const statePath = (number: number) => join(stateOf(sites, 'Geneva', number), 'flower-state.pb')
  await writeFile(statePath(1), 'head')
  await writeFile(join(stateOf(sites, 'Lugano'), 'flower-state.pb'), '')
  await addRuns(sites.data('Bern'), { grid: {}, from: 1 })
  await sites.admit(2)
  const reported = async (name: Name) =>
    (await readStudyRuns(sites.data(name)))[1]?.sites[idOf(name)]?.localTensors
  assert.deepEqual(
    [existsSync(statePath(2)), await reported('Geneva'), await reported('Lugano')],
    [true, 'kept', 'none'],
  )
})

test('a run of --from that 0.5.0 has finished is flagged if the script has local tensors', async () => {
  const run: StudyRun = {
    number: 2,
    request: { set: {}, from: 1 },
    state: 'finished',
    sites: { Bern: { state: 'finished' } },
  }
  assert.match(localTensorFlags(run, String, true)[0]?.text ?? '', /^Bern began with the script's own/)
  assert.deepEqual(localTensorFlags(run, String, false), [])
})

test('a new site fetches the earlier runs, and a removed one no longer can', async (t) => {
  const sites = await runWithoutZurich(t)
  await sites.start(['Basel'], roomy)
  await voteAt(sites, present, ['replace', 'Zurich', idOf('Basel')], { name: ['Basel'] })
  await learn(sites, present)
  assert.deepEqual(accuracies(await fetchedRow(sites, 'Basel')), [0.1, 0.2, 0.3, undefined])

  const data = sites.data('Bern')
  const { study, runs } = await readStudyHistory(data)
  const founder = new StudySite({ data, study, identity: keys.Bern, log: silentLog } as SiteOptions, runs)
  const request = { run: 1, file: 'model', offset: 0 } as const
  const isServed = async (name: Name) => {
    const poll = { request, pieceBytes: 10_000, isPublishing: false }
    return (await new FounderTransfers(founder).answer(idOf(name), poll))?.piece?.content !== undefined
  }
  assert.deepEqual([await isServed('Basel'), await isServed('Zurich')], [true, false])
})

test('a run waits for n - f sites, and a site that comes back joins it', async (t) => {
  const sites = await mockSites(t, tolerant)
  await sites.start(['Bern', 'Geneva'])
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.notes('Bern', /waits for Lugano, Zurich/)
  assert.deepEqual(sites.processes, [])
  await sites.start(['Lugano'])
  await sites.admit(1, present)
  await sites.start(['Zurich'])
  await sites.finish(1)
})

test('a site says whether the run will start without the sites that it waits for', async (t) => {
  const sites = await mockSites(t, tolerant)
  await sites.start(present)
  await addRuns(sites.data('Bern'), { grid: {} })
  const founder = await sites.until(() => sites.running('Bern'))
  const waiting = { phase: 'admission' as const, doing: '', waitingFor: [idOf('Zurich')], stalled: false }
  founder.status = waiting
  await sites.notes('Bern', /^run 1 waits for Zurich$/)
  founder.status = { ...waiting, startsInMs: 41_000 }
  await sites.notes(
    'Bern',
    /^run 1 waits for Zurich, and starts anyway within 60 s \(membership\.waitForAbsentMs\)$/,
  )
})

test('a site logs the results of a run as it goes, each once', async (t) => {
  const lines: string[] = []
  const sites = await mockSites(t, tolerant, 'training.steps=20')
  await sites.start(present, { log: { ...silentLog, info: (line) => lines.push(line) } })
  await addRuns(sites.data('Bern'), { grid: {} })
  const founder = await sites.until(() => sites.running('Bern'))
  for (const step of [4, 8]) {
    const evaluation = { step, accuracy: step / 10, loss: 1, samples: 9 }
    founder.status = { phase: 'learning', doing: '', waitingFor: [], stalled: false, evaluation }
    await sites.until(() => lines.some((line) => line.includes(`round ${step}`)))
  }
  assert.deepEqual(
    lines.filter((line) => line.includes('accuracy')),
    ['run 1, round 4 of 20: accuracy 0.4000', 'run 1, round 8 of 20: accuracy 0.8000'],
  )
})

test('runs are flagged if only some of them learn from a column', async (t) => {
  const sites = await mockSites(t, tolerant)
  await sites.start(present, roomy)
  const { deviation: dropped } = unreportedMoments
  // No run learns from `smokes`, and only the second one from `chol`.
  for (const [i, chol] of [dropped, 40, dropped].entries()) {
    await addRuns(sites.data('Bern'), { grid: {} })
    await sites.admit(i + 1, present)
    const statistics = { columns: ['age', 'chol', 'smokes'], mean: [0, 0, 0], std: [9, chol, dropped] }
    await finishWithResults(sites, i + 1, present, { statistics: JSON.stringify(statistics) })
    await sites.until(async () => (await readSummaries(sites.data('Bern'), i + 1)).size === 2)
  }
  await sites.start(['Zurich'], roomy)
  for (const number of [1, 2, 3]) await fetchedRow(sites, 'Zurich', number)
  const { runs } = await readStudyResults(sites.data('Zurich'))
  const without = 'too few sites report "chol" for its model, unlike in run 2.'
  assert.deepEqual(
    runs.map(({ flags }) => flags.filter(({ kind }) => kind === 'other columns').map(({ text }) => text)),
    [[without], ['its model learns from "chol", unlike that of runs 1, 3.'], [without]],
  )
})

test('a site that refuses a run counts as absent, and a second one ends the run', async (t) => {
  const sites = await mockSites(t, tolerant)
  const narrow = {
    study: { ...acceptedStudy(tolerant, 'study.vary={config.net: [large]}'), id: sites.study.id },
  }
  await sites.start(['Zurich'], narrow)
  await sites.start(present)
  await addRuns(sites.data('Bern'), { grid: { 'config.lr': [0.1] } })
  await sites.reach(1, 'refused', ['Zurich'])
  await sites.admit(1, present)
  await sites.exit(present)
  await sites.reach(1, 'finished', present)
  await sites.stop('Lugano')
  await sites.start(['Lugano'], { maxDiskBytes: 1 })
  await addRuns(sites.data('Bern'), { grid: { 'config.lr': [0.1] } })
  await sites.reach(2, 'refused')
})

test('a fold with f = 0 waits for all sites, although other runs of the study do not', async (t) => {
  const sites = await mockSites(t, tolerant, 'study.leaveOneOut.f=0', 'study.hoursToJoin=0.0002')
  await sites.start(present)
  await addRuns(sites.data('Bern'), { grid: {}, leaveOneOut: true })
  assert.match((await sites.reach(1, 'failed', ['Bern'])).join(), /Zurich did not join/)
  assert.deepEqual(sites.processes, [])
})

/** Lets the founder hide run 1 from Zurich while the others finish it. Zurich then takes part in run 2. */
async function keepZurichOut(t: TestContext, isHiddenForGood: boolean) {
  const sites = await mockSites(t, 'membership.waitForAbsentMs=600000')
  let [isHidden, answers] = [true, 0]
  sites.tamper = (text, poll) => {
    if (!isHidden || JSON.parse(poll).site !== keys.Zurich.peer) return text
    const { runs, open, ...answer } = JSON.parse(text)
    answers++
    const shown = runs.filter(({ number }: { number: number }) => number !== 1)
    return JSON.stringify({ ...answer, runs: shown, open: open === 1 ? undefined : open })
  }
  await sites.start(everybody, roomy)
  await sites.until(() => answers > 1)
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.admit(1, present)
  await finishWithResults(sites, 1, present)
  if (!isHiddenForGood) {
    await sites.stop('Bern')
    isHidden = false
    await sites.start(['Bern'], roomy)
    await sites.until(async () => (await readStudyRuns(sites.data('Zurich')))[0]?.wasKeptOut)
  }
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.admit(2)
  await finishWithResults(sites, 2, everybody)
  return async (name: Name) => {
    // The mock processes record no status of their own.
    const readEvidence = async (directory: string) => {
      const { statements } = (await readStoredRecord(directory)) ?? {}
      const signed = [...(statements ?? [])].map(
        ([peer, { predicate }]) => [peer, { ...predicate, weights: '' }] as const,
      )
      const status = { ...statusOf(0, 1), members: [], swarm: { ...statusOf(0, 1).swarm, f: 1 } }
      return statements && { status, journal: undefined, signed: new Map(signed) }
    }
    const { runs } = await readStudyResults(sites.data(name), readEvidence)
    return runs.map(({ flags }) => flags.find(({ kind }) => kind === 'kept out')?.text)
  }
}

test('a site that the founder keeps out of a run says so, and the others learn it in the next run', async (t) => {
  const flagsAt = await keepZurichOut(t, false)
  const flags = ['Zurich did not get into it, and reported contact with the founder at that time.', undefined]
  assert.deepEqual([await flagsAt('Zurich'), await flagsAt('Geneva')], [flags, flags])
})

test('a run that the founder hides for good shows in the statements of the next one', async (t) => {
  const flagsAt = await keepZurichOut(t, true)
  assert.match(
    (await flagsAt('Zurich'))[0] ?? '',
    /signed that they finished it, but the founder has not told/,
  )
  assert.deepEqual(await flagsAt('Geneva'), [undefined, undefined])
})
