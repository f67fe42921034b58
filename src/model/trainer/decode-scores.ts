/** Turns a script's scores into predictions and log-odds. */
import type { ScoredCases } from '../../data/cases.ts'
import { highestOf, logOddsOfProbabilities, writeLogOdds } from '../../data/log-odds.ts'
import {
  type GuessedScale,
  guessScale,
  probabilityTolerance,
  type ScoreScale,
} from '../../util/score-scale.ts'

type Decoded = Pick<ScoredCases, 'predicted' | 'logOdds' | 'guessedScale'>

/** @param width the number of scores of each case. A single one belongs to the second of two classes */
export function decodeScores(scores: Float64Array, width: number, stated: ScoreScale | undefined): Decoded {
  if (stated !== undefined) return onScale(scores, width, stated)
  const guessedScale = guessScale(scores)
  const isEvident =
    scores.every((score) => score === 0) || (guessedScale === 'probabilities' && addUpToOne(scores, width))
  return { ...onScale(scores, width, guessedScale), ...(!isEvident && { guessedScale }) }
}

/** Keeps one meaning for the scores of one function: once they have been no probabilities, they stay logits. */
export class ScaleMemory {
  #scale: GuessedScale | undefined

  settle(cases: ScoredCases): ScoredCases {
    if (cases.guessedScale === 'logits') this.#scale = 'logits'
    if (cases.guessedScale !== 'probabilities' || this.#scale !== 'logits') return cases

    const { classes, logOdds } = cases
    const isSingle = classes.length === 2 && logOdds.every((value, i) => value === -Number(logOdds[i ^ 1]))
    const given = logOdds
      .filter((_, i) => !isSingle || i % 2 === 1)
      .map((value) => 1 / (1 + Math.exp(-value)))
    return { ...cases, ...onScale(given, isSingle ? 1 : classes.length, 'logits'), guessedScale: 'logits' }
  }
}

function addUpToOne(scores: Float64Array, width: number): boolean {
  for (let start = 0; start < scores.length; start += width) {
    const sum = scores.subarray(start, start + width).reduce((total, score) => total + score, 0)
    if (width === 1 || Math.abs(sum - 1) > probabilityTolerance.above) return false
  }
  return true
}

function onScale(scores: Float64Array, width: number, scale: ScoreScale): Decoded {
  const areProbabilities = scale !== 'logits'
  const toProbability = (score: number) =>
    Math.max(0, Math.min(1, scale === 'log-probabilities' ? Math.exp(score) : score))
  const values = areProbabilities ? scores.map(toProbability) : scores
  return width === 1 ? ofSingleScores(values, areProbabilities) : ofRows(values, width, areProbabilities)
}

function ofSingleScores(scores: Float64Array, areProbabilities: boolean): Decoded {
  const threshold = areProbabilities ? 0.5 : 0
  const ofSecond = areProbabilities ? logOddsOfProbabilities(scores) : scores
  const logOdds = new Float64Array(2 * scores.length)
  for (const [i, value] of ofSecond.entries()) {
    logOdds[2 * i] = -value
    logOdds[2 * i + 1] = value
  }
  return { predicted: Int32Array.from(scores, (score) => Number(score > threshold)), logOdds }
}

function ofRows(scores: Float64Array, width: number, areProbabilities: boolean): Decoded {
  const count = scores.length / width
  const rowOf = (values: Float64Array, i: number) => values.subarray(i * width, (i + 1) * width)
  const predicted = Int32Array.from({ length: count }, (_, i) => highestOf(rowOf(scores, i)))
  const logOdds = new Float64Array(scores.length)
  if (!areProbabilities) {
    for (let i = 0; i < count; i++) writeLogOdds(rowOf(scores, i), rowOf(logOdds, i))
    return { predicted, logOdds }
  }

  // Normalising a row would change the order within a column, and so the AUC that the script itself would compute.
  for (let label = 0; label < width; label++) {
    const column = Float64Array.from({ length: count }, (_, i) => Number(scores[i * width + label]))
    for (const [i, value] of logOddsOfProbabilities(column).entries()) logOdds[i * width + label] = value
  }
  return { predicted, logOdds }
}
