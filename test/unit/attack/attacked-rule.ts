import type { AgreementRule } from '../../../src/agreement/rule.ts'
import type { AttackedRule } from '../../../src/attack/vector-attack.ts'
import { membersAggregate } from '../../../src/protocols/members-aggregate.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'

/** Returns an attack's `aggregate` for a model without buffers and tables. */
export function attackedRule(rule: AgreementRule, f: number): AttackedRule {
  const swarm = {
    n: 4 * f + 1,
    f,
    late: 0,
    policy: 'synchronous',
    profile: 'practical',
    dimension: 1,
  } as const
  return membersAggregate(parseProtocol('learn'), { ...swarm, rule, modelRule: rule }, 'gradient')
}
