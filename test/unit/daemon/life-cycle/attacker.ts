/** An attacker knows everything, and tells each member something else. */
import type { Machine } from './machine.ts'
import { type Id, signAs, type World } from './world.ts'

const moods = ['silent', 'helpful', 'wild', 'luring'] as const
type Mood = (typeof moods)[number]

/** The peer that attackers try to add to the roster. No honest member votes for it. */
export const accomplice = 'accomplice'
/** A step that attackers claim, and that no honest member reaches. */
export const farStep = 1_000_001

export function attack(world: World, self: Id, machines: readonly Machine[]): void {
  const isStubborn = world.chance() < 0.3
  let mood = world.pick(moods)
  const act = () => {
    world.timers.after(5 + 15 * world.chance(), act)
    if (world.chance() < 0.02 && !isStubborn) mood = world.pick(moods)
    if (mood === 'silent') return
    attackSteps(world, self, machines, mood)
    if (world.chance() < 0.1) attackRoster(world, self, world.pick(machines))
  }
  act()
}

function attackSteps(world: World, self: Id, machines: readonly Machine[], mood: Mood): void {
  const victims = machines.flatMap(({ id, participant: own }) =>
    own === undefined ? [] : [{ id, roster: own.roster, at: own.rules.at, theta: own.model.theta }],
  )
  if (victims.length === 0) return
  const { blockSteps, window } = world
  const blockAfter = (step: number) => Math.ceil(step / blockSteps) * blockSteps + 1
  const latest = Math.max(...victims.map(({ at }) => at))
  const one = world.pick(victims)
  const hello = ({ id, roster }: typeof one, from: number) =>
    world.send(self, id, { is: 'hello', roster, from, shown: 0 })
  if (mood === 'luring') {
    // Only the members that are farthest ahead hear of even later steps.
    for (const victim of victims) if (victim.at === latest) hello(victim, blockAfter(latest))
    return
  }
  if (world.chance() < 0.5)
    hello(one, world.pick([1, one.at, blockAfter(one.at), blockAfter(latest), farStep]))
  const near = Math.max(1, one.at + world.random.below(2 * window) - window)
  const steps =
    mood === 'helpful' ? new Set(victims.map(({ at }) => at)) : [world.chance() < 0.02 ? farStep : near]
  for (const step of steps)
    for (let exchange = 0; exchange < world.exchanges; exchange++)
      for (const { id, roster, theta } of world.chance() < 0.5 ? victims : [one]) {
        const value = world.pick([-1e6, 1e6, theta, theta + 1])
        world.send(self, id, { is: 'vector', roster, origin: self, step, exchange, value })
      }
}

/** Sends one member votes that the others do not get, and a change with a false proof. */
function attackRoster(world: World, self: Id, { id, votes: known }: Machine): void {
  if (known === undefined) return
  const { history, open } = known
  const { latest, members } = history.current
  const after = [...latest]
  const change = { after, in: accomplice }
  const votes = [{ in: accomplice }, ...open.map(({ proposal }) => proposal)].map((proposal) => ({
    proposal,
    signature: signAs(self, history.bytesOf({ ...proposal, after })).toString('base64'),
  }))
  const signature = votes[0]?.signature ?? ''
  const signers = world.pick([[self], members.map(() => self), members.map(({ peer }) => peer)])
  const signatures = signers.map((peer): [Id, string] => [peer, signature])
  world.send(self, id, { is: 'roster', order: 0, changes: [{ change, signatures }], votes })
}
