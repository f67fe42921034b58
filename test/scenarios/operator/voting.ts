/** `medoid members`, while the scripts wait at a gate. */
import { newcomer } from './begin.ts'
import { release } from './drive.ts'
import type { Life } from './life.ts'
import type { Site } from './site.ts'
import type { Manner } from './up-words.ts'

export async function vote(life: Life, { path }: Manner, words: readonly string[], voters = life.members) {
  life.search.count('votes', `${words[0]}`)
  for (const site of voters) await life.must(site, ['members', ...words, '--data', site.spell(path)])
}

/** All members vote for a change of the roster. Returns the members that leave. A newcomer is not started yet. */
export async function voteForChange(
  life: Life,
  manner: Manner,
  change: 'remove' | 'replace' | 'add',
): Promise<Site[]> {
  const leaving = change === 'add' ? [] : [life.member(-1)]
  const coming = change === 'remove' ? [] : [await newcomer(life, manner.path)]
  const named = leaving.map((site) => (life.setup.isNamed ? site.name : site.peer))
  await vote(life, manner, [change, ...named, ...coming.map(({ peer }) => peer), '--outside-proof'])
  life.run.isDisturbed = true
  life.members = [...life.members.filter((site) => !leaving.includes(site)), ...coming]
  for (const site of leaving) {
    life.contributors.add(site)
    release(life, site)
  }
  return leaving
}
