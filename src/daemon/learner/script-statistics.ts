/** Gives all members' scripts the same means and standard deviations, by the agreement that built-in models use. */

import { rm } from 'node:fs/promises'
import { resolve } from 'node:path'
import { isUnreported } from '../../data/common/common-moments.ts'
import { type Minimum, summaryToSend } from '../../data/common/minimum-count.ts'
import { scaleWarnings, unreportedReason } from '../../data/common/scale-warnings.ts'
import { listSome } from '../../data/findings.ts'
import { newestReading } from '../../data/reading.ts'
import { type DataSummary, emptySummary } from '../../data/shared-facts.ts'
import type { Mesh } from '../../messaging/mesh.ts'
import { writeModelFile } from '../../model/files/model-file.ts'
import {
  decodeFeatureStatistics,
  digestOfColumns,
  encodeFeatureStatistics,
  type FeatureStatistics,
} from '../../model/trainer/feature-statistics.ts'
import { clientName } from '../../model/trainer/script-language.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import type { Host } from '../../peer/host/host.ts'
import { digestSchema } from '../../peer/membership/swarm-document.ts'
import { shareWithMembers } from '../../peer/services/share-with-members.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { daemonError } from '../errors.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { writeWithChecksumFile } from '../state/damage/checksum-file.ts'
import { statePath } from '../state/state-files.ts'
import { readIfExists } from '../state/stored-file.ts'
import { agreeOrFetch, type FactsOptions, fetchSignedFacts, sentPath } from './data-facts.ts'

export const statisticsPath = (data: string): string => resolve(statePath(data, 'medoid-statistics.json'))

export const hasScriptStatistics = ({ scriptModel }: SwarmSettings): boolean =>
  scriptModel?.statistics !== undefined

const inheritedPath = (data: string) => resolve(statePath(data, 'medoid-first-statistics.json'))

/** Keeps the statistics of a founder's `weights` until its run begins, and returns their path. @throws MODEL_FILE_FAILED */
export async function keepInheritedStatistics(data: string, text: string): Promise<string> {
  await writeModelFile(inheritedPath(data), Buffer.from(text))
  return inheritedPath(data)
}

/** Whether the state directory `data` has the common statistics of the stored run with these settings. */
export async function hasStoredStatistics(data: string, settings: SwarmSettings): Promise<boolean> {
  const { scriptModel, modelFile, weights } = settings
  const text = (await readIfExists(statisticsPath(data))) ?? ''
  const stored = decodeFeatureStatistics(text)
  const isSigned = weights === 'none' || [undefined, toHex(sha256(text))].includes(modelFile.facts)
  return stored !== undefined && digestOfColumns(stored) === scriptModel?.statistics && isSigned
}

export async function lacksCommonStatistics(data: string, swarm: KnownSwarm): Promise<boolean> {
  const isMember = swarm.membership !== undefined || swarm.isContinuing === true
  return (
    hasScriptStatistics(swarm.settings) && !(isMember && (await hasStoredStatistics(data, swarm.settings)))
  )
}

interface SettleOptions
  extends Pick<FactsOptions, 'swarm' | 'fetchFile' | 'attendance' | 'onWaiting' | 'signal'> {
  readonly data: string
  readonly minimum?: Minimum | undefined
  readonly isJavaScript?: boolean
}

/**
 * Stores the swarm's statistics in the state directory. They are those of the swarm's
 * `weights`, or those that this member has stored, or the result of an agreement.
 *
 * @throws MODEL_FILE_FAILED, DAEMON_CANNOT_RECORD, DAEMON_UNFIT_SCRIPT
 */
export async function settleStatistics(
  mesh: Mesh,
  own: FeatureStatistics,
  given: SettleOptions,
): Promise<void> {
  const path = statisticsPath(given.data)
  const options: FactsOptions = {
    ...given,
    path,
    samples: { reading: newestReading },
    summarise: async (isSent) =>
      isSent && given.minimum ? statisticsToSend(own, given.minimum) : summaryOfStatistics(own),
  }
  const decode = (text: string) => {
    const found = decodeFeatureStatistics(text)
    return found && digestOfColumns(found) === digestOfColumns(own) ? summaryOfStatistics(found) : undefined
  }
  const { weights, modelFile } = given.swarm.settings
  const inherited = await readIfExists(inheritedPath(given.data))
  if (inherited !== undefined && toHex(sha256(inherited)) === modelFile.facts)
    await writeWithChecksumFile(path, Buffer.from(inherited))
  // Without weights, the founder has no reason to choose the statistics alone.
  if (weights !== 'none') await fetchSignedFacts(mesh, options)
  if (decode((await readIfExists(path)) ?? '') !== undefined) return

  const agreed = await agreeOrFetch(mesh, options, decode)
  given.signal.throwIfAborted()
  if (agreed.numbers.size > 0 && agreed.numbers.values().every(isUnreported)) {
    // The next start may send more.
    await rm(sentPath(path, mesh), { force: true })
    const call = clientName('common_statistics', given.isJavaScript === true)
    const reason = unreportedReason(`any column of ${call} (${listSome(own.columns)})`)
    throw daemonError({ code: 'DAEMON_UNFIT_SCRIPT', reason })
  }
  const unscaled = own.columns.filter((_, i) => !agreed.numbers.has(`${i}`))
  if (unscaled.length > 0)
    given.minimum?.warn(
      `The columns ${listSome(unscaled)} stay unscaled, because at most half of the members report them. Scale them by public values.`,
    )
  const text = encodeFeatureStatistics(statisticsOfSummary(agreed, own.columns))
  await writeWithChecksumFile(path, Buffer.from(text))
  await rm(sentPath(path, mesh), { force: true })
}

/** Columns go by their position, so that a summary stays within its size limit whatever their names are. */
export function summaryOfStatistics({ mean, std }: FeatureStatistics): DataSummary {
  return {
    ...emptySummary,
    numbers: new Map(mean.map((one, i) => [`${i}`, { mean: one, deviation: std[i] ?? 0 }])),
  }
}

/** Returns the summary of `own` without the columns that have too few values. */
export function statisticsToSend(own: FeatureStatistics, minimum: Minimum): DataSummary {
  const { columns, count } = own
  // `count` is optional in the trainer protocol, and a run can fail without statistics. So the default only warns.
  const presumedCount = minimum.isChosen ? 1 : Number.POSITIVE_INFINITY
  if (count === undefined && minimum.count > 1) {
    const outcome = minimum.isChosen ? 'withholds them' : 'sends them, unless you pass --min-count'
    minimum.warn(
      `The script's statistics lack the field count, so medoid cannot check that each comes from at least ${minimum.count} values. This member ${outcome}. Upgrade the script's Python package, or see src/model/trainer/README.md.`,
    )
  }
  const ofColumn = (position: string) => count?.[Number(position)] ?? presumedCount
  const counts = { ofColumn, ofTerm: () => 0, ofWord: () => 0 }
  return summaryToSend(
    summaryOfStatistics(own),
    counts,
    minimum,
    (position) => columns[Number(position)] ?? position,
  )
}

/** Returns a sentence for the columns that are left out, and one for those that stay huge at this member. */
export function statisticsWarnings(own: FeatureStatistics, common: FeatureStatistics): string[] {
  const momentsAt = ({ mean, std }: FeatureStatistics, i: number) => ({
    mean: mean[i] ?? 0,
    deviation: std[i] ?? 0,
  })
  const columns = own.columns.map((name, i) => ({
    name,
    own: momentsAt(own, i),
    common: momentsAt(common, i),
  }))
  return scaleWarnings(columns)
}

export function statisticsOfSummary({ numbers }: DataSummary, columns: string[]): FeatureStatistics {
  const moments = columns.map((_, i) => numbers.get(`${i}`) ?? { mean: 0, deviation: 0 })
  return { columns, mean: moments.map(({ mean }) => mean), std: moments.map(({ deviation }) => deviation) }
}

/** A column is dropped if too few members report it. */
export type ColumnUse = 'used' | 'dropped'
export type ColumnUses = ReadonlyMap<string, ColumnUse>

/** Returns how the run in `data` has treated each column; undefined if it has no common statistics. */
export async function readColumnUses(data: string): Promise<ColumnUses | undefined> {
  const statistics = decodeFeatureStatistics((await readIfExists(statisticsPath(data))) ?? '')
  const useOf = (deviation = 0): ColumnUse => (isUnreported({ mean: 0, deviation }) ? 'dropped' : 'used')
  return statistics && new Map(statistics.columns.map((column, i) => [column, useOf(statistics.std[i])]))
}

const comparison = {
  name: 'feature-statistics',
  request: digestSchema,
  answer: digestSchema,
  maxBytes: 128,
} as const

/** Warns of columns that do not fit this member, and of members with other statistics. */
export async function compareStatistics(host: Host, script: Trainer, data: string): Promise<void> {
  const own = script.ownStatistics
  if (own === undefined) return
  const text = (await readIfExists(statisticsPath(data))) ?? ''
  for (const sentence of statisticsWarnings(own, decodeFeatureStatistics(text) ?? own))
    script.warnings.add(daemonError({ code: 'DAEMON_UNFIT_STATISTICS', sentence }), sentence)
  const digest = toHex(sha256(text))
  // The agreement needs 4f+1 members and timely messages. Where it fails, it must not fail in silence.
  const sharing = shareWithMembers(host, comparison, {
    valueFor: () => digest,
    onValue(member, theirs) {
      if (theirs !== digest)
        script.warnings.add(
          daemonError({ code: 'DAEMON_OTHER_STATISTICS', member }),
          `statistics of ${member}`,
        )
    },
  })
  await sharing.serve()
  sharing.changed()
}

/** The metadata of a script's model file. A run that starts from the file takes its statistics from there. */
export async function statisticsMetadata(
  data: string,
  settings: SwarmSettings,
): Promise<Record<string, string>> {
  const statistics = hasScriptStatistics(settings) ? await readIfExists(statisticsPath(data)) : undefined
  return statistics === undefined ? {} : { statistics }
}
