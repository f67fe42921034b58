/**
 * Plays examples/heart from the wheel, with two killed sites and a setting that crashes the script. Then it checks the
 * table at all four hospitals. At last, a grid runs while one site is switched off. It needs the UCI files, so CI does not
 * run it. Run `npm run build` first.
 *
 *     node test/scenarios/package/heart-study.ts FOLDER_OF_THE_FOUR_FILES [--only-absent]
 *
 * `--only-absent` plays only that last grid, and uses this checkout in place of a wheel.
 */

import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { modelPath, readLockHolder } from '../../../src/daemon/state/state-directory.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import type { ComparedRun, StudyResults } from '../../../src/results/dashboard/study/results.ts'
import type { DaemonReport } from '../../../src/results/status/status.ts'
import { hasEnded, readStudyRuns } from '../../../src/study/history.ts'
import { runPaths } from '../../../src/study/study-directory.ts'
import { builtCli, Medoid, onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { rosterIn } from '../../harness/recorded-roster.ts'

const sites = ['cleveland', 'hungarian', 'switzerland', 'va'] as const
type Site = (typeof sites)[number]
const [founder, ...others] = sites
const rounds = 10
/** `range` refuses this batch size, within the script's loop. */
const crashingBatch = 2.5
const [laterRun, lastRun] = [7, 11]
/** With f = 1, the others finish this run while the killed site is away. */
const outage = { run: 1, site: 'va' } as const
/** The founder is killed in this fold. With f = 0, the others wait for its return. */
const interruptedFold = 9

/** This site is switched off during the last grid. */
const absentSite = 'switzerland'
const isOnlyAbsent = process.argv.includes('--only-absent')
/** The other runs must not start without a site that is merely slow. */
const waitForAbsentMs = isOnlyAbsent ? 1000 : 30_000

const datasetOf = (site: Site) => resolve(process.argv[2] ?? '.', `processed.${site}.data`)
for (const path of sites.map(datasetOf)) assert.ok(existsSync(path), `${path} is missing. Name its folder.`)
const home = mkdtempSync(join(tmpdir(), 'medoid-heart-'))
const bin = join(home, 'venv/bin')
const studyAt = (site: Site) => join(home, site, '.medoid/study')
const say = (text: string) => console.log(`${Math.round(process.uptime())} s: ${text}`)

/** The PATH has only the environment with the wheel. */
function medoid(site: Site, ...words: string[]): Medoid {
  if (isOnlyAbsent) return new Medoid(words, { cli: builtCli, cwd: join(home, site) })
  const place = { cwd: join(home, site), env: { HOME: join(home, site), PATH: bin } }
  return new Medoid(words, { host: { spawn: () => spawn('medoid', words, place) } })
}

function installWheel(): void {
  const { PYTHON = 'python3' } = process.env
  execFileSync(process.execPath, [
    join(import.meta.dirname, '../../../scripts/wheel/wheel.ts'),
    '--no-compression',
    '--out',
    home,
  ])
  execFileSync(PYTHON, ['-m', 'venv', '--without-pip', join(home, 'venv')])
  execFileSync(PYTHON, [
    '-m',
    'pip',
    '--python',
    join(bin, 'python'),
    'install',
    '--no-index',
    ...globSync(join(home, '*.whl')),
  ])
  const [example = ''] = globSync(
    join(home, 'venv/lib/*/site-packages/medoid_daemon/examples/heart/train.py'),
  )
  copyScript(example)
}

function copyScript(path: string): void {
  for (const site of sites) cpSync(path, join(home, site, 'code/train.py'))
}

async function writeStudyFile(): Promise<void> {
  const ids: string[] = []
  for (const site of sites)
    ids.push(JSON.parse(await medoid(site, 'key', '--data', '.medoid/study', '--json').succeeds()).peer)
  const settings = setFlags([
    `membership.names={${sites.map((site, i) => `${ids[i]}: ${site}`).join(', ')}}`,
    `training.steps=${rounds}`,
    'config={lr: 0.1, batch: 16, fold: 0}',
    'study.leaveOneOut.f=0',
    `membership.waitForAbsentMs=${waitForAbsentMs}`,
  ])
  const ranges = [
    'config.lr={min: 0.001, max: 1}',
    'config.batch={min: 1, max: 64}',
    'config.fold=[0,1,2,3,4]',
    'f=[0,1]',
  ]
  const vary = ranges.flatMap((range) => ['--vary', range])
  await medoid(
    founder,
    'init',
    'study.yaml',
    '--study',
    '--admit',
    ids.slice(1).join(),
    ...settings,
    ...vary,
  ).succeeds()
  for (const site of others) cpSync(join(home, founder, 'study.yaml'), join(home, site, 'study.yaml'))
}

async function freeAddress(): Promise<string> {
  await using server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  return `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`
}

const address = await freeAddress()
const network = {
  cleveland: ['--listen', address],
  hungarian: ['--join', address, ...onLoopback],
  switzerland: ['--join', address, '--dial-only'],
  va: ['--join', address, '--dial-only'],
}
const supervisors = new Map<Site, Medoid>()

/** The one command of a site. */
async function start(site: Site): Promise<void> {
  const script = [
    '--code',
    'code',
    '--trainer',
    `${isOnlyAbsent ? 'python3' : 'python'} train.py`,
    '--dataset',
    datasetOf(site),
  ]
  const supervisor = medoid(
    site,
    'study',
    'up',
    'study.yaml',
    ...script,
    '--publish-metrics',
    ...network[site],
  )
  supervisors.set(site, supervisor)
  await supervisor.says(/^study +/m)
}

async function until(isDone: () => boolean | Promise<boolean>, pauseMs: number): Promise<void> {
  while (!(await isDone())) {
    for (const [site, { hasEnded, errors }] of supervisors)
      assert.ok(!hasEnded, `${site} has stopped: ${errors}`)
    await sleep(pauseMs)
  }
}

async function awaitEnd(run: number, at: readonly Site[] = sites): Promise<void> {
  for (const site of at)
    await until(
      async () =>
        (await readStudyRuns(studyAt(site))).some(({ number, state }) => number === run && hasEnded(state)),
      1000,
    )
  say(`run ${run} has ended at ${at.length} sites`)
}

/** As a power cut would, after the first saved round. */
async function killDuring(run: number, site: Site): Promise<void> {
  const { state, report } = runPaths(studyAt(site), run)
  await until(() => existsSync(modelPath(state)), 20)
  const pid = (await readLockHolder(state))?.pid
  assert.ok(pid && !existsSync(report), `run ${run} has ended before ${site} could be killed`)
  supervisors.get(site)?.kill('SIGKILL')
  process.kill(pid, 'SIGKILL')
  await supervisors.get(site)?.ended()
  say(`killed ${site} in run ${run}`)
  supervisors.delete(site)
}

const add = (...words: string[]) => medoid(founder, 'study', 'add', ...words).succeeds()

/** Waits until `site` has fetched the run, with the figures of all other sites. */
async function awaitFetch(run: number, site: Site): Promise<void> {
  const read = async () => (await readStudyRuns(studyAt(site), run - 1))[0]
  await until(async () => (await read())?.fetched?.sites.length === sites.length - 1, 1000)
  say(`${site} has fetched run ${run}`)
}

async function play(): Promise<void> {
  for (const site of sites) await start(site)
  await add(...setFlags(['config.lr=[0.03,0.1]', `config.batch=[8,${crashingBatch},32]`]))
  for (let run = 1; run <= lastRun; run++) {
    if (run === laterRun) {
      await add('--from', '6', ...setFlags(['config.lr=0.01', 'config.batch=16']))
      await add('--leave-one-out')
    }
    if (run === outage.run) {
      await killDuring(run, outage.site)
      await awaitEnd(run, [...supervisors.keys()])
      await start(outage.site)
      await awaitFetch(run, outage.site)
    }
    if (run === interruptedFold) {
      await killDuring(run, founder)
      await start(founder)
    }
    await awaitEnd(run)
  }
}

/** Applies a trainer's model file to all patients of `site`, without the script or the daemon. */
async function accuracyAt(site: Site, run: number): Promise<number> {
  const trainer = site === founder ? 'va' : founder
  const { tensors, metadata } = await readTensorFile(modelPath(runPaths(studyAt(trainer), run).state))
  const { columns, mean, std } = JSON.parse(metadata.statistics ?? '')
  const valuesOf = (name: string) => [...(tensors.find((one) => one.name === name)?.values ?? [])].map(Number)
  const patients = readFileSync(datasetOf(site), 'utf8').trim().split('\n')
  const correct = patients.filter((line) => {
    const row = line.split(',').map(Number)
    let [logit = 0] = valuesOf('bias')
    for (const [i, weight] of valuesOf('weight').entries()) {
      const value = Number(row[i])
      const isMissing = Number.isNaN(value) || (value === 0 && ['trestbps', 'chol'].includes(columns[i]))
      if (!isMissing) logit += (weight * (value - mean[i])) / std[i]
    }
    return logit > 0 === Number(row.at(-1)) > 0
  })
  return correct.length / patients.length
}

function assertClose(found: number | undefined, expected: number, where: string): void {
  assert.ok(Math.abs(Number(found) - expected) < 1e-6, `${where}: ${found} is not ${expected}`)
}

async function checkFinishedRun(run: ComparedRun, where: string): Promise<void> {
  const heldOut = sites[run.number - laterRun - 1]
  assert.deepEqual(
    [where, run.state, run.f, run.from],
    [where, 'finished', heldOut ? 0 : 1, run.number === laterRun ? 6 : undefined],
  )
  const pooled = { correct: 0, samples: 0 }
  for (const site of sites) {
    const about = `${where}, about ${site}`
    const { role, state, trainedRounds, result } = run.sites.find(({ name }) => name === site) ?? {}
    if (run.number === outage.run && site === outage.site) {
      assert.deepEqual([about, state], [about, 'missed'])
      assert.ok(Number(trainedRounds) > 0 && Number(trainedRounds) < rounds, about)
      continue
    }
    assert.deepEqual([about, role, result?.round], [about, site === heldOut ? 'held-out' : 'trainer', rounds])
    if (site === heldOut) {
      assert.ok(!trainedRounds, about)
      assertClose(result?.metrics.accuracy, await accuracyAt(site, run.number), about)
      continue
    }
    if (run.number === interruptedFold) assert.ok(trainedRounds === rounds || run.flags.length > 0, about)
    else assert.deepEqual([about, trainedRounds], [about, rounds])
    const { evaluation }: DaemonReport = JSON.parse(
      readFileSync(runPaths(studyAt(site), run.number).report, 'utf8'),
    )
    const { accuracy, samples = 0 } = evaluation ?? {}
    assertClose(result?.metrics.accuracy, Number(accuracy), about)
    pooled.correct += Number(accuracy) * samples
    pooled.samples += samples
  }
  assertClose(run.trainers?.metrics.accuracy, pooled.correct / pooled.samples, where)
}

async function checkTable(site: Site): Promise<void> {
  console.log(await medoid(site, 'study', 'list').succeeds())
  const { runs }: StudyResults = JSON.parse(await medoid(site, 'study', 'list', '--json').succeeds())
  const grid = [0.03, 0.1].flatMap((lr) => [8, crashingBatch, 32].map((batch) => [lr, batch]))
  assert.deepEqual(
    runs.map(({ settings }) => [settings['config.lr'], settings['config.batch']]),
    [...grid, [0.01, 16], ...sites.map(() => [0.1, 16])],
  )
  for (const run of runs) {
    const where = `run ${run.number} at ${site}`
    if (run.settings['config.batch'] === crashingBatch) {
      assert.deepEqual([where, run.state, run.trainers], [where, 'failed', undefined])
      assert.match(run.cause ?? '', /TRAINER|script/, where)
    } else await checkFinishedRun(run, where)
  }
}

/** Returns the runs as `site` lists them, without what only that site says about itself. */
async function commonRows(site: Site, numbers: readonly number[]) {
  const { runs }: StudyResults = JSON.parse(await medoid(site, 'study', 'list', '--json').succeeds())
  return runs
    .filter(({ number }) => numbers.includes(number))
    .map(({ cause, directory, warnings, closingSpread, ...row }) => row)
}

async function playAbsence(): Promise<void> {
  const present = sites.filter((site) => site !== absentSite)
  supervisors.get(absentSite)?.kill('SIGTERM')
  await supervisors.get(absentSite)?.ended()
  supervisors.delete(absentSite)
  for (const site of present) if (!supervisors.has(site)) await start(site)
  const grid = isOnlyAbsent ? [1, 2] : [lastRun + 1, lastRun + 2]
  await add('--set', 'config.lr=[0.02,0.2]')
  for (const run of grid) await awaitEnd(run, present)

  await start(absentSite)
  for (const run of grid) await awaitFetch(run, absentSite)
  const hasHeard = async () =>
    (await readStudyRuns(studyAt(founder))).every((run) => Object.keys(run.sites).length === sites.length)
  await until(hasHeard, 1000)
  console.log(await medoid(absentSite, 'study', 'list').succeeds())
  const rows = await commonRows(founder, grid)
  assert.deepEqual(await commonRows(absentSite, grid), rows)
  for (const { number, state, attendance, trainers } of rows) {
    assert.deepEqual(
      [state, attendance, trainers?.sites],
      ['finished', { absent: [absentSite], late: [], toleratedAttackers: 0 }, present],
    )
    const [own = '', founders = ''] = [absentSite, founder].map(
      (site) => runPaths(studyAt(site as Site), number).state,
    )
    const [fetched, saved] = await Promise.all([own, founders].map((one) => readTensorFile(modelPath(one))))
    assert.deepEqual(
      [fetched?.tensors, fetched?.metadata.statistics],
      [saved?.tensors, saved?.metadata.statistics],
    )
    assert.equal(fetched?.metadata.accuracy, undefined)
    await medoid(
      absentSite,
      'verify',
      join(own, 'record.json'),
      modelPath(own),
      '--roster',
      rosterIn(join(own, 'record.json')),
    ).succeeds()
  }
  say(`${absentSite} has every model and the same table`)
}

say(`the sites are in ${home}, which stays if a check fails`)
if (isOnlyAbsent) copyScript(join(import.meta.dirname, '../../../examples/heart/train.py'))
else installWheel()
await writeStudyFile()
try {
  if (!isOnlyAbsent) {
    await play()
    for (const site of sites) await checkTable(site)
    say('the table is right at all four sites')
  }
  await playAbsence()
} finally {
  for (const supervisor of supervisors.values()) supervisor.kill('SIGTERM')
  for (const supervisor of supervisors.values()) await supervisor.ended()
}
rmSync(home, { recursive: true })
