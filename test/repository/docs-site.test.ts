import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { inReadingOrder, sitePage } from '../../scripts/docs-site/pages.ts'
import { root } from '../harness/markdown.ts'

const index = join(root, 'docs/README.md')

test('the site lists the guides in the order of docs/README.md, and not by name', () => {
  const guides = globSync(join(root, 'docs/guides/*.md'))
  const names = inReadingOrder(guides, index).map((page) => basename(page))
  assert.deepEqual(names.slice(0, 2), ['INSTALL.md', 'TRAINER.md'])
  assert.ok(names.indexOf('SWARMS.md') < names.indexOf('DEPLOY.md'))
  assert.equal(names.length, guides.length)
})

test("a page's title is its heading, without the name of its section", () => {
  const [, title, category] = sitePage(index, 'Start').split('\n')
  assert.deepEqual([title, category], ['title: "The medoid manual"', 'category: Start'])
})
