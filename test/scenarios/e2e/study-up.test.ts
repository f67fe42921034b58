import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { isInUse } from '../../../src/daemon/state/state-directory.ts'
import { readStudyResults } from '../../../src/study/results/read-results.ts'
import { runPaths } from '../../../src/study/study-directory.ts'
import { killAll, Medoid } from '../../harness/medoid-process.ts'
import { rosterIn } from '../../harness/recorded-roster.ts'
import { realSites } from '../../unit/study/real-sites.ts'

async function folderFor(t: TestContext): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'medoid-study-'))
  t.after(() => rm(root, { recursive: true }))
  return root
}

function eventsOf(data: string, run: number): { kind: string; x: number; mode: string }[] {
  const path = join(runPaths(data, run).work, 'events')
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []
  return lines.map((line) => JSON.parse(line))
}

test('a study outlives kill -9 at both sites and a crashing setting, and continues from an earlier model', async (t) => {
  const root = await folderFor(t)
  const shellText = '$(touch marker); `touch marker`'
  await using sites = await realSites(root, 2, ['--vary', `config.mode=[hold, crash, "${shellText}"]`])
  const supervisors = await Promise.all([sites.up(0), sites.up(1)])
  await sites.medoid(0, 'study', 'add', '--set', 'config.mode=[hold, crash]').succeeds()
  while (eventsOf(sites.data(1), 1).length < 2) await sleep(200, undefined, { signal: t.signal })
  await killAll(supervisors)
  for (const site of [0, 1]) {
    const { state, work } = runPaths(sites.data(site), 1)
    while (isInUse(state)) await sleep(200, undefined, { signal: t.signal })
    await writeFile(join(work, 'release'), '')
  }
  const added = sites.medoid(0, 'study', 'add', '--from', '1', '--set', `config.mode=${shellText}`)
  assert.match(await added.succeeds(), /queued +run 3.*\n.*once medoid study up runs/)
  await Promise.all([sites.up(0), sites.up(1)])

  for (const site of [0, 1]) {
    const runs = await Promise.all([1, 2, 3].map((number) => sites.endOf(site, number, t.signal)))
    assert.deepEqual(
      runs.map(({ state }) => state),
      ['finished', 'failed', 'finished'],
      JSON.stringify(runs),
    )
    assert.match(
      runs[1]?.cause ?? '',
      site === 1 ? /no such patient/ : /^site1: MODEL_TRAINER_\w+, \d+ times in a row$/,
    )
    assert.match(await sites.medoid(site, 'study', 'list').succeeds(), /^Run 1, recovery: .* came back/m)
    const [first] = eventsOf(sites.data(site), 3)
    assert.equal(first?.x, eventsOf(sites.data(0), 1).at(-1)?.x)
    assert.equal(first?.mode, shellText)
  }
  assert.deepEqual(globSync('**/marker', { cwd: root }), [])

  const record = join(runPaths(sites.data(1), 3).state, 'record.json')
  const verified = await new Medoid(['verify', record, '--json', '--roster', rosterIn(record)], {
    cwd: root,
  }).succeeds()
  const { earlier, origin } = JSON.parse(verified).lineage
  assert.deepEqual([earlier.length, origin], [1, 'script'])

  await sites.medoid(2, 'init', 'later.yaml', '--from', runPaths(sites.data(0), 3).state).succeeds()
  assert.doesNotMatch(readFileSync(join(root, 'later.yaml'), 'utf8'), /^studyRun/m)
})

test("a site's privacy budget spans all runs, and the founder learns of the refusal", async (t) => {
  const root = await folderFor(t)
  const settings = [
    '--private',
    '--set',
    'privacy.epsilon=1',
    '--set',
    'config.mode=private',
    '--vary',
    'config.step=[1, 2]',
  ]
  await using sites = await realSites(root, 2, settings)
  for (const name of ['a.csv', 'b.csv']) await writeFile(join(root, name), name)
  await assert.rejects(sites.up(1, '--dataset', 'b.csv'), /COMMAND_BAD_OPTION: --budget/)
  await Promise.all([
    sites.up(0, '--dataset', 'a.csv', '--budget', '5'),
    sites.up(1, '--dataset', 'b.csv', '--budget', '1.1'),
  ])
  await sites.medoid(0, 'study', 'add', '--set', 'config.step=[1, 2]').succeeds()
  for (const site of [0, 1]) {
    const runs = await Promise.all([1, 2].map((number) => sites.endOf(site, number, t.signal)))
    assert.deepEqual(
      runs.map(({ state }) => state),
      ['finished', 'refused'],
      JSON.stringify(runs),
    )
    assert.match(runs[1]?.cause ?? '', /^site1: PRIVACY_.*BUDGET/)
    assert.ok(eventsOf(sites.data(site), 2).every(({ kind }) => kind !== 'train'))
  }
})

test('a site that restarts without --publish-metrics sends no further figure of the current run', async (t) => {
  const root = await folderFor(t)
  await using sites = await realSites(root, 2, [
    '--set',
    'config.mode=hold',
    '--set',
    'config.evaluates=true',
  ])
  const [, member] = await Promise.all([0, 1].map((site) => sites.up(site, '--publish-metrics')))
  await sites.medoid(0, 'study', 'add').succeeds()
  while (eventsOf(sites.data(1), 1).filter(({ kind }) => kind === 'train').length < 2)
    await sleep(200, undefined, { signal: t.signal })
  member?.kill('SIGTERM')
  await member?.ended()
  for (const site of [0, 1]) await writeFile(join(runPaths(sites.data(site), 1).work, 'release'), '')
  await sites.up(1)

  const knownRounds = async (site: number) => {
    assert.equal((await sites.endOf(site, 1, t.signal)).state, 'finished')
    const { runs } = await readStudyResults(sites.data(site))
    return runs[0]?.sites.map(({ result }) => result?.round === 3)
  }
  assert.deepEqual(await knownRounds(0), [true, false])
  assert.deepEqual(await knownRounds(1), [true, true])
})
