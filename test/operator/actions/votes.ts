/** `medoid members`, while the scripts wait at a gate. */
import fc from 'fast-check'
import { newcomer } from '../begin.ts'
import { finish, getUnderWay, release, waitsIn } from '../drive.ts'
import type { Life } from '../life.ts'
import { type Manner, manners } from '../up-words.ts'
import { action, hasScript } from './action.ts'

async function vote(life: Life, { path }: Manner, words: readonly string[], voters = life.members) {
  life.search.count('votes', `${words[0]}`)
  for (const site of voters) await life.must(site, ['members', ...words, '--data', site.spell(path)])
}

export const endEarly = action({
  weight: 2,
  choices: manners,
  isPossible: hasScript,
  async run(life, manner) {
    if (!(await getUnderWay(life, manner))) return
    life.run.endVotedIn = waitsIn(life, life.member(0)) ?? 0
    await vote(life, manner, ['end'])
    await finish(life, manner)
  },
})

/** Votes that must not change how the run ends. */
export const hesitate = action({
  weight: 1,
  choices: manners,
  isPossible: hasScript,
  async run(life, manner) {
    if (!(await getUnderWay(life, manner))) return
    await vote(life, manner, ['patience', '10m', '--json'])
    if (life.members.length === 1) return
    await vote(life, manner, ['end'], [life.member(0)])
    await vote(life, manner, ['withdraw', 'end'], [life.member(0)])
  },
})

export const changeMembers = action({
  weight: 2,
  choices: fc.record({ manner: manners, wish: fc.constantFrom('remove', 'replace', 'add') }),
  isPossible: (life) => hasScript(life) && life.members.length < 3,
  async run(life, { manner, wish }) {
    if (!(await getUnderWay(life, manner))) return
    const change = life.members.length === 1 ? 'add' : wish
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
    await finish(life, manner)
    await life.until('a removed member ends', () => leaving.every((site) => !site.isRunning))
  },
})
