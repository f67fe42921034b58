/** What a script's scores are. The daemon and the TypeScript client share this, and python/medoid/_score_scale.py repeats it. */

export const scoreScales = ['logits', 'probabilities', 'log-probabilities'] as const
export type ScoreScale = (typeof scoreScales)[number]

/** The scales that medoid takes unstated scores for. */
export const guessedScales = ['logits', 'probabilities'] as const
export type GuessedScale = (typeof guessedScales)[number]

/** Rounding takes a mean of probabilities above 1, by up to 1/128 in bfloat16, and 1 - p slightly below 0. */
export const probabilityTolerance = { below: 1e-6, above: 0.01 } as const

const isProbability = (score: number): boolean =>
  score >= -probabilityTolerance.below && score <= 1 + probabilityTolerance.above

export function fitsScale(scores: ArrayLike<number>, scale: ScoreScale | undefined): boolean {
  if (scale === undefined || scale === 'logits') return true
  return Array.from(scores).every((score) =>
    isProbability(scale === 'probabilities' ? score : Math.exp(score)),
  )
}

/** Scores that are all 0 come from weights that start at 0, and are logits. */
export function guessScale(scores: Float64Array): GuessedScale {
  const finite = scores.filter(Number.isFinite)
  return finite.every(isProbability) && finite.some((score) => score !== 0) ? 'probabilities' : 'logits'
}

/** Above this value, a single score predicts class 1. */
export const neutralScores: Readonly<Record<ScoreScale, number>> = {
  logits: 0,
  probabilities: 0.5,
  'log-probabilities': Math.log(0.5),
}
