/** Votes on the end, the patience and the roster. */
import fc from 'fast-check'
import { finish, getUnderWay, waitsIn } from '../drive.ts'
import { manners } from '../up-words.ts'
import { vote, voteForChange } from '../voting.ts'
import { action, hasScript } from './action.ts'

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
    const leaving = await voteForChange(life, manner, life.members.length === 1 ? 'add' : wish)
    await finish(life, manner)
    await life.until('a removed member ends', () => leaving.every((site) => !site.isRunning))
  },
})
