/** Flips bytes in each kind of stored file, and cuts it short. The result must be right, or a message must name the file. */

import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { readOwnModel } from '../../../../../src/daemon/baseline/stored-personalised-model.ts'
import { readRecordedRun } from '../../../../../src/daemon/history/last-run.ts'
import { readEarlierRun } from '../../../../../src/daemon/launch/take-over.ts'
import { readEarlierRuns } from '../../../../../src/daemon/run/earlier-runs.ts'
import { readCheckpoint } from '../../../../../src/daemon/state/checkpoint.ts'
import { findDamagedFiles } from '../../../../../src/daemon/state/damage/damaged-files.ts'
import { settleFolder } from '../../../../../src/daemon/state/replace-folder.ts'
import { readRunState } from '../../../../../src/daemon/state/run-state.ts'
import { filesFor, stateFiles } from '../../../../../src/daemon/state/state-files.ts'
import { parseJson } from '../../../../../src/daemon/state/stored-file.ts'
import { makeSweepDirectory } from '../../../../../src/lab/sweeps/sweep-directory.ts'
import { readStudyRuns } from '../../../../../src/study/history.ts'
import { runPaths, studyPaths } from '../../../../../src/study/study-directory.ts'
import { failsChecksum, withChecksum } from '../../../../../src/util/checksums/json-checksum.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { silentLog } from '../../../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../../../src/util/temporary-directory.ts'
import { flipped } from '../../../../harness/stored-damage.ts'
import { restoreDirectory } from '../../../../releases/releases.ts'
import { filesUnder } from '../../../../scenarios/operator/files.ts'
import { type Kind, stateKinds, studyKinds } from './kinds.ts'

/** Returns up to `count` evenly spaced values, with the first and the last. */
function spread(values: readonly number[], count: number): number[] {
  const at = (i: number) => values[Math.round((i * (values.length - 1)) / (count - 1))] ?? []
  return [...new Set(Array.from({ length: count }, (_, i) => at(i)).flat())]
}

function* damagesOf(file: Buffer, { beginsEmpty }: Kind): Generator<readonly [string, Buffer]> {
  const all = [...file.keys()]
  // Another digit still parses.
  const digits = Array.from(file.toString('latin1').matchAll(/\d/g), ({ index }) => index)
  for (const at of [...spread(all, 6), ...spread(digits, 6)]) yield [`byte ${at} flipped`, flipped(file, at)]
  for (const at of spread(all, 4).slice(beginsEmpty ? 1 : 0)) yield [`cut at ${at}`, file.subarray(0, at)]
}

async function assertNoSilentDamage(t: TestContext, kind: Kind, file: string): Promise<void> {
  // Times are part of some files, and of the names of files that are set aside.
  let now = 0
  t.mock.method(Date, 'now', () => ++now)
  await using folder = await makeTemporaryDirectory('medoid-damage-')
  const data = folder.path
  const messages: string[] = []
  const log = { ...silentLog, warn: (message: string) => void messages.push(message) }
  const place = { data, path: join(data, file), log }
  await kind.write(place)
  const sound = new Map(filesUnder(data).map((name) => [name, readFileSync(join(data, name))]))
  const right = await kind.read(place)
  assert.ok(right !== undefined && messages.length === 0, `the sound file is not read: ${messages}`)

  const silent: string[] = []
  for (const [damage, content] of damagesOf(sound.get(file) ?? assert.fail(file), kind)) {
    if (kind.isPlain && parseJson(`${content}`) !== undefined) continue
    mkdirSync(dirname(place.path), { recursive: true })
    for (const [name, bytes] of sound)
      if (!existsSync(join(data, name))) writeFileSync(join(data, name), bytes)
    writeFileSync(place.path, content)
    messages.length = 0
    const result = await kind.read(place).catch((error) => {
      if (isCodedError(error)) messages.push(error.message)
    })
    if (isDeepStrictEqual(result, right)) continue
    if (!messages.some((message) => message.includes(basename(file)))) silent.push(`${damage}: ${messages}`)
    const isKept = filesUnder(data).some((name) => content.equals(readFileSync(join(data, name))))
    assert.ok(isKept, `${damage}: the damaged file is lost`)
  }
  assert.deepEqual(silent, [])
}

test('every kind of stored file has a row in kinds.ts', () => {
  const namesOf = (table: object) => Object.keys(table).sort()
  assert.deepEqual(namesOf(stateKinds), namesOf(stateFiles))
  assert.deepEqual(namesOf(studyKinds), namesOf({ ...studyPaths(''), ...runPaths('', 1) }))
})

for (const [name, row] of [...Object.entries(stateKinds), ...Object.entries(studyKinds)])
  for (const kind of [row].flat()) {
    if ('read' in kind)
      test(`damage to ${name} is harmless or named`, (t) => assertNoSilentDamage(t, kind, kind.file ?? name))
    if ('testedIn' in kind)
      test(`the test of ${name} exists`, () =>
        assert.ok(existsSync(join(import.meta.dirname, '../../../..', kind.testedIn))))
  }

test('other line ends, and a rewrite by another program, are no damage', () => {
  const text = withChecksum('{\n"a": 1\n}')
  for (const copy of [
    text.replaceAll('\n', '\r\n'),
    `${text}\n`,
    JSON.stringify({ ...JSON.parse(text), a: 2 }),
  ])
    assert.equal(failsChecksum(copy), false)
})

async function directoryOf(t: TestContext, release: '1942febc' | '616f8cde'): Promise<string> {
  const folder = await makeTemporaryDirectory('medoid-damage-')
  t.after(folder.remove)
  await restoreDirectory(release, 'finished', folder.path)
  return folder.path
}

function changeLastDigit(path: string): void {
  const file = readFileSync(path)
  writeFileSync(path, flipped(file, file.toString('latin1').search(/\d\D*$/)))
}

test('the checksums of 0.7.0 still show damage', async (t) => {
  const data = await directoryOf(t, '616f8cde')
  assert.deepEqual(await findDamagedFiles(data), [])
  const paths = ['addresses.json', 'floor.json', 'journal.json'].map((name) => join(data, name))
  for (const path of paths) changeLastDigit(path)
  assert.deepEqual((await findDamagedFiles(data)).sort(), paths)
  changeLastDigit(join(data, 'options.json'))
  await assert.rejects(readEarlierRun(data), /--from.*options\.json.*delete that line/)
})

test('init --from refuses a stored change that the members have not signed', async (t) => {
  const data = await directoryOf(t, '1942febc')
  const { run } = JSON.parse(readFileSync(join(data, 'floor.json'), 'utf8'))
  writeFileSync(join(data, 'changes.json'), JSON.stringify({ run, changes: [{}], requests: [] }))
  await assert.rejects(readEarlierRun(data), /changes\.json is damaged/)
})

for (const name of ['checkpoint.safetensors', 'model.safetensors', 'data-facts.json', 'journal.json'])
  test(`an unreadable ${name} does not count as missing`, async (t) => {
    const data = await directoryOf(t, '1942febc')
    // Permissions do not bind root, but nobody can read a link to itself.
    rmSync(join(data, name))
    symlinkSync(name, join(data, name))
    await assert.rejects(findDamagedFiles(data), {
      code: 'DAEMON_FILE_UNREADABLE',
      message: new RegExp(name),
    })
  })

const readers: [name: string, read: (data: string) => Promise<unknown>][] = [
  ['checkpoint.safetensors', (data) => readCheckpoint(data, 'a', new Float32Array(1))],
  ['medoid-data-facts.json.crc32', findDamagedFiles],
  ['own.safetensors', readOwnModel],
  ['privacy.json', async (data) => filesFor('from', data)],
  ['runs.sqlite', readRecordedRun],
  ['runs.jsonl', makeSweepDirectory],
  ['runs', readStudyRuns],
  ['.replaced-best-loss', (data) => settleFolder(join(data, 'best-loss'))],
  ['round-3', (data) => readEarlierRuns(data, { swarm: 'f'.repeat(64), step: 3 })],
  [
    'model.safetensors',
    async (data) => {
      rmSync(join(data, 'checkpoint.safetensors'))
      const state = await readRunState(data)
      if (state.kind === 'damaged') throw state.error
    },
  ],
]

for (const [name, read] of readers)
  test(`the reader of ${name} accepts its absence, but names it if it is unreadable`, async (t) => {
    const [missing, unreadable] = [await directoryOf(t, '1942febc'), await directoryOf(t, '1942febc')]
    for (const data of [missing, unreadable]) rmSync(join(data, name), { force: true })
    await read(missing)
    symlinkSync(name, join(unreadable, name))
    await assert.rejects(read(unreadable), new RegExp(name))
  })

test('facts that are cut short count as damaged even without a checksum', async (t) => {
  const data = await directoryOf(t, '1942febc')
  const path = join(data, 'data-facts.json')
  writeFileSync(path, readFileSync(path).subarray(0, 40))
  assert.deepEqual(await findDamagedFiles(data), [path])
})
