/** `medoid-scores.json`: the grouped scores that the members of a run have published. `medoid status` pools them anew. */
import * as z from 'zod'
import type { Comparisons, PooledStatus } from '../../results/scores/comparisons.ts'
import { bySiteName, poolScores, type ScoredSite } from '../../results/scores/pool-scores.ts'
import type { PooledScores } from '../../results/scores/pooled-scores.ts'
import { scoreReportSchema } from '../../results/scores/score-report.ts'
import { siteGainSchema } from '../../results/scores/site-gain.ts'
import { areCases, type SiteScores } from '../../results/scores/site-scores.ts'
import { guessedScales } from '../../util/score-scale.ts'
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

/** A site's second report: the scores of its personalised model, and its gain over training alone. */
export const ownPublicationSchema = publicationSchema.partial({ report: true }).extend({
  gain: siteGainSchema.optional(),
})
export type OwnPublication = z.infer<typeof ownPublicationSchema>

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
      ownPublication: z.union([ownPublicationSchema, z.literal('invalid')]).optional(),
      /** Only in a rehearsal's file: what it has measured after the swarm's run. */
      rehearsed: z
        .object({ gain: siteGainSchema, personalised: allScoresSchema, reference: allScoresSchema })
        .partial()
        .optional(),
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

type StoredSite = StoredScores['sites'][number]

function reportIn(publication: StoredSite['ownPublication'], step: number): ScoredSite['report'] {
  if (publication === 'invalid') return publication
  if (publication?.report === undefined) return 'no-report'
  return publication.step === step ? publication.report : 'other-round'
}

function poolBy(
  { sites, self, f }: StoredScores,
  reportOf: (site: StoredSite) => ScoredSite['report'],
  threshold: number | undefined,
): PooledScores[] {
  const scored = sites.map((site) => {
    const { peer, name, evaluatesOnly } = site
    return { name, evaluatesOnly, isSelf: peer === self, report: reportOf(site) }
  })
  return poolScores(scored, f, threshold)
}

export function poolStoredScores(stored: StoredScores, threshold?: number): PooledScores[] {
  const hasAllScores = stored.sites.every(({ publication, allScores }) => !publication || allScores)
  const reportOf = ({ publication, allScores }: StoredSite) =>
    hasAllScores && allScores ? fromStored(allScores) : reportIn(publication, stored.step)
  return poolBy(stored, reportOf, threshold)
}

/** Returns undefined if no site has a second report. */
function compareStoredScores(stored: StoredScores, threshold?: number): Comparisons | undefined {
  const { step } = stored
  const sites = stored.sites.filter(({ evaluatesOnly }) => !evaluatesOnly)
  const pool = (reportOf: (site: StoredSite) => ScoredSite['report']) =>
    poolBy({ ...stored, sites }, reportOf, threshold)[0]
  const personalised = pool(({ ownPublication, rehearsed }) =>
    rehearsed?.personalised ? fromStored(rehearsed.personalised) : reportIn(ownPublication, step),
  )
  const reference = pool(({ rehearsed }) =>
    rehearsed?.reference ? fromStored(rehearsed.reference) : 'no-report',
  )
  const gains = sites.toSorted(bySiteName).flatMap(({ name, ownPublication: own, rehearsed }) => {
    const gain = rehearsed?.gain ?? (own !== 'invalid' && own?.step === step ? own.gain : undefined)
    return gain ? { name, ...gain } : []
  })
  if (gains.length === 0 && !personalised && !reference) return undefined
  return { gains, ...(personalised && { personalised }), ...(reference && { reference }) }
}

export function pooledStatusOf(stored: StoredScores, threshold?: number): PooledStatus {
  const [pooledScores, comparisons] = [
    poolStoredScores(stored, threshold),
    compareStoredScores(stored, threshold),
  ]
  return { ...(pooledScores.length > 0 && { pooledScores }), ...(comparisons && { comparisons }) }
}

/**
 * Takes each site's entry from its own state directory, which only the user of a rehearsal can do. So none is missing
 * because a member has left early, and each has its single cases. Undefined if no directory has scores.
 */
export async function mergeOwnScores(directories: readonly string[]): Promise<StoredScores | undefined> {
  let merged: StoredScores | undefined
  for (const data of directories) {
    const stored = await scoresFile(data).read()
    const own = stored?.sites.find(({ peer }) => peer === stored.self)
    merged ??= stored
    if (merged !== undefined && own !== undefined)
      merged.sites = merged.sites.map((site) => (site.peer === own.peer ? { ...own, name: site.name } : site))
  }
  return merged
}
