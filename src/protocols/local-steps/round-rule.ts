/** Chooses the rule of a training round, and the leeway of its clamp. Both differ during an outage. */
import type { AgreementRule } from '../../agreement/rule.ts'
import { honestMajority } from '../../gar/bound.ts'
import { type Leeway, withLeeway } from '../../gar/leeway.ts'
import { joinStages } from '../../gar/pipeline.ts'
import { rule as ruleRow } from '../../gar/rule-row.ts'
import { clippedMean } from '../../gar/rules/clipped-mean.ts'
import { trainerCount } from '../../messaging/quorums.ts'
import type { ProtocolPlan } from '../protocol.ts'

function outageRule({ weighsSizes = false }: AgreementRule): AgreementRule {
  const row = ruleRow({}, () => ({
    bound: honestMajority,
    sameForAll: 'always',
    weighsSizes,
    run: clippedMean,
  }))
  return joinStages([{ name: 'clipped-mean', text: 'clipped-mean', row, values: {} }], true)
}

/**
 * Whether a round with that many updates counts as an outage. Two conditions must hold:
 * - The missing members use up all faults that the swarm has declared. So attackers cannot weaken the rule by staying
 *   silent, and still attack it.
 * - Fewer updates are left than the 3f+1 of the smallest complete swarm.
 *
 * Why an update is missing must not matter: members see connections and scripts at different moments.
 */
export function isOutage(plan: ProtocolPlan, updates: number): boolean {
  const { f, late, rule } = plan
  return rule.isReplacedInOutage === true && trainerCount(plan) - updates >= f + late && updates <= 3 * f
}

export interface RoundRule {
  readonly rule: AgreementRule
  /** Absent if the clamp is strict. */
  readonly leeway?: Leeway
}

export function roundRule(plan: ProtocolPlan, isInOutage: boolean): RoundRule {
  const { n, rule, dimension, buffers = 0, tables = [] } = plan
  if (isInOutage) return { rule: outageRule(rule), leeway: { n, tables, widened: dimension - buffers } }
  return tables.length > 0 ? { rule, leeway: { n, tables } } : { rule }
}

/** Returns the rule as training rounds apply it, for attackers that try their updates on it. */
export function asInRounds(plan: ProtocolPlan): AgreementRule {
  return {
    ...plan.rule,
    aggregate(vectors, ...others) {
      const { rule, leeway } = roundRule(plan, isOutage(plan, vectors.length))
      return leeway ? withLeeway(rule, leeway)(vectors, ...others) : rule.aggregate(vectors, ...others)
    },
  }
}
