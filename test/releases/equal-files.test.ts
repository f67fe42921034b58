import assert from 'node:assert/strict'
import { readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'
import { filesIn, isLink, requiredLinks, withSeparateFiles } from './equal-files.ts'
import { folderOf, releaseFolders, restoreDirectory, restoreFiles } from './releases.ts'

test('equal files are stored once, and the others link to the oldest', () => {
  const links = filesIn(releaseFolders).filter(isLink)

  assert.deepEqual(new Map(links.map((path) => [path, readlinkSync(path)])), requiredLinks(releaseFolders))
})

test('restored files are no links, through which a test could change a release', async () => {
  await using scratch = await makeTemporaryDirectory('medoid-equal-')
  assert.ok(filesIn([folderOf('ce0d7e40', 'stored/stopped/2')]).some(isLink))

  await restoreFiles('ce0d7e40', 'stored/stopped', join(scratch.path, 'all'))
  await restoreDirectory('ce0d7e40', 'stopped/2', join(scratch.path, 'one'))

  assert.deepEqual(filesIn([scratch.path]).filter(isLink), [])
})

test('recording a file again changes none that was equal to it', async () => {
  await using scratch = await makeTemporaryDirectory('medoid-equal-')
  const folders = [scratch.path]
  const write = (names: string[], text: string, mode = 0o644) =>
    withSeparateFiles(folders, async () => {
      for (const name of names) writeFileSync(join(scratch.path, name), text, { mode })
    })

  await write(['a', 'b', 'c', 'd'], 'old')
  await write(['executable'], 'old', 0o755)
  await write(['a', 'c'], 'new')

  assert.deepEqual(
    filesIn(folders).map((path) =>
      isLink(path) ? `link to ${readlinkSync(path)}` : readFileSync(path, 'utf8'),
    ),
    ['new', 'old', 'link to a', 'link to b', 'old'],
  )
})
