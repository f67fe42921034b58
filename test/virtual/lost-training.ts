/**
 * The invariant of recovery: no honest member trains from a model older than the newest one that f + 1 reachable honest
 * members hold.
 */
import { maxExactParameters } from '../../src/gar/kernels/quantisation.ts'
import { plainRounds } from '../scenarios/lost-training/round-length.ts'
import { countersOf, speeds } from './counting-learner.ts'
import type { Life, Machine } from './machine.ts'
import type { VirtualSwarm } from './swarm.ts'

/** A model that a process has had, from the time before `round`. */
interface Held {
  readonly round: number
  readonly counters: readonly number[]
  readonly isTrained: boolean
}

/** Members' models may differ by one round, because a member that catches up publishes a model without training it. */
const toleratedRounds = 1.25

/** The quantisation error of the fastest weights in a few rounds, which the slow ones share. */
const toleratedError = 0.3

/** Returns the callbacks by which machines report their models. A violation goes to `swarm.violations`. */
export function watchForLostTraining(
  swarm: VirtualSwarm,
  f: number,
  count: (kind: string) => void,
  roundLength = plainRounds,
) {
  const histories = new WeakMap<Life, Held[]>()
  const note = ({ life }: Machine, held: Held) => histories.set(life, [...(histories.get(life) ?? []), held])

  /**
   * A member holds the model from which it last trained, and those that it has loaded since. Models of `round` or later
   * do not count: a slow member may train a round that the others have finished.
   */
  const heldBy = ({ life }: Machine, round: number): Held[] => {
    const earlier = (histories.get(life) ?? []).filter((held) => held.round <= round)
    const lastTrained = earlier.findLastIndex(({ isTrained }) => isTrained)
    return earlier.slice(Math.max(0, lastTrained))
  }

  const reachableFrom = (trainer: Machine): Machine[] => {
    const connected = trainer.status?.members.flatMap(({ peer, connected }) => (connected ? peer : [])) ?? []
    const isReachable = (other: Machine) =>
      connected.includes(other.id) && other.life.isActive && swarm.network.reaches(trainer, other)
    return swarm.honest.filter((other) => other === trainer || isReachable(other))
  }

  const check = (trainer: Machine, round: number, model: Float32Array): void => {
    const holdings = reachableFrom(trainer).map((holder) => heldBy(holder, round))
    const error = model.length > maxExactParameters ? toleratedError : 0
    for (const [kind, own] of countersOf(model).entries()) {
      const speed = Number(speeds[kind])
      const values = holdings.map((held) =>
        Math.max(0, ...held.map(({ counters }) => Number(counters[kind]))),
      )
      const newest = values.sort((a, b) => b - a)[f] ?? 0
      if (own >= newest - roundLength(round) * (toleratedRounds * speed + error)) continue
      const [has, hold] = [own, newest].map((value) => (value / speed).toFixed(1))
      swarm.violations.push(
        `lost training: ${trainer.name} begins round ${round} with ${has} rounds in its weights of speed ${speed}, but f + 1 members hold ${hold}`,
      )
      return
    }
  }

  return {
    onLoad(machine: Machine, model: Float32Array): void {
      const round = (machine.life.gradients.at(-1)?.step ?? 0) + 1
      note(machine, { round: Math.max(round, machine.step), counters: countersOf(model), isTrained: false })
    },
    onTraining(machine: Machine, round: number, model: Float32Array): void {
      if (machine.attack !== undefined) return
      if (machine.lives.length > 1 && machine.life.gradients.length === 0) count('checkedReturns')
      check(machine, round, model)
      note(machine, { round, counters: countersOf(model), isTrained: true })
    },
  }
}
