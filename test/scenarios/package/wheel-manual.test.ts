import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { test } from 'node:test'
import { npmManual } from '../../../scripts/packaging/npm-package.ts'
import { manual } from '../../../scripts/wheel/contents.ts'
import { linksIn, root } from '../../harness/markdown.ts'

const manuals = { wheel: manual(), 'npm package': npmManual() }

for (const [name, entries] of Object.entries(manuals))
  test(`every link of the manual in the ${name} leads to a file in it`, () => {
    const targets = entries
      .filter(({ path }) => path.endsWith('.md'))
      .flatMap(({ path, content }) =>
        linksIn({ path, text: content.toString() })
          .filter((link) => !/^(?:#|https?:)/.test(link))
          .map((link) => posix.join(posix.dirname(path), link.replace(/#.*/, ''))),
      )
    const dead = targets.filter((target) => !entries.some(({ path }) => path.startsWith(target)))
    assert.deepEqual(dead, [])
    for (const kept of ['SECURITY.md', 'examples/trainer/README.md', 'docs/pictures/page.png'])
      assert.ok(targets.includes(kept), kept)
  })

const read = (path: string) => readFileSync(join(root, path), 'utf8')

test('every page that the product names is in the wheel, the npm package and the file of npm pack', () => {
  const sources = globSync(['src/**/*.{ts,tsx}', 'python/medoid.py', 'python/medoid/**/*.py'], { cwd: root })
  const pagePath = /(?<![\w./-])(?:bench|docs|examples|python|scripts|src|test)\/[\w/-]+\.md/g
  // Users do not see the comments of TypeScript files.
  const textOf = (path: string) => read(path).replace(/^\s*(?:\/\/|\/?\*).*/gm, '')
  const named = [...new Set(sources.flatMap((path) => textOf(path).match(pagePath) ?? []))]
  assert.ok(named.includes('src/model/trainer/README.md'))

  const { files }: { files: string[] } = JSON.parse(read('package.json'))
  const included = files.filter((pattern) => !pattern.startsWith('!'))
  const isInFiles = (page: string) =>
    included.some((pattern) => posix.matchesGlob(page, pattern) || page.startsWith(`${pattern}/`))
  for (const page of named) {
    assert.ok(isInFiles(page), `files in package.json lacks ${page}`)
    for (const [name, entries] of Object.entries(manuals))
      assert.ok(
        entries.some(({ path }) => path === page),
        `the ${name} lacks ${page}`,
      )
  }
})
