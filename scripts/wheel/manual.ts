/** Adapts the manual to a package that has no sources, tests or benchmarks. */
import { posix } from 'node:path'
import type { Entry } from './zip.ts'

/** Matches code first, so that text which only looks like a link stays as it is. */
const codeOrLink = /^```[\s\S]*?^```|`[^`\n]*`|\[([^\]]+)\]\(([^)\s#:]+)(?:#[^)\s]*)?\)/gm

/** Replaces each link to a file that `entries` lacks by that file's path in the repository. */
export function withoutDeadLinks(entries: readonly Entry[]): Entry[] {
  const isPackaged = (target: string) =>
    entries.some(({ path }) => path === target || path.startsWith(posix.join(target, '/')))
  return entries.map((entry) => {
    if (!entry.path.endsWith('.md')) return entry
    const text = entry.content.toString().replace(codeOrLink, (whole, label?: string, link?: string) => {
      if (link === undefined) return whole
      const target = posix.join(posix.dirname(entry.path), link)
      if (isPackaged(target)) return whole
      return label?.includes(target) ? label : `${label} (\`${target}\` in the repository)`
    })
    return { ...entry, content: Buffer.from(text) }
  })
}
