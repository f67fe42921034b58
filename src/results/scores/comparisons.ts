/** What the global model's pooled results are compared with. */
import * as z from 'zod'
import { type PooledScores, pooledScoresSchema } from './pooled-scores.ts'
import { siteGainSchema } from './site-gain.ts'

export const comparisonsSchema = z.object({
  /** Each site's gain over training alone. */
  gains: z.array(siteGainSchema.extend({ name: z.string() })),
  /** The results of all sites' cases, if each site uses its personalised model. */
  personalised: pooledScoresSchema.optional(),
  /** The results of one model that was trained on all sites' data together. Only a rehearsal has them. */
  reference: pooledScoresSchema.optional(),
})
export type Comparisons = z.infer<typeof comparisonsSchema>

/** The fields of a status or a report that follow from the sites' reports. */
export interface PooledStatus {
  readonly pooledScores?: PooledScores[] | undefined
  readonly comparisons?: Comparisons | undefined
}

export const comparedModels = ['personalised', 'reference'] as const
export type ScoredModel = 'global' | (typeof comparedModels)[number]
