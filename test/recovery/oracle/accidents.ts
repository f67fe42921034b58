/** The accidents that the oracle enumerates. Each adds what it has done to `happened`, which stays empty after the last point. */
import { setTimeout } from 'node:timers/promises'
import { RoundStop } from '../../../src/daemon/recovery/round-stop.ts'
import { advanceWarning } from '../../../src/util/signal.ts'
import { systemError } from '../../virtual/process.ts'
import type { Stage } from './oracle.ts'
import { watchCalls, watchMessages, watchReads, watchWrites } from './points.ts'
import { lastRoundOf, type Setup } from './sites.ts'

export type Accident = (stage: Stage, setup: Setup, point: number, happened: string[]) => void

/** Crashes the victims once in every round. The points end when a member says that it is done, and is no longer awaited. */
export const crashInEachRound: Accident = (...call) => crashAtPoint(() => 'anew', ...call)

/** Crashes the victims once. The points run through all rounds. */
export const crashOnce: Accident = (...call) =>
  crashAtPoint((round) => (round === 1 ? 'anew' : 'on'), ...call)

/** Crashes the victims once, after an undisturbed round. */
export const crashInRoundTwo: Accident = (...call) =>
  crashAtPoint((round) => (round === 2 ? 'anew' : 'none'), ...call)

/** Crashes the victims once. The points run through the last two rounds, until they are done. */
export const crashInLastRounds: Accident = (stage, setup, ...rest) =>
  crashAtPoint((round) => (round < lastRoundOf(setup) - 1 ? 'none' : 'on'), stage, setup, ...rest)

/** Crashes the victims once. The points run from the round in which the scripts ask for the end, until they are done. */
export const crashDuringEnd: Accident = (stage, setup, ...rest) =>
  crashAtPoint((round) => (round < (setup.endsIn ?? 0) ? 'none' : 'on'), stage, setup, ...rest)

/** @param pointsOf whether the points of a round count from 0 again, or on, or not at all */
function crashAtPoint(
  pointsOf: (round: number) => 'anew' | 'on' | 'none',
  ...[stage, { victims, crash = 'kill' }, point, happened]: Parameters<Accident>
): void {
  const { swarm, patches } = stage
  const [first = 0] = victims
  const isDone = (site: number) => swarm.at(site).life.signed.some(({ phase }) => phase === 'done')
  let round = 0
  let passed = 0
  const onPoint = (description: string) => {
    if (round === 0 || pointsOf(round) === 'none' || victims.some(isDone) || passed++ !== point) return
    happened.push(`round ${round} ${description}`)
    for (const site of victims) swarm.at(site)[crash]()
  }
  stage.onTraining = (site, begun) => {
    if (site !== first || begun === round) return
    round = begun
    if (pointsOf(round) === 'anew') passed = 0
    void setTimeout(100).then(() => onPoint('in the training'))
  }
  watchWrites(swarm.at(first), onPoint)
  patches.use(watchMessages(swarm.at(first), onPoint))
}

/** A scheduler warns the first victim in round 2, and runs it again only when the others have begun round 3. */
export const warnInRoundTwo: Accident = (stage, { victims: [victim = 0] }, point, happened) => {
  const machine = stage.swarm.at(victim)
  const { optionsFor } = machine
  const request = new AbortController()
  const roundStop = new RoundStop(request.signal, () => {})
  machine.optionsFor = (learner) => ({
    ...optionsFor(learner),
    ...(machine.lives.length === 1 && { roundStop, signal: roundStop.signal }),
  })
  const rounds = stage.swarm.machines.map(() => 0)
  let passed = 0
  const onPoint = (description: string) => {
    if (rounds[victim] !== 2 || passed++ !== point) return
    happened.push(description)
    request.abort(advanceWarning)
  }
  stage.onTraining = (site, round) => {
    rounds[site] = round
    if (site === victim) void setTimeout(100).then(() => onPoint('in the training'))
  }
  stage.patches.use(watchMessages(machine, onPoint))
  stage.mayEndWith = (outcome) => outcome.includes('AbortError')
  stage.isHeld = () => Math.max(...rounds) < 3
}

export const failCall: Accident = (stage, setup, point, happened) => {
  const { machine, isDue } = restartAfterCommitment(stage, setup, point)
  const onCall = (protocol: string) => {
    if (!isDue()) return
    happened.push(protocol)
    throw new Error('the stream was reset')
  }
  stage.patches.use(watchCalls(machine, onCall))
}

/** The daemon may end with an error that names the file. It is then started again. */
export const failRead: Accident = (stage, setup, point, happened) => {
  const { machine, isDue } = restartAfterCommitment(stage, setup, point)
  watchReads(machine, (name) => {
    if (!isDue()) return
    happened.push(name)
    stage.mayEndWith = (_, log) => machine.lives.length === 2 && log.includes(name)
    throw systemError('EIO', `${machine.disk.directory}/${name}`)
  })
}

/** Kills the first victim once it has sent in round 2. `isDue` counts the points from then until it trains again. */
function restartAfterCommitment(stage: Stage, { victims: [victim = 0] }: Setup, point: number) {
  const machine = stage.swarm.at(victim)
  let passed = 0
  let isBack = false
  stage.onTraining = (site, round) => {
    if (site !== victim) return
    if (round === 2 && machine.lives.length === 1) void setTimeout(900).then(() => machine.kill())
    isBack = round > 2
  }
  return { machine, isDue: () => machine.lives.length === 2 && !isBack && passed++ === point }
}
