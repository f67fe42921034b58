/**
 * What a model has predicted for each test case. These lists describe single records, so they stay in the member's
 * memory: no log, status, file or message to another member may hold them. Only a rehearsal stores their scores.
 */

import type { GuessedScale } from '../util/score-scale.ts'

/** The predictions of a model that gives each case one class. */
export interface ScoredCases {
  readonly classes: readonly string[]
  /** For each case, an index into `classes`. */
  readonly labels: Int32Array
  /** For each case, the index of the class with the highest score. */
  readonly predicted: Int32Array
  /** For each case in turn, the finite log-odds of each class against all others. */
  readonly logOdds: Float64Array
  /** For each class, the site's calibration, if `predict` adds it to the logits and `logOdds` lack it. */
  readonly offsets?: readonly number[] | undefined
  /** With `offsets`: the number of training samples of each class, from which they follow. */
  readonly trainedSizes?: readonly number[] | undefined
  /** What medoid has taken a script's scores for, if neither the script nor the scores make that certain. */
  readonly guessedScale?: GuessedScale | undefined
}

/** The cases are in the order in which they were measured. */
export interface Cases {
  readonly scored?: ScoredCases | undefined
  /** Each case's loss. A script with `scored` need not report these. */
  readonly losses?: Float64Array | undefined
}
