/**
 * Builds the manual and the reference of the TypeScript API as one static site with search, by TypeDoc. The site needs
 * no server. A link to a missing file, heading or symbol fails the build.
 *
 *     npm run docs:site   # writes site/index.html
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, existsSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inReadingOrder, sections, sitePage } from './pages.ts'

const root = join(import.meta.dirname, '../..')

/** Copies the whole checkout, because pages also link to examples, benchmarks and sources. */
function copyCheckout(to: string): void {
  const listing = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  for (const file of execFileSync('git', listing, { cwd: root, encoding: 'utf8' }).split('\0'))
    if (file !== '' && existsSync(join(root, file))) cpSync(join(root, file), join(to, file))
}

/** Rewrites the pages in `copy`, and returns their paths. */
function preparePages(copy: string): string[] {
  return Object.entries(sections).flatMap(([section, patterns]) => {
    const pages = globSync(patterns, { cwd: copy }).map((page) => join(copy, page))
    for (const page of pages) writeFileSync(page, sitePage(page, section))
    return inReadingOrder(pages, join(copy, 'docs/README.md'))
  })
}

/** Mermaid draws the pages' diagrams in the browser. It is part of the site, so that no page needs the internet. */
const mermaid = 'node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js'

const copy = mkdtempSync(join(tmpdir(), 'medoid-site-'))
try {
  copyCheckout(copy)
  const tools = join(copy, 'scripts/docs-site')
  execFileSync('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'], { cwd: tools, stdio: 'inherit' })
  const pages = preparePages(copy)
  const { status } = spawnSync(
    process.execPath,
    [
      join(tools, 'node_modules/typedoc/bin/typedoc'),
      ...['--options', join(import.meta.dirname, 'typedoc.json')],
      ...['--customJs', join(tools, mermaid)],
      ...['--readme', join(copy, 'README.md')],
      ...['--out', join(root, 'site')],
      ...Object.keys(sections).flatMap((section) => ['--categoryOrder', section]),
      ...pages.flatMap((page) => ['--projectDocuments', page]),
    ],
    { cwd: copy, stdio: 'inherit' },
  )
  process.exitCode = status ?? 1
} finally {
  rmSync(copy, { recursive: true })
}
