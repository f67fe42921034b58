/** A founder signs the names of its classes, and all members can read them. So the minimum count applies to them too. */

import { numericTargetAdvice, publicClassesAdvice } from '../../data/common/class-advice.ts'
import { type Minimum, summaryToSend, valueCountsOf } from '../../data/common/minimum-count.ts'
import { type DataSettings, predictsClass } from '../../data/data-settings.ts'
import { inQuotes, listSome } from '../../data/findings.ts'
import type { LocalData } from '../../data/local-data.ts'
import { type DataSummary, emptySummary } from '../../data/shared-facts.ts'
import { decodeSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { valueAt } from '../../util/settings-table.ts'
import { daemonError } from '../errors.ts'

interface FounderData {
  readonly samples: DataSettings
  /** The path of the data, for the error. */
  readonly source: string
}

/**
 * Returns the founder's summary without its rare classes, unless the swarm file lists the classes.
 *
 * @throws DAEMON_UNFIT_DATA if fewer than two classes remain
 */
export function withoutRareClasses(
  { summary, train }: Pick<LocalData, 'summary' | 'train'>,
  { samples, source }: FounderData,
  minimum: Minimum | undefined,
  stored?: string,
): DataSummary {
  const { target, classes } = samples
  const own = summary.terms.get(target)
  if (minimum === undefined || own === undefined || !predictsClass(samples) || classes.length > 0)
    return summary
  const ofTarget = { ...emptySummary, terms: new Map([[target, own]]) }
  const counts = valueCountsOf(train)
  const sent = summaryToSend(ofTarget, counts, { ...minimum, warn: () => {} })
  // The classes that a stored run has signed are known to its members already, and its model needs them.
  const signed = stored && valueAt(decodeSwarmDescription(stored), ['data', 'classes'])
  const isSigned = (name: string) => Array.isArray(signed) && signed.includes(name)
  const common = new Set(own.filter((name) => sent.terms.get(target)?.includes(name) || isSigned(name)))
  const rare = own.filter((name) => !common.has(name))
  if (rare.length === 0) return summary
  const problem = `The classes ${listSome(rare.map(inQuotes))} have fewer than ${minimum.count} ${counts.unit ?? 'samples'}, so their names stay at this member`
  const remedy =
    numericTargetAdvice(samples, train.classes) ??
    `Combine rare classes in the data, or list them in the swarm file. ${publicClassesAdvice}`
  if (common.size < 2)
    throw daemonError({ code: 'DAEMON_UNFIT_DATA', path: source, reason: `${problem}. ${remedy}` })
  minimum.warn(`${problem}, and the swarm does not learn them. ${remedy}`)
  return { ...summary, terms: new Map([...summary.terms, [target, [...common]]]) }
}
