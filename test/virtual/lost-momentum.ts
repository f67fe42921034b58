/**
 * The invariant of the server optimiser's state: it stays with its model, through checkpoints, state transfers and changes
 * of the roster. One lost state costs less than a round, so lost-training.ts would not notice it.
 */
import { nesterovPass } from '../../src/protocols/local-steps/optimiser/optimiser-passes.ts'
import { sha256, toHex } from '../../src/util/digest.ts'
import { type BytesOrFile, loadVector, storedVector } from '../../src/util/stored-data.ts'
import { bytesOf } from '../../src/util/typed-array.ts'
import { countersOf } from './counting-learner.ts'
import { Machine } from './machine.ts'
import { currentProcess } from './process.ts'
import type { VirtualSwarm } from './swarm.ts'

/** A median of models may take the state from another member than the weights. A steady lead is 1.5 rounds. */
const toleratedRounds = 0.1

const leadIn = ([state]: readonly BytesOrFile[]) =>
  state ? Number(countersOf(loadVector(storedVector(state)))[0]) : 0

/**
 * Checks each step of Nesterov momentum: if a step has produced its model, it must begin with a state that such a step has
 * produced too. A violation goes to `swarm.violations`. Returns the function that ends the watch.
 */
export function watchForLostMomentum(swarm: VirtualSwarm, count: (kind: string) => void): () => void {
  const leadsByModel = new Map<string, number[]>()
  const leadsOf = (model: Float32Array) => {
    const digest = toHex(sha256(bytesOf(model)))
    return leadsByModel.get(digest) ?? leadsByModel.set(digest, []).get(digest) ?? []
  }
  const stepped = new WeakSet<object>()
  const check = (machine: Machine, expected: readonly number[], lead: number) => {
    if (machine.lives.length > 1 && !stepped.has(machine.life)) count('checkedMomenta')
    if (expected.every((one) => Math.abs(one - lead) > toleratedRounds))
      swarm.violations.push(`lost momentum: ${machine.name} has a lead of ${lead} rounds, not ${expected[0]}`)
  }
  const { run } = nesterovPass
  nesterovPass.run = function* (input) {
    const machine = currentProcess()?.host
    const expected = leadsOf(input.start)
    if (machine instanceof Machine && machine.attack === undefined) {
      if (expected.length > 0) check(machine, expected, leadIn(input.state))
      stepped.add(machine.life)
    }
    const norm = yield* run(input)
    leadsOf(input.into).push(leadIn(input.nextState))
    return norm
  }
  return () => {
    nesterovPass.run = run
  }
}
