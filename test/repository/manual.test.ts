/** The manual is short, and describes today's product. */

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { currentEdition } from '../../src/settings/edition.ts'
import { pages, root } from '../harness/markdown.ts'
import { releases, versionOf } from '../releases/releases.ts'

const guides = [
  'attacks',
  'data',
  'differing-sites',
  'frameworks',
  'large-models',
  'library',
  'models',
  'monitoring',
  'networks-and-services',
  'outages',
  'privacy',
  'protocols',
  'scripts',
  'simulate',
  'studies',
  'swarms',
]

/** A new fact belongs on one of these pages, in the README beside its code, or in a comment. */
const writtenPages = [
  'README',
  'install',
  'start/typescript',
  'start/five-machines',
  'start/python',
  ...guides.map((name) => `guides/${name}`),
  'concepts',
  'threat-model',
  'results',
  'upgrading',
]

const generatedPages = ['CLI', 'ERRORS', 'FILES', 'LIMITS', 'PYTHON', 'RULES', 'SETTINGS', 'TYPESCRIPT']

test('the manual has exactly these pages', () => {
  const expected = [...writtenPages, ...generatedPages.map((name) => `reference/${name}`)]
  assert.deepEqual(
    pages.flatMap(({ path }) => (path.startsWith('docs/') ? [path] : [])).sort(),
    expected.map((name) => `docs/${name}.md`).sort(),
  )
})

/** The manual, and the specifications and benchmarks that it links. */
const manual = pages.filter(({ path }) => /^(?:docs|src|bench|python)\//.test(path))

test('no page reports figures of earlier code', () => {
  const diaries = manual.filter(({ text }) => /earlier\s+code/i.test(text)).map(({ path }) => path)
  assert.deepEqual(diaries, [], 'measure the figure again, or state its weakness without a number')
})

const historyPages = ['docs/upgrading.md', 'docs/reference/SETTINGS.md']

const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string }

/** Whether the line names another release, or any edition except by the setting that selects the newest. */
function namesHistory(line: string): boolean {
  // An address or a protocol id has a dot or a slash before such a number.
  const versions: string[] = line.match(/(?<![\w./])\d+\.\d+\.\d+(?!\.?\d)/g) ?? []
  const selected = Array.from(line.matchAll(/\bedition(?:: |=)(\d+)/g), ([, edition]) => Number(edition))
  return (
    releases.map(versionOf).some((release) => release !== version && versions.includes(release)) ||
    selected.some((edition) => edition !== currentEdition) ||
    /\beditions? \d|\bthe preview\]?(?![-\w])/i.test(line.replace(/\]\([^)]*\)/g, ']'))
  )
}

test('releases and editions are recognised, and addresses are not', () => {
  for (const line of [
    'Members of 0.5.0.',
    'In edition 3, it',
    '--set edition=1',
    '[The preview](a.md) wrote',
  ])
    assert.ok(namesHistory(line), line)
  for (const line of [
    '/ip4/192.0.2.1',
    '/relay/0.2.0/hop',
    `medoid-${version}.tgz`,
    `edition: ${currentEdition}`,
  ])
    assert.ok(!namesHistory(line), line)
})

test('earlier releases and editions appear only in the pages on upgrading and in SETTINGS.md', () => {
  const mentions = manual
    .filter(({ path }) => !historyPages.includes(path))
    .flatMap(({ path, text }) =>
      text.split('\n').flatMap((line, i) => (namesHistory(line) ? `${path}:${i + 1}` : [])),
    )
  assert.deepEqual(mentions, [], `move these to upgrading.md: ${mentions.join(', ')}`)
})
