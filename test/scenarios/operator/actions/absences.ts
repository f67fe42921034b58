/** With f = 1, runs take place without one member. */
import { parse } from 'csv-parse/sync'
import fc from 'fast-check'
import { finish, getUnderWay, planMoreRounds, runToEnd } from '../drive.ts'
import { manners } from '../up-words.ts'
import { action, anyMember } from './action.ts'

const stepsOf = (csv: string) =>
  new Set(parse<{ step: string }>(csv, { columns: true }).map(({ step }) => step))

/** A member is away for one or two whole `--rounds`, and joins the next one from its directory. */
export const missRuns = action({
  weight: 12,
  choices: fc.record({ manner: manners, who: anyMember, runs: fc.constantFrom(1, 1, 1, 2) }),
  async run(life, { manner, who, runs }) {
    await finish(life, manner)
    const { members } = life
    // No run starts without its founder.
    const absent = life.member(1 + who)
    life.transcript.push(`# ${absent.name} is away`)
    const curves = () => life.must(absent, ['curves', '--data', absent.folder])
    const before = stepsOf(await curves())
    life.members = members.filter((site) => site !== absent)
    for (let run = 0; run < runs; run++) {
      planMoreRounds(life, 4)
      life.run.absent = absent
      await runToEnd(life, manner)
    }
    life.members = members
    await getUnderWay(life, manner)
    // It may spend a round on getting the model.
    life.run.isDisturbed = true
    const after = stepsOf(await curves())
    const lost = [...before].filter((step) => !after.has(step))
    life.expect(lost.length === 0, 'more rounds keep the curves', `${absent.name} lacks the rounds ${lost}`)
  },
})
