/** Gives attacks the function that honest members apply to their vectors, in daemons and in the simulator. */
import { firstCoordinates } from '../agreement/combine-buffers.ts'
import { ruleOrFallback } from '../agreement/combine-gathered.ts'
import type { AgreementRule } from '../agreement/rule.ts'
import { type AttackedRule, roundingAggregate } from '../gar/attacked-rule.ts'
import { withoutPauses } from '../util/block-pass.ts'
import type { Protocol, ProtocolPlan } from './protocol.ts'
import { combineFor } from './run-options.ts'

/** Returns an attack's `aggregate` for one phase. A rule that remembers rounds knows members by their place in the list. */
export function membersAggregate(protocol: Protocol, plan: ProtocolPlan, phase: string): AttackedRule {
  const { f, buffers = 0 } = plan
  const isTraining = phase === 'gradient'
  const combine = combineFor(plan)
  let remembered = isTraining ? plan.rule : plan.modelRule

  const ruleAfter = (vectors: readonly Float32Array[]): AgreementRule => {
    if (remembered.withRound === undefined) return remembered
    const parameters = vectors.map((vector) => firstCoordinates(vector, vector.length - buffers))
    return withoutPauses(remembered.withRound(new Map(parameters.entries()), f))
  }

  const aggregate = roundingAggregate((vectors, sizes) => {
    const rule = ruleAfter(vectors)
    const applied = (isTraining && protocol.attackedRule?.({ ...plan, rule })) || rule
    const result = combine(ruleOrFallback(applied, vectors.length, f), vectors, f, sizes && { sizes })
    if (result instanceof Promise) throw new TypeError('a rule on the calling thread must not be async')
    return result
  })

  const remember = (vectors: readonly Float32Array[]) => {
    remembered = ruleAfter(vectors)
  }
  return remembered.withRound ? Object.assign(aggregate, { remember }) : aggregate
}
