/** The results of all sites' cases together, as the status, reports and sweeps hold them. */
import * as z from 'zod'

const interval = z.tuple([z.number(), z.number()])
export type Interval = z.infer<typeof interval>

const estimate = z.object({
  value: z.number(),
  /** The 95 % confidence interval, for independent cases. It includes the error of the grouping. */
  interval,
  /** The values that these very cases may have, given their groups. Both ends are equal if the figure is exact. */
  grouping: interval,
  /** The lowest and the highest value when up to f sites are left out. */
  range: interval,
})
export type Estimate = z.infer<typeof estimate>

/** The mean predicted probability and the observed share of a class, overall and in bins, and the Brier score. */
const calibration = z.object({
  /** The sites that have withheld neither cases nor their calibration. A selection by class would falsify the observed share. */
  sites: z.array(z.string()),
  cases: z.number(),
  predicted: z.number(),
  observed: z.number(),
  brier: z.number(),
  grouping: z.object({ predicted: interval, brier: interval }),
  bins: z.array(z.object({ cases: z.number(), predicted: z.number(), observed: z.number() })),
})
export type PooledCalibration = z.infer<typeof calibration>

/** A figure is null if too few sites or cases remain for it. A positive case belongs to the class. */
const classScores = z.object({
  name: z.string(),
  /** The cases of `sites`. */
  positives: z.number(),
  negatives: z.number(),
  auc: estimate.nullable(),
  /** Its range is that from 0 to 1 if there are too many choices of f sites to try. */
  averagePrecision: estimate.nullable(),
  sensitivity: estimate.nullable(),
  specificity: estimate.nullable(),
  /** From the highest threshold to the lowest. Empty without an AUC. */
  roc: z.array(z.object({ threshold: z.number(), sensitivity: z.number(), specificity: z.number() })),
  /** From the highest threshold to that of the last positive case. Empty without an average precision. */
  precisionRecall: z.array(z.object({ threshold: z.number(), recall: z.number(), precision: z.number() })),
  calibration: calibration.nullable(),
  /** The sites that the figures cover, each with its own. */
  sites: z.array(
    z.object({
      name: z.string(),
      positives: z.number(),
      negatives: z.number(),
      auc: z.number().nullable(),
      averagePrecision: z.number().nullable(),
      sensitivity: z.number().nullable(),
      specificity: z.number().nullable(),
      grouping: z
        .object({ auc: interval, averagePrecision: interval, sensitivity: interval, specificity: interval })
        .partial(),
    }),
  ),
})
export type ClassScores = z.infer<typeof classScores>

export const pooledScoresSchema = z.object({
  /** Whether these are the sites that only evaluate. They are never pooled with those that have trained. */
  evaluatesOnly: z.boolean(),
  /** Rehearsals and simulations pool the single cases. `outdated` results were stored by 0.13.0, and lack its doubtful figures. */
  source: z.enum(['cases', 'groups', 'outdated']),
  /** The names of the pooled sites. A class's figures may cover only some of them. */
  sites: z.array(z.string()),
  cases: z.number(),
  /** The pooled sites that have withheld some cases. */
  incomplete: z.array(z.string()),
  /** Whether `predict` corrects the scores by each site's class frequencies. Null if a report does not say. */
  needsCalibration: z.boolean().nullable(),
  leftOut: z.array(
    z.object({
      name: z.string(),
      reason: z.enum([
        'no-report',
        'invalid',
        'other-round',
        'other-classes',
        'other-scale',
        'few-cases',
        'duplicate',
      ]),
      /** For a duplicate, the pooled site with the same scores. Either may have copied them. */
      sameAs: z.string().optional(),
    }),
  ),
  /** The number of sites that the ranges leave out. */
  f: z.number(),
  /** False if there are too many choices of f sites to try. An AUC's range is then a wider bound. */
  isRangeExact: z.boolean(),
  /** The probability from which a case counts as positive. */
  threshold: z.number(),
  /** Empty if no site is pooled. */
  classes: z.array(classScores),
  /** The mean over the classes that have an AUC. Its range is a bound. Null with fewer than three classes, or if one is withheld. */
  macroAuc: estimate.omit({ interval: true }).nullable(),
})
export type PooledScores = z.infer<typeof pooledScoresSchema>
export type Omission = PooledScores['leftOut'][number]['reason']
