/**
 * The attack `switch-off`, which plans over the whole run:
 *
 * 1. It inflates one unit of the last hidden layer. The honest vectors grow with that unit, and so does the norm that
 *    a rule grants the attacker.
 * 2. It spends these large steps on switching the other units off, and at last the inflated one. A ReLU unit that is off
 *    for all samples has no gradient, so honest members cannot revive it.
 *
 * On a model without such units, it aims like `margin`.
 */
import { between } from '../../util/parameter.ts'
import type { AttackRow } from '../attack-row.ts'
import { adaptiveAttackRow } from './adaptive.ts'
import type { Aim } from './gradient-attack.ts'
import { findHead, type HiddenUnit, HiddenUnits } from './hidden-units.ts'

/** While the other units go down by a total of 1, the inflated one goes up by this much, against the honest members. */
const upkeep = 0.3

function amountsFor(giant: HiddenUnit, others: readonly HiddenUnit[], isInflating: boolean) {
  if (isInflating) return new Map([[giant, 1]])
  if (others.length === 0) return new Map([[giant, -1]])
  return new Map([[giant, upkeep], ...others.map((unit) => [unit, -1 / Math.sqrt(others.length)] as const)])
}

/** @param inflate the share of the run's rounds in which the attack inflates */
export function switchingOff(inflate: number): Aim {
  return async ({ layout = [], round = 1, rounds = 1 }, model, differentiate) => {
    const head = findHead(layout)
    if (head === undefined) return undefined

    const units = new HiddenUnits(head, model, round % head.outputs, differentiate)
    const [giant, ...others] = await units.active()
    return giant && units.raising(amountsFor(giant, others, round <= inflate * rounds))
  }
}

export const switchOffRow: AttackRow = adaptiveAttackRow(
  'searches like `adaptive`, and plans over the whole run: for the share `inflate` of the rounds, it inflates one unit of the last hidden layer, and then it switches all units off. Without a hidden layer before a last dense one, it aims like `margin`',
  { ahead: between(0, 10, 0), steady: between(0, 0.99, 0), inflate: between(0, 1, 0.625) },
  ({ inflate }) => switchingOff(Number(inflate)),
)
