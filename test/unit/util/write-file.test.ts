import assert from 'node:assert/strict'
import files, { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { test } from 'node:test'
import { makeDirectory, writeFileAtomic } from '../../../src/util/write-file.ts'

test('a file is replaced atomically, or rejected if it must be new, and no temporary file remains', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-write-'))
  const path = join(directory, 'file')
  await writeFileAtomic(path, 'one', { mode: 0o600 })
  assert.equal((await stat(path)).mode & 0o777, 0o600)
  await writeFileAtomic(path, 'two')
  assert.equal(await readFile(path, 'utf8'), 'two')
  await assert.rejects(writeFileAtomic(path, 'three', { create: true }), { code: 'EEXIST' })
  assert.equal(await readFile(path, 'utf8'), 'two')
  await assert.rejects(writeFileAtomic(join(directory, 'absent', 'file'), 'x'), { code: 'ENOENT' })
  assert.deepEqual(await readdir(directory), ['file'])
  await rm(directory, { recursive: true })
})

test('a directory is created with its missing parents, and may exist already', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-write-'))
  const inner = join(directory, 'a', 'b', 'c')
  for (let i = 0; i < 2; i++) await makeDirectory(inner, { mode: 0o700 })
  assert.equal((await stat(inner)).mode & 0o777, 0o700)
  await rm(directory, { recursive: true })
})

test('on a disk without hard links, a new file is still written only if there is none', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-write-'))
  const path = join(directory, 'file')
  t.mock.method(files, 'link', async () => {
    throw Object.assign(new Error('EPERM: operation not permitted, link'), { code: 'EPERM' })
  })
  syncBuiltinESMExports()
  t.after(() => {
    t.mock.restoreAll()
    syncBuiltinESMExports()
  })
  await writeFileAtomic(path, 'one', { create: true })
  await assert.rejects(writeFileAtomic(path, 'two', { create: true }), { code: 'EEXIST' })
  assert.equal(await readFile(path, 'utf8'), 'one')
  assert.deepEqual(await readdir(directory), ['file'])
})

test('a file is synced before it gets its name, and its directory and new parents afterwards', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'medoid-write-'))
  const path = join(root, 'a', 'b', 'file')
  const synced: string[] = []
  const { open } = files
  t.mock.method(files, 'open', async (opened: string, flags?: string) => {
    const sync = async () => {
      synced.push(`/${relative(root, opened)}: ${await readFile(path, 'utf8').catch(() => 'absent')}`)
    }
    return Object.assign(await open(opened, flags), { sync })
  })
  syncBuiltinESMExports()
  t.after(() => {
    t.mock.restoreAll()
    syncBuiltinESMExports()
    return rm(root, { recursive: true })
  })
  await makeDirectory(join(root, 'a', 'b'), { mode: 0o700 })
  await writeFileAtomic(path, 'written')
  assert.deepEqual(synced, [
    '/a: absent',
    '/: absent',
    `/a/b/file.${process.pid}.tmp: absent`,
    '/a/b: written',
  ])
})
