/** Chooses the personalised model among its candidates, on held-out training samples. */

import { metricAmong } from '../../util/metric-names.ts'
import type { BestMetric } from '../state/best-round.ts'
import { buildCandidate, globalCandidate, type Ingredients, listCandidates } from './blends.ts'
import { knownMetrics } from './deciding-metric.ts'
import { verdictError } from './errors.ts'
import type { Candidate } from './personalised-model.ts'
import { type Tested, valuesOf } from './scores.ts'

export interface Entrant {
  readonly candidate: Candidate
  /** Its result on the held-out samples. */
  readonly heldOut: Tested
}

export interface ContestResult extends Entrant {
  /** The metric that has chosen. */
  readonly metric: BestMetric
}

const loss: BestMetric = { name: 'loss', sign: -1 }
const accuracy: BestMetric = { name: 'accuracy', sign: 1 }

/**
 * Returns the metric that chooses among the results. Unless the user has named one, that is the loss: it uses how sure
 * each prediction is, so on few samples it is far less a matter of luck than the accuracy or the AUC.
 */
export function choosingMetric(
  names: readonly string[],
  named: BestMetric | undefined,
): BestMetric | undefined {
  return [metricAmong(names, named), loss, ...knownMetrics(names)].find(
    (metric) => metric && names.includes(metric.name),
  )
}

/**
 * Among n held-out samples, a candidate's loss counts higher by 4 / n of itself, but at most by a fifth. A blend pays
 * the square of its share of that. With a few dozen samples, a fine-tuned model otherwise wins too often by luck.
 */
const [handicapSamples, maxHandicap] = [4, 0.2]

function handicapOf({ candidate: { rounds, share = 1 }, heldOut: { samples } }: Entrant): number {
  if (rounds === 0 || samples === 0) return 0
  return share ** 2 * Math.min(maxHandicap, handicapSamples / samples)
}

/** Returns the entrant's metrics, with the handicap in the loss. */
function scoresOf(entrant: Entrant): Map<string, number> {
  const values = valuesOf(entrant.heldOut)
  const plain = values.get(loss.name)
  // A negative loss, such as a negated reward, has no scale.
  return plain !== undefined && plain > 0 ? values.set(loss.name, plain * (1 + handicapOf(entrant))) : values
}

/**
 * Returns the best entrant. Among equals the lower loss wins, then the higher accuracy, and then the first.
 *
 * @throws COMMAND_NO_OWN_MODEL
 */
export function chooseEntrant(entrants: readonly Entrant[], named: BestMetric | undefined): ContestResult {
  const sound = entrants.filter(({ heldOut }) => !heldOut.hasDiverged)
  const scored = sound.map((entrant) => ({ entrant, scores: scoresOf(entrant) }))
  const names = scored.flatMap(({ scores }) => [...scores.keys()])
  const metric = choosingMetric(names, named)
  if (metric === undefined) throw verdictError({ code: 'COMMAND_NO_OWN_MODEL' })

  type Scored = (typeof scored)[number]
  const leadOf = (a: Scored, b: Scored, { name, sign }: BestMetric) =>
    sign * (Number(a.scores.get(name)) - Number(b.scores.get(name))) || 0
  const best = scored
    .filter(({ scores }) => scores.has(metric.name))
    .reduce((best, next) =>
      (leadOf(next, best, metric) || leadOf(next, best, loss) || leadOf(next, best, accuracy)) > 0
        ? next
        : best,
    )
  return { ...best.entrant, metric }
}

/**
 * Measures every candidate, and returns them after the global model.
 *
 * @param global the global model's result, which was measured before any training could affect it
 */
export async function measureCandidates(
  ingredients: Ingredients,
  global: Tested,
  validate: (model: Float32Array) => Promise<Tested>,
): Promise<Entrant[]> {
  const entrants: Entrant[] = [{ candidate: globalCandidate, heldOut: global }]
  for (const candidate of listCandidates(ingredients)) {
    const { cases, ...heldOut } = await validate(buildCandidate(candidate, ingredients))
    entrants.push({ candidate, heldOut })
  }
  return entrants
}
