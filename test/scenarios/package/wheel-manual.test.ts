import assert from 'node:assert/strict'
import { posix } from 'node:path'
import { test } from 'node:test'
import { npmManual } from '../../../scripts/packaging/npm-package.ts'
import { manual } from '../../../scripts/wheel/contents.ts'
import { linksIn } from '../../harness/markdown.ts'

for (const [name, read] of Object.entries({ wheel: manual, 'npm package': npmManual }))
  test(`every link of the manual in the ${name} leads to a file in it`, () => {
    const entries = read()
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
