/** `medoid-scores.json`: the grouped scores that the members of a run have published. `medoid status` pools them anew. */
import * as z from 'zod'
import { poolScores, type ScoredSite } from '../scores/pool-scores.ts'
import type { PooledScores } from '../scores/pooled-scores.ts'
import { scoreReportSchema } from '../scores/score-report.ts'
import { areCases, type SiteScores } from '../scores/site-scores.ts'
import { guessedScales } from '../util/score-scale.ts'
import { type JsonFile, jsonFile } from './stored-file.ts'

export const scoresName = 'medoid-scores.json'

/** A report, with the last round of the run as its site knew it. */
export const publicationSchema = z.object({
  step: z.int().min(0),
  report: scoreReportSchema,
  /** The site's signature, in base64. Releases up to 0.13.0 had none, so nobody passes their reports on. */
  signature: z.string().max(128).optional(),
})
export type ScorePublication = z.infer<typeof publicationSchema>

const singleCasesSchema = z
  .object({
    classes: z.array(z.string()),
    labels: z.array(z.int().min(0)),
    logOdds: z.array(z.number()),
    offsets: z.array(z.number()).optional(),
    guessedScale: z.enum(guessedScales).optional(),
  })
  .refine(({ classes, labels, logOdds }) => logOdds.length === labels.length * classes.length)

/** See `allScoresOf`. */
const allScoresSchema = z.union([singleCasesSchema, scoreReportSchema])
export type StoredSiteScores = z.infer<typeof allScoresSchema>

const storedScoresSchema = z.object({
  /** The digest of the first roster, which names the run. */
  roster: z.string(),
  /** The last round of the run. */
  step: z.int(),
  f: z.int(),
  self: z.string(),
  sites: z.array(
    z.object({
      peer: z.string(),
      name: z.string(),
      evaluatesOnly: z.boolean(),
      publication: z.union([publicationSchema, z.literal('invalid')]).optional(),
      /** Only in a rehearsal, and never sent. A member's file has its own, and the rehearsal's file those of all. */
      allScores: allScoresSchema.optional(),
    }),
  ),
  /** For each of this member's reports in the runs that this one continues, the number of cases of each class. */
  earlierSizes: z.array(z.array(z.int())),
})
export type StoredScores = z.infer<typeof storedScoresSchema>

export const scoresFile = (data: string): JsonFile<StoredScores> =>
  jsonFile(data, scoresName, storedScoresSchema)

export function toStored(scores: SiteScores): StoredSiteScores {
  if (!areCases(scores)) return scores
  const { classes, labels, logOdds, offsets, guessedScale } = scores
  return {
    classes: [...classes],
    labels: [...labels],
    logOdds: [...logOdds],
    offsets: offsets && [...offsets],
    guessedScale,
  }
}

function fromStored(scores: StoredSiteScores): SiteScores {
  if (!('labels' in scores)) return scores
  return { ...scores, labels: Int32Array.from(scores.labels), logOdds: Float64Array.from(scores.logOdds) }
}

export function poolStoredScores({ sites, self, step, f }: StoredScores, threshold?: number): PooledScores[] {
  const reportOf = (publication: ScorePublication | 'invalid' | undefined): ScoredSite['report'] => {
    if (publication === undefined) return 'no-report'
    if (publication === 'invalid') return publication
    return publication.step === step ? publication.report : 'other-round'
  }
  const hasAllScores = sites.every(({ publication, allScores }) => !publication || allScores)
  const scored = sites.map(({ peer, name, evaluatesOnly, publication, allScores }) => ({
    name,
    evaluatesOnly,
    isSelf: peer === self,
    report: hasAllScores && allScores ? fromStored(allScores) : reportOf(publication),
  }))
  return poolScores(scored, f, threshold)
}
