/**
 * Chooses the exchanges of an agreement on models under robust local steps.
 *
 * The trimmed mean contracts slowly if f is near n / 3: 71 members need 32 exchanges. The trimmed midpoint halves the
 * range whatever n is, but lets attackers pull the result towards one outlying honest model. So the midpoint only
 * follows a first exchange with the trimmed mean. It then stays among the results of that exchange, each of which
 * attackers can force on everybody anyway (src/agreement/PROOFS.md 11).
 */
import { proofsOf } from '../gar/pipeline.ts'
import type { FaultModel } from './contraction.ts'
import { deriveRounds } from './profile.ts'
import type { AgreementRule } from './rule.ts'
import { trimmedMidpoint } from './trimmed-midpoint.ts'

export interface ModelExchanges {
  /** How many times in a row members exchange and aggregate their models to reach one agreement. */
  readonly exchanges: number
  /** The rule of all exchanges but the first, if it differs. */
  readonly laterRule?: AgreementRule | undefined
}

/** With the midpoint, one halving never takes more among 256 members. Up to this number, one rule suffices. */
export const fewExchanges = 6

/** Returns exchanges that begin with `rule`, and halve the distance between honest models `halvings` times. */
export function shortExchanges(halvings: number, rule: AgreementRule, faults: FaultModel): ModelExchanges {
  const exchanges = deriveRounds(halvings, rule, faults)
  const withMidpoint = 1 + deriveRounds(halvings, trimmedMidpoint, faults)
  const isTrimmedMean = proofsOf(rule, faults.f).contraction === 'trimmed-mean'
  return isTrimmedMean && exchanges > Math.max(fewExchanges, withMidpoint)
    ? { exchanges: withMidpoint, laterRule: trimmedMidpoint }
    : { exchanges }
}
