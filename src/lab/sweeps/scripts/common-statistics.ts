/** The common statistics of simulated scripts. Daemons reach the same values by an agreement. */
import {
  statisticsOfSummary,
  statisticsToSend,
  summaryOfStatistics,
} from '../../../daemon/learner/script-statistics.ts'
import { minimumOf } from '../../../data/common/minimum-count.ts'
import { newestReading } from '../../../data/reading.ts'
import { combineSummaries } from '../../../data/shared-facts.ts'
import type { FeatureStatistics } from '../../../model/trainer/feature-statistics.ts'
import { deviationOptions } from '../../../settings/common-deviation.ts'
import type { SwarmSettings } from '../../../settings/swarm-file/swarm-schema.ts'

/** Combines the members' own statistics. Returns undefined if the scripts ask for none. */
export function combineStatistics(
  ofMembers: readonly FeatureStatistics[],
  settings: SwarmSettings,
  warn: (sentence: string) => void,
): FeatureStatistics | undefined {
  const [first] = ofMembers
  if (first === undefined) return undefined
  if (ofMembers.length === 1)
    return statisticsOfSummary(combineSummaries([summaryOfStatistics(first)], 0), first.columns)

  const minimum = minimumOf(settings, undefined, warn)
  const summaries = ofMembers.map((own) => statisticsToSend(own, minimum))
  const options = { reading: newestReading, ...deviationOptions(settings) } as const
  return statisticsOfSummary(combineSummaries(summaries, settings.f, options), first.columns)
}
