/** What the peers on this machine have got from a finished run. */
import type { WatchedPeer } from '../status/run-content.ts'
import { listMembers } from './large-swarm.ts'

export type SiteOutcome = Pick<WatchedPeer, 'name' | 'verdict' | 'choice' | 'models'>

const answers = { yes: 'Yes', no: 'No', unclear: 'Unclear' } as const

/**
 * Answers whether the swarm has helped. Undefined if no site has compared itself with training alone.
 *
 * @param namesSites whether the page is about several sites
 */
export function answerText(outcomes: readonly SiteOutcome[], namesSites: boolean): string | undefined {
  const sentences = Object.entries(answers).flatMap(([answer, word]) => {
    const names = outcomes.filter(({ verdict }) => verdict?.answer === answer).map(({ name }) => name)
    if (names.length === 0) return []
    return namesSites ? `${word} for ${listMembers(names)}.` : `${word}.`
  })
  return sentences.length === 0 ? undefined : sentences.join(' ')
}
