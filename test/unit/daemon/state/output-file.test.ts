import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkOutputFile, writeOutputFile } from '../../../../src/daemon/state/output-file.ts'

test('a file that cannot be written is reported before the work, and the check leaves no trace', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-output-'))
  await mkdir(join(directory, 'folder'))
  for (const path of [join(directory, 'absent', 'report.json'), join(directory, 'folder')]) {
    await assert.rejects(checkOutputFile(path), { code: 'COMMAND_NOT_WRITTEN' })
    await assert.rejects(writeOutputFile(path, ''), { code: 'COMMAND_NOT_WRITTEN' })
  }
  await checkOutputFile(undefined)
  await checkOutputFile(join(directory, 'new'))
  assert.deepEqual(await readdir(directory), ['folder'])
  const file = join(directory, 'old')
  await writeFile(file, 'kept')
  await checkOutputFile(file)
  assert.equal(await readFile(file, 'utf8'), 'kept')
})

test('a result is written through a link, as /dev/stdout is one, and does not replace it', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-output-'))
  t.after(() => rm(folder, { recursive: true }))
  const [target, link] = [join(folder, 'target'), join(folder, 'link')]
  await writeOutputFile(target, 'old')
  await symlink(target, link)
  await checkOutputFile(link)
  await writeOutputFile(link, 'new')
  assert.equal(await readFile(target, 'utf8'), 'new')
})

test('a result never replaces a file of a state directory', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-output-'))
  t.after(() => rm(folder, { recursive: true }))
  const key = join(folder, 'identity.key')
  await writeFile(key, 'secret')
  await assert.rejects(checkOutputFile(join(folder, 'record.json')), { code: 'COMMAND_NOT_WRITTEN' })
  await assert.rejects(writeOutputFile(key, 'report'), { code: 'COMMAND_NOT_WRITTEN' })
  assert.equal(await readFile(key, 'utf8'), 'secret')
})
