import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { inReadingOrder, sections, sitePage } from '../../scripts/docs-site/pages.ts'
import { root } from '../harness/markdown.ts'

const index = join(root, 'docs/README.md')

const sitePages = Object.values(sections).flatMap((patterns) => globSync(patterns, { cwd: root }))

test('the site lists the guides in the order of docs/README.md, and not by name', () => {
  const guides = globSync(join(root, 'docs/guides/*.md'))
  const names = inReadingOrder(guides, index).map((page) => basename(page))
  assert.ok(names.indexOf('swarms.md') < names.indexOf('networks-and-services.md'))
  assert.ok(names.indexOf('scripts.md') < names.indexOf('attacks.md'))
  assert.equal(names.length, guides.length)
})

test('each page of the manual and each specification is in one section', () => {
  const expected = globSync(['{docs,src}/**/*.md', '{bench,python,scripts,test}/README.md'], { cwd: root })
  for (const page of expected) assert.equal(sitePages.filter((one) => one === page).length, 1, page)
})

test('no two pages have the same title, from which TypeDoc makes their addresses', () => {
  const titles = sitePages.map((page) => sitePage(join(root, page), 'Start').split('\n')[1])
  assert.deepEqual(
    titles.filter((title, i) => titles.indexOf(title) !== i),
    [],
  )
})

test("a page's title is its heading, without the name of its section", () => {
  const [, title, category] = sitePage(index, 'Start').split('\n')
  assert.deepEqual([title, category], ['title: "The medoid manual"', 'category: Start'])
})
