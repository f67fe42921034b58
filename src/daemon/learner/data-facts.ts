/**
 * Gives all members the same facts about the data, so that they encode their samples alike.
 *
 * - The founder fixes the facts that shape the model: columns, classes, and how many categories and tokens there are.
 * - The members agree on the rest before training: means, deviations, and which categories and tokens are used.
 */

import { readFile, rm } from 'node:fs/promises'
import { isUnreported } from '../../data/common/common-moments.ts'
import { unreportedReason } from '../../data/common/scale-warnings.ts'
import { unlistedClasses } from '../../data/compare-facts.ts'
import { type DataSettings, predictsClass } from '../../data/data-settings.ts'
import { declaredFacts } from '../../data/declared-facts.ts'
import { decodeSampleFormat } from '../../data/decode-facts.ts'
import { inQuotes, listSome } from '../../data/findings.ts'
import { isFirstReading } from '../../data/reading.ts'
import {
  type DataSummary,
  emptySummary,
  encodeSampleFormat,
  factsOfOne,
  maxSummaryBytes,
  type SummaryOptions,
  sortTerms,
} from '../../data/shared-facts.ts'
import type { SpellingSettings } from '../../data/values/spelling.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import type { Mesh, PeerId } from '../../messaging/mesh.ts'
import type { FetchFile } from '../../peer/services/member-files.ts'
import { peersWithRole } from '../../protocols/roles.ts'
import { deviationOptions } from '../../settings/common-deviation.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { withChildSignal } from '../../util/signal.ts'
import { agreeIfOnTime, type StartAttendance } from '../attendance/agree-if-on-time.ts'
import { daemonError } from '../errors.ts'
import { fetchConfirmed, fetchFromAll, startTimeoutMs } from '../recovery/handover.ts'
import { repeatPublished } from '../recovery/repeat-published.ts'
import { writeWithChecksumFile } from '../state/damage/checksum-file.ts'
import { readIfExists } from '../state/stored-file.ts'
import { agreeOnData, waitUntilDataAreRead } from './agree-on-data.ts'

/**
 * Returns the facts of a swarm whose members tell each other nothing about their data; undefined if they agree on
 * facts.
 *
 * @throws DATA_BAD_FACTS
 */
export function publicFacts({ privacy }: SwarmSettings, samples: DataSettings): DataSummary | undefined {
  return declaredFacts(samples) ?? (privacy && emptySummary)
}

/**
 * Fills in the data settings that depend on the founder's data:
 * - the classes, unless the settings already list them;
 * - for a table, the input columns, and which of them hold categories;
 * - for text with one token per character, the size of the vocabulary.
 */
export function completeDataSettings(
  settings: DataSettings,
  { numbers, terms, words }: DataSummary,
): DataSettings {
  const { kind, target, predict, inputs, vocabulary } = settings
  const classes =
    settings.classes.length === 0 && predict === 'class'
      ? sortTerms(terms.get(target) ?? [])
      : settings.classes
  if (kind === 'table') {
    const listed = new Set(inputs)
    const isInput = (column: string) => column !== target && (listed.size === 0 || listed.has(column))
    const categories = [...terms.keys()].filter(isInput).sort()
    return {
      ...settings,
      classes,
      categories,
      inputs: [...numbers.keys()].filter(isInput).concat(categories).sort(),
    }
  }
  if (kind === 'text' && settings.tokens === 'characters')
    return { ...settings, vocabulary: Math.min(vocabulary, withRoom(words.size) + 1) }
  return { ...settings, classes }
}

/** Returns the number of known categories, plus room for categories that only other members have. */
const withRoom = (known: number) => known + Math.ceil(known / 4) + 8

/**
 * Returns how many categories the model distinguishes in each column of `settings.categories`.
 *
 * @param hasRoom whether to add spare places for categories that only other members have. For example, 20 known
 *   categories then get 33 places in total
 */
export function categoryCounts(settings: DataSettings, { terms }: DataSummary, hasRoom: boolean): number[] {
  if (settings.kind !== 'table') return []
  return settings.categories.map((column) => {
    const known = terms.get(column)?.length ?? 0
    return hasRoom ? withRoom(known) : known
  })
}

/**
 * Cuts or pads each column's list of categories to the length that the model expects: `counts[i]` for column i. A
 * category that is cut counts as unknown. The padding consists of placeholders that do not occur in the data.
 */
export function fitCategoryLists(
  facts: DataSummary,
  { categories }: DataSettings,
  counts: readonly number[],
): DataSummary {
  const terms = new Map(facts.terms)
  for (const [i, column] of categories.entries()) {
    const known = terms.get(column) ?? []
    const places = counts[i] ?? known.length
    terms.set(
      column,
      Array.from({ length: places }, (_, place) => known[place] ?? `\0${place}`),
    )
  }
  return { ...facts, terms }
}

export interface StatisticsOptions extends FactsOptions {
  readonly samples: DataSettings
  /** The path of this member's data, for error messages. */
  readonly source: string
}

export interface FactsOptions {
  readonly swarm: ResolvedSwarm
  readonly samples: SpellingSettings & Pick<SummaryOptions, 'target'>
  /**
   * Returns statistics of this member's data, such as means. Called only if the members must agree on them.
   *
   * @param isSent whether other members receive them
   */
  readonly summarise: (isSent: boolean) => Promise<DataSummary>
  /** The file that stores the agreed facts about the data, such as means and categories. */
  readonly path: string
  readonly fetchFile: FetchFile
  /** Undefined if the run starts with all members. */
  readonly attendance?: StartAttendance | undefined
  readonly onWaiting: (missing: readonly PeerId[]) => void
  readonly signal: AbortSignal
}

/**
 * Whether members must agree on facts about their data, such as means or a vocabulary, before they can encode their
 * samples. They also compare their classes, so that the founder learns of those that it lacks.
 */
function needsFacts(settings: DataSettings): boolean {
  const { kind, normalise, tokens } = settings
  if (kind === 'table' || (predictsClass(settings) && !isFirstReading(settings))) return true
  if (kind === 'arrays') return normalise === 'arrays'
  return kind === 'text' ? tokens !== 'bytes' : kind === 'images' && normalise === 'all'
}

/**
 * The size limit for the statistics of the whole swarm's data. It is larger than the limit for one member's statistics.
 */
const maxFactsBytes = 16 * maxSummaryBytes

/**
 * Agrees with the other members on the facts about the data, such as means and categories. The others may have agreed
 * already, so this member asks them for their result at the same time. Returns whichever result comes first.
 *
 * @param decode reads the file in which members store the result; undefined if it is invalid
 */
export function agreeOrFetch(
  mesh: Mesh,
  options: FactsOptions,
  decode: (text: string) => DataSummary | undefined,
): Promise<DataSummary> {
  const { swarm, fetchFile, attendance } = options
  const f = swarm.settings.f + swarm.protocol.serverF
  const isSent = mesh.members.length > 1 && membersWithData(mesh, swarm).includes(mesh.self)
  return withChildSignal(options.signal, (signal) => {
    const agreed = options.summarise(isSent).then((own) =>
      agreeIfOnTime(() => agree(mesh, own, { ...options, signal }), attendance, {
        clock: mesh.clock,
        signal,
      }),
    )
    const file = fetchConfirmed(
      { name: 'data-facts', maxBytes: maxFactsBytes },
      { mesh, fetchFile, f, evaluators: swarm.plan.evaluators, signal },
    )
    const fetched = file.then((bytes) => decode(new TextDecoder().decode(bytes)) ?? agreed)
    return Promise.race([agreed, fetched])
  })
}

/**
 * Returns the statistics with which all members encode their data: means, deviations, categories and vocabulary. Reads
 * them from disk if they are stored. Otherwise agrees on them with the other members, and stores them.
 *
 * @throws DAEMON_UNFIT_DATA if, in most members' data, one of the founder's input columns is absent or of another type,
 *   if too few members report the target or any input, or if more than f have a class that the founder lacks
 */
export async function agreeOnStatistics(mesh: Mesh, options: StatisticsOptions): Promise<DataSummary> {
  const { swarm, samples, source, path, signal } = options
  const { settings } = swarm
  const declared = publicFacts(settings, samples)
  if (declared !== undefined) return declared
  if (!needsFacts(samples)) return emptySummary
  await fetchSignedFacts(mesh, options)
  const decode = (text: string) => decodeSampleFormat(text)?.facts
  const known = decode((await readIfExists(path)) ?? '')
  const facts = known ?? (await agreeOrFetch(mesh, options, decode))
  const isMissing = (column: string) =>
    !(samples.categories.includes(column) ? facts.terms : facts.numbers).has(column)
  const missing = samples.kind === 'table' ? samples.inputs.find(isMissing) : undefined
  if (missing !== undefined) {
    const what = samples.categories.includes(missing) ? 'categories' : 'numbers'
    const reason = `Most members have no ${what} in the column "${missing}", unlike the founder, or too few for their --min-count. Found the swarm again without it, by data.inputs.`
    throw daemonError({ code: 'DAEMON_UNFIT_DATA', path: source, reason })
  }
  const unlisted =
    settings.modelFile.hasFoundersClasses && known === undefined ? unlistedClasses(facts, samples) : []
  if (unlisted.length > 0) {
    const reason = `More than f members have the classes ${listSome(unlisted.map(inQuotes))}, which the founder lacks, so the model could never predict them. The founder must list the classes to learn under data.classes, and found the swarm again.`
    throw daemonError({ code: 'DAEMON_UNFIT_DATA', path: source, reason })
  }
  signal.throwIfAborted()
  const lacking = unreportedEssentials(facts, samples)
  if (lacking !== undefined) {
    // The next start may send more.
    await rm(sentPath(path, mesh), { force: true })
    const reason = `In this swarm, ${unreportedReason(lacking)}.`
    throw daemonError({ code: 'DAEMON_UNFIT_DATA', path: source, reason })
  }
  if (known === undefined)
    await writeWithChecksumFile(path, encodeSampleFormat({ settings: samples, facts }), { mode: 0o600 })
  await rm(sentPath(path, mesh), { force: true })
  return fitCategoryLists(facts, samples, settings.modelFile.categories)
}

/** A model can do without some inputs, but not without its target or all its inputs. Names what is unreported. */
function unreportedEssentials({ numbers }: DataSummary, samples: DataSettings): string | undefined {
  const { target, normalise, categories } = samples
  // A column that at most half of the members list is absent.
  if (samples.kind === 'table' && samples.predict === 'number' && !numbers.has(target))
    return `the target ${inQuotes(target)}`
  if (normalise === 'none') return undefined
  const ofTarget = numbers.get(target)
  if (ofTarget && isUnreported(ofTarget)) return `the target ${inQuotes(target)}`
  const inputs = [...numbers].filter(([column]) => column !== target)
  const hasNoNumbers = inputs.length > 0 && inputs.every(([, moments]) => isUnreported(moments))
  return hasNoNumbers && categories.length === 0 ? 'any input' : undefined
}

/** Stores the facts whose digest the founder has signed, if there are any. */
export async function fetchSignedFacts(
  mesh: Mesh,
  { swarm, path, fetchFile, signal }: FactsOptions,
): Promise<void> {
  const { facts } = swarm.settings.modelFile
  const isRight = (file: Uint8Array) => toHex(sha256(file)) === facts
  if (facts === undefined || (await readFile(path).then(isRight, () => false))) return
  const request = { name: 'data-facts', maxBytes: maxFactsBytes } as const
  const file = await fetchFromAll(request, { mesh, fetchFile, f: 0, signal }, (bytes) =>
    isRight(bytes) ? bytes : undefined,
  )
  await writeWithChecksumFile(path, file, { mode: 0o600 })
}

/**
 * Returns the path where this member saves its messages about data statistics, so that it can repeat them after a
 * restart. Each roster has its own file.
 */
export function sentPath(factsPath: string, { members }: Mesh): string {
  const roster = toHex(sha256(...members.map(({ peer }) => peer)))
  return `${factsPath}.${roster.slice(0, 16)}.sent`
}

function membersWithData({ members }: Mesh, { protocol, plan }: ResolvedSwarm): PeerId[] {
  return peersWithRole(members, protocol.trainer).filter((peer) => !plan.evaluators?.has(peer))
}

async function agree(
  mesh: Mesh,
  own: DataSummary,
  { swarm, samples, path, attendance, onWaiting, signal }: FactsOptions,
): Promise<DataSummary> {
  const { protocol, settings } = swarm
  const isAbsent = attendance?.isAbsent
  if (mesh.members.length === 1) return factsOfOne(own, samples)
  const trainers = membersWithData(mesh, swarm)
  const f = settings.f + protocol.serverF
  await waitUntilDataAreRead(mesh, {
    f,
    timeoutMs: startTimeoutMs(settings, mesh.members.length),
    isAbsent,
    onWaiting,
    signal,
  })
  const repeating = await repeatPublished(mesh, sentPath(path, mesh))
  return agreeOnData(repeating, trainers.includes(mesh.self) ? own : undefined, {
    ...{ trainers, f, isAbsent, onWaiting, signal, reading: samples.reading },
    ...{ exact: samples.exact, target: samples.target },
    ...deviationOptions(settings),
    deadlineMs: fixedDeadlineMs(settings.synchrony.deadlineMs),
  })
}
