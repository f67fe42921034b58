import assert from 'node:assert/strict'
import { symlink } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { test } from 'node:test'
import { type WalkOptions, walkFolder } from '../../../src/util/walk-folder.ts'
import { save } from '../data/saved-files.ts'

const root = await save({ 'b/c/d': '', 'b/.e': '', a: '', 'skipped/f': '' })
await symlink('b/c', join(root, 'link'))
await symlink('..', join(root, 'b/loop'))

async function walked(options: WalkOptions, folder = root): Promise<string> {
  const found: string[] = []
  for await (const { path, name, kind, skip } of walkFolder(folder, options)) {
    found.push(relative(root, path) + { folder: '/', file: '', other: '?' }[kind])
    if (name === 'skipped') skip()
  }
  return found.join(' ')
}

test('a walk is sorted, and has each folder before its contents', async () => {
  assert.equal(await walked({}), 'a b/ b/.e b/c/ b/c/d b/loop? link? skipped/')
})

test('a walk can follow links, but not in a circle', async () => {
  const options = { followsLinks: true, skipsHidden: true }
  assert.equal(await walked(options), 'a b/ b/c/ b/c/d b/loop/ link/ link/d skipped/')
})

test('a folder that cannot be listed is an error, unless it may count as empty', async () => {
  await assert.rejects(walked({}, join(root, 'none')), { code: 'ENOENT' })
  assert.equal(await walked({ skipsUnreadable: true }, join(root, 'none')), '')
})
