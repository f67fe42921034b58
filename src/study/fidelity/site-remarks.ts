/** What a site tells the others about its script after a run. It sends names from the study file, and no text of the script. */
import * as z from 'zod'
import { maxUnreadSettings, type SiteState, type StudyRun } from '../history.ts'
import { quoteValue } from '../run-settings.ts'
import { readStudyJson } from '../study-directory.ts'
import type { Study } from '../study-file.ts'

const usageSchema = z.object({
  unread: z.array(z.string()).optional(),
  hasTrained: z.boolean(),
  isUnfrozen: z.boolean().optional(),
})
const reportSchema = z.object({ scriptUsage: usageSchema.optional() })

/** Returns those of `paths` that the study varies. */
export const variedAmong = ({ terms }: Study, paths: readonly string[] = []): string[] =>
  Object.keys(terms.vary).filter((path) => paths.includes(path))

/** Returns the settings in which a run that only evaluates differs from the run of its model. */
export function changedForEvaluation({ request }: StudyRun, runs: readonly StudyRun[]): string[] {
  const source = runs.find(({ number }) => request.evaluates && number === request.from)?.request
  const paths = source === undefined ? [] : Object.keys(request.set)
  return paths.filter((path) => quoteValue(request.set[path]) !== quoteValue(source?.set[path]))
}

/**
 * @param report the path of the run's report. A run that has failed early has none
 * @param neededAnyway the settings that the script must read even if it has not trained
 * @throws STUDY_DAMAGED
 */
export async function readSiteRemarks(
  study: Study,
  report: string,
  neededAnyway: readonly string[],
): Promise<Pick<SiteState, 'unread' | 'isUnfrozen'>> {
  const { scriptUsage } = (await readStudyJson(report, reportSchema)) ?? {}
  const unread = variedAmong(study, scriptUsage?.unread)
    .filter((path) => scriptUsage?.hasTrained || neededAnyway.includes(path))
    .slice(0, maxUnreadSettings)
  return { ...(unread.length > 0 && { unread }), ...(scriptUsage?.isUnfrozen && { isUnfrozen: true }) }
}
