/**
 * Prepares the data of an arm in which each member has a data set of its own (`task.datasets`). An arm that divides one
 * data set computes column means and categories from all of it instead.
 */
import { minimumOf, summaryToSend, valueCountsOf } from '../../data/common/minimum-count.ts'
import { predictsClass } from '../../data/data-settings.ts'
import { declaredFacts } from '../../data/declared-facts.ts'
import { openLocalData } from '../../data/open-data.ts'
import { combineSummaries, type DataSummary, sortTerms } from '../../data/shared-facts.ts'
import { nameMatcher, spellingOf } from '../../data/values/spelling.ts'
import type { LearnerData } from '../../model/learner-options.ts'
import { deviationOptions } from '../../settings/common-deviation.ts'
import type { ArmSettings } from '../scenarios/scenario-schema.ts'

/**
 * Returns the data of each member that trains, or none without `task.datasets`. All members encode their samples by the
 * same facts, which are combined from their summaries as in a real swarm. The classes are the first member's, and those
 * that more than f members have.
 *
 * @throws DATA_*
 */
export async function memberData(arm: ArmSettings): Promise<LearnerData[]> {
  const { task, data: samples, f } = arm
  const { datasets } = task
  if (datasets === undefined) return []
  const summaries: DataSummary[] = []
  for (const source of datasets) {
    const local = await openLocalData(samples, source)
    await local.close()
    // No summary leaves this machine, so only empty columns are withheld.
    const minimum = minimumOf(arm, 1, () => {})
    summaries.push(summaryToSend(local.summary, valueCountsOf(local.train), minimum))
  }
  const combined =
    declaredFacts(samples) ?? combineSummaries(summaries, f, { ...samples, ...deviationOptions(arm) })
  const terms = new Map(combined.terms)
  if (predictsClass(samples)) {
    const [first = [], common = []] = [summaries[0], combined].map((one) => one?.terms.get(samples.target))
    const findInFirst = nameMatcher(first, spellingOf(samples, samples.target))
    terms.set(
      samples.target,
      sortTerms([...first, ...common.filter((name) => findInFirst(name) === undefined)]),
    )
  }
  const facts = { ...combined, terms }
  return datasets.map((source) => ({ source, samples, facts, split: { kind: 'iid' }, members: 1, index: 0 }))
}
