/** Adapts the manual's pages, which are written for GitHub, to TypeDoc. */
import { readFileSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'

/** The sections of the navigation, in its order, and their pages. Within a section, docs/README.md decides the order. */
export const sections: Readonly<Record<string, readonly string[]>> = {
  Start: ['docs/{README,install,start/*}.md'],
  Guides: ['docs/guides/*.md'],
  Background: ['docs/{concepts,threat-model,results,upgrading}.md', 'bench/**/README.md'],
  Reference: ['docs/reference/*.md'],
  Specifications: ['src/!(protocols)/**/*.md', 'src/protocols/local-steps/*.md', 'python/README.md'],
  'Research protocols': ['src/protocols/papers/**/*.md'],
  Examples: ['examples/**/README.md'],
  Project: [
    '{CHANGELOG,CONTRIBUTING,SECURITY}.md',
    '{src,test,scripts}/README.md',
    'test/fixtures/vectors/**/README.md',
  ],
}

/** Matches code first, so that text which only looks like a link or a heading stays as it is. */
const codeOrLink = /^```[\s\S]*?^```|`[^`\n]*`|\[([^\]]+)\]\(([\w#./-]+)\)/gm
const codeOrHeading = /^```[\s\S]*?^```|^(#+ .+)/gm

/** Returns the text of the file `page` for the site. The navigation lists it under `section`. */
export function sitePage(page: string, section: string): string {
  const text = readFileSync(page, 'utf8')
    // TypeDoc would leave code out of a heading's anchor.
    .replace(codeOrHeading, (code, heading?: string) => heading?.replaceAll('`', '') ?? code)
    .replace(codeOrLink, (code, label: string, target?: string) =>
      target ? siteLink(page, label, target) : code,
    )
  const heading = /^# (.+)/m.exec(text)?.[1]
  if (heading === undefined) throw new Error(`${page} has no heading.`)
  return `---\ntitle: ${JSON.stringify(heading)}\ncategory: ${section}\n---\n${text}`
}

/** Sorts `pages` by their first link in the file `index`. Pages without a link there come first, sorted by path. */
export function inReadingOrder(pages: readonly string[], index: string): string[] {
  const links = readFileSync(index, 'utf8').matchAll(/\]\(([\w./-]+\.md)\)/g)
  const linked = Array.from(links, ([, target = '']) => join(index, '..', target))
  return pages.toSorted().sort((a, b) => linked.indexOf(a) - linked.indexOf(b))
}

function siteLink(page: string, label: string, target: string): string {
  // TypeDoc checks an anchor only if the link names a file.
  if (target.startsWith('#')) return `[${label}](${basename(page)}${target})`
  // A static site cannot list a folder.
  const isFolder = statSync(join(page, '..', target), { throwIfNoEntry: false })?.isDirectory()
  return isFolder ? label : `[${label}](${target})`
}
