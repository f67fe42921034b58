import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { settleAbandonedBackups } from '../../../src/baseline/file-backup.ts'
import { takeTurn, useFolder } from '../../../src/baseline/folder-users.ts'
import { type KeepOptions, keepScriptFiles } from '../../../src/baseline/script-files.ts'
import { firstStartMs, noteFirstStart } from '../../../src/baseline/script-notes.ts'
import { copyInputs } from '../../../src/baseline/written-files.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

/** A working directory with a member in `state`, whose run has written `results`. */
async function site(t: TestContext, results: readonly string[]) {
  const { path: root, remove } = await makeTemporaryDirectory('medoid-test-')
  t.after(remove)
  const at = (name: string) => join(root, 'work', name)
  const write = (names: readonly string[], text: string) => {
    for (const name of names) {
      fs.mkdirSync(dirname(at(name)), { recursive: true })
      fs.writeFileSync(at(name), text)
    }
  }
  const read = (pattern: string) => fs.globSync(at(pattern)).map((path) => fs.readFileSync(path, 'utf8'))
  write(['state/identity.key', ...results], 'swarm')
  const warnings: string[] = []
  const warn = ({ message }: Error) => void warnings.push(message)
  const places = { folder: at('.'), data: at('state'), datasets: [at('../scans')] }
  const during = async (change: () => void, options: Partial<KeepOptions> = {}, other = {}) => {
    const all = { settings: {}, run: 'second', warn, ...options } as const
    await using _kept = await keepScriptFiles({ ...places, ...other }, all)
    change()
  }
  return { at, write, read, warnings, warn, places, during }
}

test('results are put back, wherever they lie and however they were changed', async (t) => {
  const inPlace = ['out/best.pt', '.hidden/last.pt', 'state/head.pt', '../scans/cache', '../far/model']
  const results = [...inPlace, 'renamed', 'rotated/1/model', 'linked']
  const { at, write, read, warnings, during } = await site(t, results)
  fs.symlinkSync('../far', at('far'))
  fs.symlinkSync('..', at('out/loop'))
  fs.symlinkSync('rotated/1', at('latest'))
  fs.linkSync(at('linked'), at('hard'))
  await during(() => {
    write([...inPlace, 'draft', 'hard'], 'alone')
    fs.renameSync(at('draft'), at('renamed'))
    fs.rmSync(at('rotated'), { recursive: true })
    fs.unlinkSync(at('latest'))
    fs.symlinkSync('out', at('latest'))
  })
  for (const name of [...results, 'hard', 'latest/model']) assert.deepEqual(read(name), ['swarm'], name)
  assert.deepEqual(read('state/medoid-second-run-*/out/best.pt'), ['alone'])
  assert.match(`${warnings}`, /^MODEL_TRAINER_FILES_RESTORED/)
  assert.deepEqual(fs.globSync(at('state/medoid-backup-*')), [])
})

test("a trial before the script's first start does not back up the data set", async (t) => {
  const { read, during } = await site(t, ['../scans/1.png', 'plot.png'])
  await during(() => assert.equal(read('state/medoid-backup-*/**/*.png').length, 1), { run: 'trial' })
})

test('no file is too large to be put back', async (t) => {
  const { at, write, during } = await site(t, ['large.pt'])
  fs.truncateSync(at('large.pt'), 2 ** 31)
  await during(() => write(['large.pt'], 'alone'))
  assert.equal(fs.statSync(at('large.pt')).size, 2 ** 31)
})

test('logs that grow, and the files of medoid and of other members, are not put back', async (t) => {
  const others = ['state/own.safetensors', 'peer/identity.key', 'peer/head.pt']
  const { at, write, read, warnings, during } = await site(t, ['log', ...others])
  await during(() => {
    fs.appendFileSync(at('log'), ' alone')
    write(others, 'later')
  })
  assert.deepEqual(
    [warnings, read('log'), others.flatMap(read)],
    [[], ['swarm alone'], ['later', 'later', 'later']],
  )
  assert.deepEqual(fs.readdirSync(at('state')), ['identity.key', 'own.safetensors'])
})

test("in a state directory that is the working directory, only the script's files count", async (t) => {
  const names = ['state/own.safetensors', 'state/final.pt']
  const { at, write, warnings, during } = await site(t, names)
  await during(() => write(names, 'alone'), {}, { folder: at('state') })
  assert.match(`${warnings}`, /back: final\.pt\. /)
})

test('a private file is put back, and the new ones are named', async (t) => {
  const { write, read, warnings, during } = await site(t, ['private'])
  await during(() => write(['private', 'new'], 'alone'), { settings: { privacy: {} } })
  assert.deepEqual(read('private'), ['swarm'])
  assert.match(warnings.join('\n'), /noise: new\..*NOT private.*\n.*back: private\..*NOT private/)
})

test('without room for the backup, the script does not run', async (t) => {
  const { at, during } = await site(t, ['large.pt'])
  const full = t.mock.method(fs, 'statfsSync', () => ({ bavail: 1, bsize: 1 }))
  syncBuiltinESMExports()
  t.after(() => {
    full.mock.restore()
    syncBuiltinESMExports()
  })
  await assert.rejects(during(assert.fail), /UNPROTECTED.*does not start.*large\.pt.*no room.*--baseline/)
  assert.deepEqual(fs.readdirSync(at('state')), ['identity.key'])
})

test('after a kill the next start puts files back, unless they have changed since', async (t) => {
  for (const isEditedLater of [false, true]) {
    const { at, read, warn, places } = await site(t, ['last.pt'])
    const module = new URL('../../../src/baseline/script-files.ts', import.meta.url)
    const program = `const { keepScriptFiles } = await import('${module}')
await keepScriptFiles(${JSON.stringify(places)}, { settings: {}, run: 'second' })
process.getBuiltinModule('fs').writeFileSync('last.pt', 'other')
process.kill(process.pid, 'SIGKILL')`
    spawnSync(process.execPath, ['--input-type=module', '-e', program], { cwd: places.folder })
    assert.deepEqual(read('last.pt'), ['other'])
    const killedAt = isEditedLater ? new Date(0) : new Date()
    fs.utimesSync(`${fs.globSync(at('state/medoid-backup-*/manifest.json'))}`, killedAt, killedAt)
    await settleAbandonedBackups(places.data, warn)
    const versions = [...read('last.pt'), ...read('state/*/last.pt')]
    assert.deepEqual(versions, isEditedLater ? ['other', 'swarm'] : ['swarm', 'other'])
    assert.deepEqual(fs.globSync(at('state/medoid-backup-*')), [])
  }
})

test("a second run waits for another member's script, and never undoes its saves", async (t) => {
  const { write, read, during, places } = await site(t, ['theirs'])
  for (const use of ['swarm', 'second'] as const) {
    await using other = await useFolder(places.folder, use)
    await during(() => write(['theirs'], `saved in ${use}`))
    assert.deepEqual(read('theirs'), [`saved in ${use}`])
    await assert.rejects(during(assert.fail, { settings: { privacy: {} } }), /another training/)
    const onWait = t.mock.fn(other.end)
    await using _turn = await takeTurn(places.folder, t.signal, onWait)
    assert.equal(onWait.mock.callCount(), 1)
  }
})

test("a second run finds the inputs in the state directory, and no start's checkpoints", async (t) => {
  const { at, write, places } = await site(t, ['state/splits/test.txt'])
  const changedAt = (name: string) => fs.statSync(at(name)).ctimeMs
  // The clock of a file system moves in steps.
  do write(['clock'], 'tick')
  while (changedAt('clock') <= changedAt('state/splits/test.txt') + 1)
  for (const name of ['state/checkpoints/1', 'state/last.pt']) {
    await noteFirstStart(places.data)
    write([name], 'swarm')
  }
  await copyInputs(
    { data: places.data, dataset: undefined },
    at('temporary'),
    await firstStartMs(places.data),
  )
  assert.deepEqual(fs.readdirSync(at('temporary'), { recursive: true }), ['splits', 'splits/test.txt'])
})

test('files in tool folders are not put back', async (t) => {
  const names = ['.git/index', 'env/pyvenv.cfg']
  const { write, read, during } = await site(t, names)
  await during(() => write(names, 'later'))
  assert.deepEqual(names.flatMap(read), ['later', 'later'])
})
