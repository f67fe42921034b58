/**
 * Trimmed midpoint: in each coordinate, drop the f smallest and the f largest values, and take the middle between the
 * smallest and the largest of the rest (Dolev, Lynch, Pinter, Stark, Weihl, "Reaching approximate agreement in the
 * presence of faults", JACM 1986).
 *
 * Each exchange halves the range of the honest values, whatever n is (src/agreement/PROOFS.md 11). On gradients, the rule is
 * noisier than trimmed mean, because it averages only two values.
 */
import { atLeast } from '../gar/bound.ts'
import { joinStages, type Pipeline, type ReadyRule } from '../gar/pipeline.ts'
import { rule } from '../gar/rule-row.ts'
import { coordinateWise } from '../gar/rules/coordinate-wise.ts'

const name = 'midpoint'

const row = rule({}, () => ({
  bound: atLeast(2, 1),
  sameForAll: 'always',
  proofs: { contraction: 'trimmed-midpoint' },
  isInHonestRange: true,
  run: coordinateWise(({ n, f }) => ({ kind: 'rank-midpoint', from: f, to: n - f })),
}))

const pipeline = joinStages([{ name, text: name, row, values: {} }], false)

/** Runs on threads and on files like the rules of the table, and throws the same errors. */
export const trimmedMidpoint: ReadyRule & Pick<Pipeline, 'prepare' | 'prepareStored'> = {
  text: pipeline.text,
  bound: pipeline.bound,
  sameForAll: pipeline.sameForAll,
  proofs: pipeline.proofs,
  isCoordinateWise: true,
  isInHonestRange: true,
  minimum: pipeline.minimum,
  aggregate: pipeline.aggregate,
  prepare: pipeline.prepare,
  prepareStored: pipeline.prepareStored,
}
