/** Migrates the pooled results that 0.13.0 has stored in a run's status or a sweep's journal. */
import type { ClassScores, PooledScores } from './pooled-scores.ts'

/**
 * Those results have the other cases of a site that withheld a class, and their sensitivities and specificities ignore
 * the error of the grouping. They cannot be computed again without the reports. So only the counts stay, and the AUC and
 * calibration if no site can have withheld anything.
 */
export function migratePooledScores(stored: PooledScores): PooledScores {
  if (Object.hasOwn(stored, 'source')) return stored

  const lacksCases = (name: string) =>
    stored.classes.some(({ sites }) => sites.some((site) => site.name === name && site.positives === 0))
  const incomplete = stored.sites.filter(lacksCases)
  const isSound = incomplete.length === 0
  const [first] = stored.classes
  const cases = first ? first.positives + first.negatives : 0
  const unknown = (): [number, number] => [0, 1]

  const migrateClass = ({ auc, roc, calibration, sites, ...counts }: ClassScores): ClassScores => ({
    ...counts,
    auc: isSound && auc ? { ...auc, grouping: unknown() } : null,
    averagePrecision: null,
    sensitivity: null,
    specificity: null,
    roc: isSound ? roc : [],
    precisionRecall: [],
    calibration:
      isSound && calibration
        ? { ...calibration, sites: stored.sites, cases, grouping: { predicted: unknown(), brier: unknown() } }
        : null,
    sites: sites.map((site) => ({
      ...site,
      averagePrecision: null,
      sensitivity: null,
      specificity: null,
      grouping: {},
    })),
  })
  return {
    ...stored,
    ...{ source: 'outdated', cases, incomplete, needsCalibration: null },
    classes: stored.classes.map(migrateClass),
    macroAuc: isSound && stored.macroAuc ? { ...stored.macroAuc, grouping: unknown() } : null,
  }
}
