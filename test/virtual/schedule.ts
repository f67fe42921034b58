/** A random schedule of failures for whole daemons. Afterwards all honest members must train together. */
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { blockSteps } from '../../src/daemon/recovery/recovery-rules.ts'
import { delayBudgetMs } from '../../src/messaging/deadlines/adaptive-deadline.ts'
import { maxStretch } from '../../src/messaging/deadlines/patience.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { roundLengthIn } from '../scenarios/lost-training/round-length.ts'
import { countingLearner, type Encoding, encodings } from './counting-learner.ts'
import { playEnding } from './ending.ts'
import { watchForLostMomentum } from './lost-momentum.ts'
import { watchForLostTraining } from './lost-training.ts'
import type { Machine } from './machine.ts'
import {
  deadlineMs,
  dimension,
  fixedDeadline,
  founding,
  patienceMs,
  simulateDaemons,
  type VirtualSwarm,
} from './swarm.ts'
import type { SystemOptions } from './system.ts'

const swarmOf = (protocol: string, n: number, f: number): SwarmInput => ({
  ...{ n, f, agreement: { protocol, rule: 'trmean' } },
  ...fixedDeadline,
})

/** A small swarm of each protocol under which members can return. `default` is that of `medoid init`. */
export const returningSwarms = {
  default: {},
  learn: swarmOf('learn', 4, 1),
  'learn-reliable': { ...swarmOf('learn', 4, 1), synchrony: { policy: 'reliable', deadlineMs } },
  'local-steps': { ...swarmOf('local-steps:local=1', 4, 1), synchrony: { deadlineMs: 'auto' } },
  'local-steps-every': swarmOf('local-steps:local=1,every=2', 4, 1),
  monna: swarmOf('monna', 5, 1),
  'local-sgd': swarmOf('local-sgd:local=5', 3, 0),
  rpel: swarmOf('rpel', 4, 1),
  'gossip-average': swarmOf('gossip-average:graph=ring', 4, 0),
  'clipped-gossip': swarmOf('clipped-gossip:graph=complete', 4, 1),
  'cs-plus': swarmOf('cs-plus', 6, 1),
  gts: swarmOf('gts:graph=complete', 4, 1),
  'ps-average': swarmOf('ps-average', 2, 0),
  aggregathor: swarmOf('aggregathor', 4, 1),
  kardam: swarmOf('kardam', 4, 1),
  draco: swarmOf('draco', 3, 1),
  byzsgd: swarmOf('byzsgd', 2, 0),
  guanyu: swarmOf('guanyu:servers=2', 4, 1),
} satisfies Record<string, SwarmInput>
export type SwarmName = keyof typeof returningSwarms
export const swarmNames = Object.keys(returningSwarms) as SwarmName[]

/** The default has about a third of the turns. Their number is odd, so that each swarm gets odd and even seeds. */
export const swarmTurns = swarmNames.flatMap((name, i): SwarmName[] =>
  i % 2 === 0 && i > 2 ? [name, 'default'] : [name],
)
if (swarmTurns.length % 2 === 0) swarmTurns.push('default')

/** Two of four seeds play a consortium (test/scenarios/consortium), and the others each swarm in turn. */
export function swarmOfSeed(seed: number): SwarmName | 'consortium' {
  const turn = 2 * Math.floor(seed / 4) + (seed % 2)
  return seed % 4 < 2 ? 'consortium' : (swarmTurns[turn % swarmTurns.length] as SwarmName)
}

/** Causes a failure, and resolves when it is over. `pause` lasts for up to a minute. */
type Failure = (swarm: VirtualSwarm, machine: Machine, pause: () => Promise<void>) => Promise<void>

/** Waits for one of the next 12 operations on the disk of `machine`, or for a rename that is not synced yet. Then calls `crash`. */
export async function crashInWrite(swarm: VirtualSwarm, machine: Machine, crash: () => void): Promise<void> {
  const isAfterRename = swarm.random.below(2) === 0
  let operations = isAfterRename ? 0 : swarm.random.below(12)
  machine.disk.beforeOperation = (_, name) =>
    (name === '.' || !isAfterRename) && operations-- === 0 && crash()
  // A member that waits for others writes nothing.
  const latest = swarm.clock.now() + 5_000
  await swarm.until(() => operations < 0 || swarm.clock.now() > latest)
  machine.disk.beforeOperation = () => {}
  if (operations >= 0) crash()
}

const failures = {
  async kills(swarm, machine, pause) {
    await crashInWrite(swarm, machine, () => machine.kill())
    await pause()
    machine.start()
  },
  async powerCuts(swarm, machine, pause) {
    await crashInWrite(swarm, machine, () => machine.cutPower())
    await pause()
    machine.start()
  },
  async sleeps(_, { life }, pause) {
    life.process.sleep()
    await pause()
    life.process.wake()
  },
  async partitions(swarm, machine, pause) {
    const heal = swarm.partition(
      swarm.machines.filter((one) => one === machine || swarm.random.below(4) === 0),
    )
    await pause()
    heal()
  },
  async clockJumps({ random }, machine) {
    machine.clockOffsetMs += 7_200_000 * (random.uniform() - 0.5)
  },
} satisfies Record<string, Failure>

/** The ways in which a member's files can be out of date. `backup` has the files of an earlier time. */
const losses = {
  lostDirectories: (backup: Files) => [...backup].filter(([name]) => name === 'identity.key'),
  oldBackups: (backup: Files) => backup,
}
type Files = ReturnType<Machine['disk']['backUp']>

/** The swarms in which all members have nearly the same model in every round, so that its age can be compared. */
const countingSwarms: readonly SwarmName[] = ['default', 'local-steps', 'local-steps-every', 'learn', 'monna']

/** Large models are slow to play, so they are rare. */
const encodingDraws: readonly Encoding[] = [
  ...(['exact', 'exact', 'exact'] as const),
  ...(['quantised', 'quantised', 'quantised', 'quantised', 'compressed'] as const),
]

/**
 * No failure begins or lasts beyond `lastStormyStep`, because nobody can return to a run that has ended. The default
 * has short blocks, so its failures use up fewer steps.
 */
const lengthOf = (name: SwarmName) =>
  name === 'default' ? { steps: 64, lastStormyStep: 28 } : { steps: 120, lastStormyStep: 56 }

const slowestMs = 1_000
const hugeSize = 3_000

/**
 * The most that a silent attacker's claimed size may add to `exchanges` exchanges (src/agreement/PROOFS.md 6). It is waited for
 * twice, and then in one exchange of nine.
 */
function provenDelayMs({ machines }: VirtualSwarm, exchanges: number): number {
  const isClaimed = machines.some(({ attack, size }) => attack === 'silent' && size === hugeSize)
  // An honest member that the attacker has held up begins late, by its grace period and its overtime.
  const othersMs = 2 * slowestMs + delayBudgetMs / 2
  return isClaimed ? (2 + Math.ceil(exchanges / 9)) * maxStretch * othersMs : 0
}

/**
 * Plays one schedule; every third seed plays `ending.ts`. Returns how often each failure happened, and rejects if an
 * invariant is violated.
 */
export async function playSchedule(seed: number, name: SwarmName, options?: SystemOptions) {
  const counts: Record<string, number> = {}
  let fingerprint = 0
  const scenario = async (swarm: VirtualSwarm) => {
    const count = (kind: string, machine?: Machine) => {
      swarm.note(machine ? `${kind}: ${machine.name}` : kind)
      counts[kind] = (counts[kind] ?? 0) + 1
    }
    // An agreement on models can give a member the others' model without their state.
    const endWatch = name === 'local-steps-every' ? () => {} : watchForLostMomentum(swarm, count)
    await play(swarm, name, seed, count).finally(endWatch)
    counts.lostRenames = swarm.disks.reduce((sum, { lostRenames }) => sum + lostRenames, 0)
    fingerprint = swarm.network.fingerprint
  }
  await simulateDaemons(seed, scenario, options)
  return { counts, fingerprint }
}

async function play(
  swarm: VirtualSwarm,
  name: SwarmName,
  seed: number,
  count: (kind: string, machine?: Machine) => void,
) {
  const { random, clock } = swarm
  const pick = <T>(list: readonly T[]) => list[random.below(list.length)] as T
  const isUnguarded = name === 'default' && random.below(4) === 0
  if (isUnguarded) count('withoutTolerance')
  const base: SwarmInput = isUnguarded ? { n: 3, f: 0 } : returningSwarms[name]
  const encoding = name.startsWith('local-steps') || name === 'default' ? pick(encodingDraws) : 'exact'
  const { steps, lastStormyStep } = lengthOf(name)
  const settings: SwarmInput = {
    ...base,
    ...(countingSwarms.includes(name) &&
      countRounds(swarm, { ...base, training: { steps } }, encoding, count)),
    synchrony: { ...base.synchrony, deadlineMs: seed % 2 === 0 ? deadlineMs : 'auto' },
  }
  // Workers of DRACO must compute identical gradients.
  if (name === 'draco') swarm.noise = 0
  const attack = settings.f === 0 ? undefined : pick([undefined, 'silent', 'sign-flip', 'garbage'])
  if (seed % 3 === 0) {
    await playEnding(swarm, settings, attack)
    return count('endings', swarm.at(0))
  }
  const saveEverySteps = pick([1, 2, 2, 5, 10, 100])
  let members = await swarm.gather({ ...settings, training: { steps }, saveEverySteps }, attack)
  if (attack !== undefined) count('attackers', swarm.at(-1))
  const honest = () => members.filter((machine) => machine.attack === undefined)
  await swarm.learnTogether(honest())
  for (const machine of members) {
    machine.gradientMs = slowestMs - 300 + random.below(300)
    machine.size = pick([100, 100, 300, hugeSize])
  }

  const isStormy = () => members.every(({ step }) => step < lastStormyStep)
  const pause = async () => {
    const end = clock.now() + pick([100, 3_000, 10_000, 60_000]) * random.uniform()
    await swarm.until(() => clock.now() > end || !isStormy())
  }
  const backups = new Map(members.map((machine) => [machine, machine.disk.backUp()]))
  for (let round = 0; round < 6 && isStormy(); round++) {
    const [kind, victim] = [random.below(8), pick(honest())]
    const backup = backups.get(victim)
    backups.set(victim, random.below(2) === 0 && backup ? backup : victim.disk.backUp())
    if (kind === 0) {
      count('powerCutsOfAll', victim)
      await crashInWrite(swarm, victim, () => members.map((machine) => machine.cutPower()))
      await Promise.all(members.map((machine) => pause().then(() => machine.start())))
    } else if (kind === 1 && victim.status?.roster?.shares[victim.id] !== undefined) {
      count('replacements', victim)
      members = await replace(swarm, victim, members)
      // A backup must know one of today's honest members (src/daemon/recovery/README.md).
      if (swarm.machines.length > members.length + 1) backups.clear()
    } else if (kind < 4 && backup && countingSwarms.includes(name)) {
      const [loss, filesLeft] = pick(Object.entries(losses))
      count(loss, victim)
      // Only the others know what the victim has signed, so they must have come back from earlier failures.
      await swarm.learnTogether(honest(), patienceMs + provenDelayMs(swarm, blockSteps))
      victim.kill()
      victim.disk.restore(filesLeft(backup))
      await pause()
      victim.start(
        loss === 'lostDirectories' ? pick(honest().filter((one) => one !== victim)).invitation : undefined,
      )
      await swarm.until(() => victim.status?.roster)
    } else
      await Promise.all(
        [...new Set([victim, pick(honest())])].map((machine) => {
          const [kind, cause] = pick<[string, Failure]>(Object.entries(failures))
          count(kind, machine)
          return cause(swarm, machine, pause)
        }),
      )
    await setTimeout(4_000 * random.uniform())
  }

  // The calm rest of a run costs more than all its failures.
  if (random.below(8) > 0) return assertRecovers(swarm, honest(), steps)
  count('finishedRuns', swarm.at(0))
  await assertFinishes(swarm, honest(), steps)
}

/** Gives all members a learner that counts rounds, and checks each model from which they train. Returns its settings. */
function countRounds(
  swarm: VirtualSwarm,
  settings: SwarmInput,
  encoding: Encoding,
  count: (kind: string) => void,
): SwarmInput {
  const model = encodings[encoding]
  const { createLearner, random } = swarm
  swarm.createLearner = () => countingLearner(createLearner(), model, () => random.uniform())
  swarm.observer = watchForLostTraining(
    swarm,
    settings.f ?? 1,
    count,
    roundLengthIn(founding(settings).swarm),
  )
  count(`${encoding}Models`)
  return { model }
}

/** The first model is 1 away from the optimum. */
const maxDistance = 0.1

async function distanceOf({ life }: Machine): Promise<number> {
  const converging = (await life.learner.parameters()).subarray(0, dimension)
  return Math.max(...converging.map((x) => Math.abs(x - 1)))
}

/** All must take new steps together, and be near the optimum after three in a row. */
async function assertRecovers(
  swarm: VirtualSwarm,
  machines: readonly Machine[],
  steps: number,
): Promise<void> {
  for (let inRow = 0; inRow < 3; ) {
    await swarm.learnTogether(machines, patienceMs + provenDelayMs(swarm, blockSteps))
    const distance = Math.max(...(await Promise.all(machines.map(distanceOf))))
    assert.ok(
      machines.every(({ step }) => step < steps),
      `no recovery before the last step; a model is ${distance} from the optimum`,
    )
    inRow = distance < maxDistance ? inRow + 1 : 0
  }
}

async function assertFinishes(
  swarm: VirtualSwarm,
  machines: readonly Machine[],
  steps: number,
): Promise<void> {
  await swarm.finish(machines, 900_000 + provenDelayMs(swarm, steps))
  for (const machine of machines) {
    const { name, life, step } = machine
    const distance = await distanceOf(machine)
    assert.ok(distance < maxDistance, `the model of ${name} is ${distance} from the optimum`)
    assert.ok(
      life.signed.some((one) => one.phase !== 'done' && one.step > step - 8),
      `${name} never returned`,
    )
  }
}

/** Kills `lost` for good, and lets the operators of all other members vote for a successor. Returns the new members. */
export async function replace(
  swarm: VirtualSwarm,
  lost: Machine,
  members: readonly Machine[],
): Promise<Machine[]> {
  const others = members.filter((machine) => machine !== lost)
  const successor = await swarm.add()
  successor.gradientMs = lost.gradientMs
  lost.kill()
  successor.start(others[0]?.invitation)
  await swarm.until(() => others.every(({ status }) => status?.roster))
  for (const machine of others)
    assert.doesNotMatch(await machine.members('replace', lost.id, successor.id), /^exit/)
  await swarm.until(() => successor.status?.roster)
  return [...others, successor]
}
