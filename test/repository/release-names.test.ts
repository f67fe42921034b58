import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { releases } from '../releases/releases.ts'

const root = join(import.meta.dirname, '../..')
const commit = `(?:${releases.map((release) => release.slice(0, 7)).join('|')})[0-9a-f]*`
const anyCommit = new RegExp(`\\b${commit}\\b`)
const comment = /^\s*(?:\/\/|\/?\*|#\s)/

/** A whole string, a key, or a part of a file's name. */
const valueForPrograms = new RegExp(`'${commit}'|(?:^|[{,]) +${commit}:|[\\w.][/-]${commit}`, 'g')

test('messages and the titles of tests name releases by version, and never by commit', () => {
  const sources = globSync(['{bin,scripts,src,test}/**/*.{ts,tsx,js}', 'python/medoid/**/*.py'], {
    cwd: root,
  })

  const mentions = sources.flatMap((path) =>
    readFileSync(join(root, path), 'utf8')
      .split('\n')
      .filter((line) => !comment.test(line) && anyCommit.test(line.replace(valueForPrograms, '')))
      .map((line) => `${path}: ${line.trim()}`),
  )

  assert.deepEqual(mentions, [])
})
