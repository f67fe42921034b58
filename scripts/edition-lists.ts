/** The lists of editions in docs/upgrading.md. `scripts/settings.ts` writes them. */
import { readFileSync } from 'node:fs'
import { behaviours, editions } from '../src/util/behaviours.ts'

/** Lists the behaviours of each edition, with the first sentence of their comments in src/util/behaviours.ts. */
export function editionLists(): string {
  const source = readFileSync(new URL('../src/util/behaviours.ts', import.meta.url), 'utf8')
  const lists = editions.slice(1).map((edition) => {
    const items = Object.entries(behaviours)
      .filter(([, since]) => since === edition)
      .map(([name]) => `- \`${name}\`: ${summaryOf(name, source)}`)
    return [`Edition ${edition} introduces these behaviours:`, '', ...items].join('\n')
  })
  return lists.join('\n\n')
}

function summaryOf(name: string, source: string): string {
  const comments = source.matchAll(/^ +\/\*\*(.*?)\*\/\n +(\w+):/gms)
  const comment = comments.find(([, , described]) => described === name)?.[1]
  if (comment === undefined) throw new Error(`Describe ${name} by a comment in src/util/behaviours.ts.`)
  const text = comment.replace(/\n +\*?/g, '').trim()
  return text.replace(/(?<=\.) .*/, '')
}
