/** Holds at every site of a study once its queue is empty. The scripts' own notes say what really happened. */
import { existsSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import type { ComparedRun, StudyResults } from '../../../../src/results/dashboard/study/results.ts'
import { digestOf, filesUnder, readBytes, readModel } from '../files.ts'
import type { Life } from '../life.ts'
import type { Site } from '../site.ts'
import { type AddedRun, type Consortium, eventsOf, roundsOfRun, runFile } from './consortium.ts'

export async function listAt(life: Life, site: Site): Promise<StudyResults> {
  return JSON.parse(await life.must(site, ['study', 'list', '--data', site.folder, '--json']))
}

export function expectedState({ cancelledWhile, config }: AddedRun): string {
  if (cancelledWhile !== undefined) return 'cancelled'
  return config.mode === 'crashes' ? 'failed' : 'finished'
}

type ExpectEqual = (invariant: string, found: unknown, expected: unknown) => void

export async function checkStudy(study: Consortium): Promise<void> {
  const { life, runs } = study
  for (const site of life.members) {
    const { runs: rows } = await listAt(life, site)
    life.expect(
      rows.length === runs.length,
      'the table has every run',
      `${site.name}: ${rows.length} of ${runs.length}`,
    )
    life.expect(!existsSync(site.file('owned')), 'values stay data', site.name)
    for (const [i, run] of runs.entries()) {
      const expectEqual: ExpectEqual = (invariant, found, expected) => {
        const evidence = `${site.name}, run ${run.number}: ${JSON.stringify(found)}, not ${JSON.stringify(expected)}`
        life.expect(isDeepStrictEqual(found, expected), invariant, evidence)
      }
      checkScript(life, site, run, expectEqual)
      const row = rows[i]
      if (row !== undefined) checkRow(life, site, run, row, expectEqual)
      if (row?.state === 'finished') checkFigures(life, site, run, row, expectEqual)
    }
  }
  checkKeptFiles(study)
}

function checkScript(life: Life, site: Site, run: AddedRun, expectEqual: ExpectEqual): void {
  const starts = eventsOf(site, 'started', run.number)
  if (run.cancelledWhile === 'queued') expectEqual('a cancelled run does not start', starts, [])
  for (const { config, version, outputs } of starts) {
    expectEqual('a script gets the values of its run', config, run.config)
    expectEqual('only accepted code runs', version, run.versions[life.members.indexOf(site)])
    expectEqual('runs share no outputs', outputs, [`output-${run.number}`])
  }
  const [first] = eventsOf(site, 'trained', run.number)
  if (site === run.heldOut) expectEqual('a held-out site does not train', first, undefined)
  if (run.evaluates) expectEqual('an evaluation does not train', first, undefined)
  const earlier = run.from && readModel(runFile(life.member(0), run.from, 'state/model.safetensors'))
  if (first !== undefined)
    expectEqual('a run begins from the chosen model', first.weights, earlier ? earlier.tensor('w') : [0, 0])
}

function checkRow(life: Life, viewer: Site, run: AddedRun, row: ComparedRun, expectEqual: ExpectEqual): void {
  const state = expectedState(run)
  expectEqual(
    'the table has the true state, and a cause',
    [row.state, Boolean(row.cause)],
    [state, state !== 'finished' || viewer === run.lostAt],
  )
  expectEqual(
    'the table has the settings of each run',
    [row.settings, row.from, row.sites.map(({ name, role }) => [name, role])],
    [
      { 'config.lr': run.config.lr, 'config.mode': run.config.mode },
      run.from,
      life.members.map((site) => [site.name, site === run.heldOut ? 'held-out' : 'trainer']),
    ],
  )
}

function checkFigures(
  life: Life,
  viewer: Site,
  run: AddedRun,
  row: ComparedRun,
  expectEqual: ExpectEqual,
): void {
  const known = life.members.filter((site) =>
    site === viewer ? site !== run.lostAt : !life.setup.keepsMetrics,
  )
  const lastTest = (site: Site) => eventsOf(site, 'evaluated', run.number).at(-1)
  expectEqual(
    'the table has the last figure of each site that published it',
    row.sites.map(({ result }) => result?.metrics.loss),
    life.members.map((site) => (known.includes(site) ? lastTest(site)?.loss : undefined)),
  )
  const tests = known.filter((site) => site !== run.heldOut).map(lastTest)
  const losses = tests.flatMap((test) => Array<number>(test?.samples ?? 0).fill(test?.loss ?? 0))
  const pooled = losses.reduce((sum, loss) => sum + loss, 0) / losses.length
  expectEqual(
    'only the trainers are pooled',
    row.trainers?.metrics.loss?.toFixed(4),
    tests.length > 1 ? pooled.toFixed(4) : undefined,
  )

  // A site may change its code, and the script's mode may leave its training as it is.
  const aboutScripts = ['new code', 'other code', 'same model']
  const flags = row.flags.map(({ kind }) => kind).filter((kind) => !aboutScripts.includes(kind))
  if (run.isDisturbed) {
    expectEqual('a restart is flagged', flags.includes('recovery'), true)
    return
  }
  expectEqual('an undisturbed run has no flag', flags, [])
  expectEqual(
    'the table says who trained',
    [row.round, ...row.sites.map(({ trainedRounds }) => trainedRounds)],
    [
      run.evaluates ? 0 : roundsOfRun,
      ...life.members.map((site) => eventsOf(site, 'trained', run.number).length),
    ],
  )
}

function checkKeptFiles({ life, keptFiles }: Consortium): void {
  const digestAt = (path: string) => digestOf(readBytes(path) ?? 'missing')
  for (const [path, digest] of keptFiles)
    life.expect(digestAt(path) === digest, 'the files of an ended run stay', path)
  for (const site of life.members) {
    // The word of another site may still reach run.json, and readers touch the database.
    const names = filesUnder(site.state('runs')).filter((name) => !/run\.json|runs\.sqlite|\.tmp$/.test(name))
    for (const path of names.map((name) => site.state(`runs/${name}`))) keptFiles.set(path, digestAt(path))
  }
}
