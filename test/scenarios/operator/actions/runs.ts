/** Starting, repeating and continuing runs. */
import fc from 'fast-check'
import { readCheckpoint } from '../../lost-training/read-checkpoint.ts'
import { newcomer, roundsOf } from '../begin.ts'
import { canContinue, finish, getUnderWay, planMoreRounds, runToEnd, start, watch } from '../drive.ts'
import { changesNothing, results } from '../invariants/unchanged.ts'
import type { Site } from '../site.ts'
import { manners } from '../up-words.ts'
import { action, anyMember, hasScript } from './action.ts'

export const train = action({
  weight: 2,
  choices: manners,
  isPossible: hasScript,
  run: async (life, manner) => void (await getUnderWay(life, manner)),
})

/** After the end, this is a start with other options. */
export const up = action({ weight: 3, choices: manners, run: runToEnd })

/** As a job that is queued once more. */
export const sameCommandAgain = action({
  weight: 3,
  choices: fc.record({ manner: manners, who: anyMember }),
  async run(life, { manner, who }) {
    await finish(life, manner)
    const site = life.member(who)
    await changesNothing(life, site, 'a repeated up', results, async () => {
      await start(life, site, site.process?.args ?? [])
      await watch(life, 'a finished member ends', () => !site.isRunning)
    })
  },
})

export const moreRounds = action({
  weight: 6,
  choices: fc.record({
    before: manners,
    manner: manners,
    more: fc.constantFrom(4, 1, 7),
    epsilon: fc.constantFrom(3, 0.5, 1),
    adds: fc.constantFrom(false, false, false, true),
    drops: fc.option(anyMember, { freq: 2 }),
  }),
  isPossible: canContinue,
  async run(life, { before, manner, more, epsilon, adds, drops }) {
    await finish(life, before)
    const added = adds && life.members.length < 3 ? [await newcomer(life, manner.path)] : []
    // The successor of a founder must train.
    const mayDrop = (site: Site) => site !== life.member(0) || !life.members.some((one) => one.isEvaluator)
    const dropped = drops !== null && life.members.length > 1 ? [life.member(drops)].filter(mayDrop) : []
    planMoreRounds(life, more, [
      ...added.flatMap(({ peer }) => ['--add', peer]),
      ...dropped.flatMap(({ peer }) => ['--drop', peer]),
    ])
    const staying = life.members.filter((site) => !dropped.includes(site))
    // The member with the next number succeeds a dropped founder.
    const shares = life.member(0).report?.roster?.shares ?? {}
    if (dropped.includes(life.member(0)))
      staying.sort((a, b) => (shares[a.peer] ?? 0) - (shares[b.peer] ?? 0))
    life.members = [...staying, ...added]
    life.run.epsilon = epsilon
    life.run.isDisturbed = added.length > 0
    await runToEnd(life, manner)
  },
})

/** Founds a new swarm from the finished one, in new state directories. */
export const takeOver = action({
  weight: 1,
  choices: manners,
  isPossible: canContinue,
  async run(life, manner) {
    await finish(life, manner)
    const next = `next-${life.processes.length}`
    life.run = { after: 0, rounds: roundsOf(life), firstStart: life.processes.length }
    life.contributors.clear()
    life.firstModel = hasScript(life) ? readCheckpoint(life.member(0).state(), life.speeds) : undefined
    for (const site of life.members) {
      const from = ['--from', site.spell(manner.path)]
      site.beginAnew(next)
      if (site === life.member(0)) {
        const steps = ['--set', `training.steps=${life.run.rounds}`]
        await life.must(site, ['init', `${next}.yaml`, '--data', site.spell(manner.path), ...from, ...steps])
        site.origin = ['--swarm', `${next}.yaml`]
      } else site.from = from
    }
    await runToEnd(life, manner)
  },
})
