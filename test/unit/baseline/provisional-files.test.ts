import assert from 'node:assert/strict'
import fs from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ProvisionalFiles } from '../../../src/baseline/provisional-files.ts'
import { writeBookmark } from '../../../src/privacy/bookmarks.ts'
import { bookmarkPath } from '../../../src/state/state-directory.ts'
import { silentLog } from '../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

const asMember = (member: number) => ({ member, partition: member, hasStatistics: false })

/** A state directory with the file `input`, whose script has just started as member 2. */
async function guessedStart(t: TestContext) {
  const { path: data, remove } = await makeTemporaryDirectory('medoid-test-')
  t.after(remove)
  const write = (name: string, text = 'data') => {
    fs.mkdirSync(dirname(join(data, name)), { recursive: true })
    fs.writeFileSync(join(data, name), text)
  }
  const open = () => new ProvisionalFiles({ data, log: silentLog })
  const present = (...names: string[]) => names.filter((name) => fs.existsSync(join(data, name)))

  write('input')
  const files = open()
  await files.beforeStart(asMember(2))
  return { data, files, write, open, present }
}

test('the files of a start with the right number stay', async (t) => {
  const { files, write, present } = await guessedStart(t)
  write('cache')
  await files.noteFiles('start')

  assert.equal(await files.settle(), undefined)
  assert.deepEqual(present('cache', 'medoid-provisional.json'), ['cache'])
})

test("a later daemon sets the first start's files aside, but none that the operator has added or edited", async (t) => {
  const { files, write, open, present } = await guessedStart(t)
  for (const name of ['cache/rows', 'cache/done', 'edited']) write(name)
  await files.noteFiles('start')
  write('edited', 'by the operator')
  write('added')

  await open().beforeStart(asMember(2))
  assert.deepEqual(present('cache'), ['cache'])
  await open().beforeStart(asMember(3))
  assert.deepEqual(present('cache', 'input', 'edited', 'added'), ['input', 'edited', 'added'])
})

test("medoid's own files and a ledger in the state directory are never moved", async (t) => {
  const { data, files, write, present } = await guessedStart(t)
  const names = ['swarm.json', 'spent.json', 'spent.json.lock']
  for (const name of names) write(name)
  await files.noteFiles('start')
  await writeBookmark(bookmarkPath(data), { ledger: join(data, 'spent.json'), id: 'a'.repeat(32), length: 0 })

  await files.beforeStart(asMember(3))
  assert.deepEqual(present(...names), names)
})

test('files that a script has made from an input that it deleted stay, with a warning', async (t) => {
  const { data, files, write, present } = await guessedStart(t)
  write('unpacked')
  fs.rmSync(join(data, 'input'))
  await files.noteFiles('start')

  await files.beforeStart(asMember(3))
  assert.deepEqual(present('unpacked'), ['unpacked'])
  assert.match((await files.settle())?.message ?? '', /^MODEL_TRAINER_PROVISIONAL_FILES.*unpacked/)
})

test('a file that the script has only renamed stays, also if a new file has taken its name', async (t) => {
  const { data, files, write, present } = await guessedStart(t)
  fs.utimesSync(join(data, 'input'), new Date(0), new Date(0))
  fs.renameSync(join(data, 'input'), join(data, 'input-1'))
  write('input')
  await files.noteFiles('start')

  await files.beforeStart(asMember(3))
  assert.deepEqual(present('input-1'), ['input-1'])
})

test('files that a script has made from an input that it deleted elsewhere stay', async (t) => {
  const { path: inbox, remove } = await makeTemporaryDirectory('medoid-test-')
  t.after(remove)
  fs.writeFileSync(join(inbox, 'rows.csv'), 'data')
  const { data, write, present } = await guessedStart(t)
  const files = new ProvisionalFiles({ data, elsewhere: [inbox], log: silentLog })

  await files.beforeStart(asMember(2))
  write('rows.csv')
  fs.rmSync(join(inbox, 'rows.csv'))
  await files.noteFiles('start')

  await files.beforeStart(asMember(3))
  assert.deepEqual(present('rows.csv'), ['rows.csv'])
})

test('files that appear while the script waits for the swarm stay, with a warning', async (t) => {
  const { files, write, present } = await guessedStart(t)
  write('cache')
  await files.noteFiles('start')
  write('invitation.txt')
  write('download.tar.gz')

  await files.beforeStart(asMember(3))
  assert.deepEqual(present('cache', 'invitation.txt'), ['invitation.txt'])
  assert.match((await files.settle())?.message ?? '', /partition: [^ ]*invitation\.txt\. /)
})

test("the Python client's copy of the working directory is no cache", async (t) => {
  const { files, write } = await guessedStart(t)
  write('medoid-copy-u9ryb3pe/project/train.py')
  await files.noteFiles('later')

  await files.beforeStart(asMember(3))
  assert.equal(await files.settle(), undefined)
})
