/** Fits the data settings to a founder's own data, before they are signed. */
import type { DataSettings } from '../../data/data-settings.ts'
import { declaredFacts } from '../../data/declared-facts.ts'
import { openWithExactColumns } from '../../data/exact-columns.ts'
import { inQuotes, listSome } from '../../data/findings.ts'
import type { LocalData } from '../../data/local-data.ts'
import { guessKind, openLocalData } from '../../data/open-data.ts'
import { type DataSummary, maxSummaryBytes, summaryBytes } from '../../data/shared-facts.ts'
import { identifiesPersons } from '../../data/tables/id-columns.ts'
import { isSplitName } from '../../data/values/part-names.ts'
import { isModelFile } from '../../model/training/open-model.ts'
import { maxDescriptionLength } from '../../peer/limits/membership.ts'
import { swarmError } from '../../settings/swarm-file/errors.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { decodeSwarmDescription, formatSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { splitName } from '../../util/parameter.ts'
import { valueAt } from '../../util/settings-table.ts'
import { openMemberData } from './member-data.ts'
import { completeDataSource } from './open-learner.ts'

type Warn = ((sentence: string) => void) | undefined

/** The kinds of data that each built-in model can learn from. */
const kindsOfModels: Readonly<Record<string, readonly DataSettings['kind'][]>> = {
  mlp: ['table', 'arrays', 'images'],
  table: ['table', 'arrays', 'images'],
  cnn: ['arrays', 'images'],
  resnet: ['arrays', 'images'],
  gpt: ['text'],
}

/**
 * Returns `swarm` with the kind of the data at `dataset`, if they cannot be read as `data.kind` says, and the model can
 * learn from their kind. A swarm file states a kind even if its author chose none.
 */
export async function withKindOfData(
  swarm: ResolvedSwarm,
  dataset: string | undefined,
  onWarning?: Warn,
): Promise<ResolvedSwarm> {
  const { settings, modelKind } = swarm
  const { data, task, privacy, weights, training } = settings
  const isOpen = task.data === 'own' && modelKind === 'file' && privacy === undefined
  if (dataset === undefined || !isOpen || (data.scales ?? data.levels) !== undefined) return swarm
  const model = `${settings.model}`
  const kind = await guessKind(dataset).catch(() => data.kind)
  const isFile = isModelFile(model)
  if (kind === data.kind || !(isFile || kindsOfModels[splitName(model).name]?.includes(kind))) return swarm
  const code = await openLocalData(data, dataset).then(
    (opened) => opened.close(),
    (error: unknown) => isCodedError(error) && error.code,
  )
  // Beside a user's own model, a table that names no picture is more likely a faulty list of pictures.
  if (code !== 'DATA_MISSING' && (code !== 'DATA_BAD_PICTURES' || (isFile && kind === 'table'))) return swarm
  const isScaled =
    kind === 'arrays' &&
    !isFile &&
    weights === 'none' &&
    training.loss === 'auto' &&
    data.normalise !== 'none'
  onWarning?.(
    `${dataset} has no data of the kind ${data.kind}, so data.kind is taken to be ${kind}. State that in the swarm file to silence this.`,
  )
  return {
    ...swarm,
    settings: { ...settings, data: { ...data, kind, ...(isScaled && { normalise: 'arrays' }) } },
  }
}

/**
 * Opens the founder's data, and returns the settings with which they are read.
 *
 * @param stored the signed description, if the swarm has been founded before
 * @throws DATA_*, DAEMON_NO_DATASET
 */
export async function openFounderData(
  swarm: ResolvedSwarm,
  dataset: string | undefined,
  stored: string | undefined,
  onWarning?: Warn,
): Promise<{ readonly own: LocalData; readonly samples: DataSettings; readonly source: string }> {
  const { samples: stated, source } = completeDataSource(
    await withKindOfData(swarm, dataset, onWarning),
    dataset,
  )
  const samples = withSignedInputs(stated, stored)
  const signed = stored && valueAt(decodeSwarmDescription(stored), ['data', 'exact'])
  // Stated facts must not depend on the founder's records.
  const isOpen = swarm.settings.privacy === undefined && declaredFacts(samples) === undefined
  const { data, settings, added } = await openWithExactColumns(
    samples,
    (settings) => openMemberData(swarm, settings, source),
    (column) => isOpen && (stored === undefined || (Array.isArray(signed) && signed.includes(column))),
  )
  if (added.length > 0)
    onWarning?.(
      `The values of ${listSome(added.map(inQuotes))} differ only in their case, so these columns are added to data.exact. If they are spellings of one value, write them alike.`,
    )
  return { own: data, samples: settings, source }
}

/** A stored run keeps its inputs, even if a new one would leave out some of them. */
function withSignedInputs(samples: DataSettings, stored: string | undefined): DataSettings {
  const inputs = stored && valueAt(decodeSwarmDescription(stored), ['data', 'inputs'])
  if (samples.kind !== 'table' || samples.inputs.length > 0 || !Array.isArray(inputs)) return samples
  return inputs.some((column) => identifiesPersons(column) || isSplitName(column))
    ? { ...samples, inputs }
    : samples
}

/** Room for the settings that the first model adds. */
const spareBytes = 1024
/** The means of other members may have more digits than the founder's. */
const summaryShare = 0.9

/**
 * Checks that the names of the columns and classes fit into the signed settings, and their means into a member's summary.
 *
 * @param summary undefined if members send none
 * @throws SWARM_BAD_VALUE
 */
export function requireRoomForColumns(settings: SwarmSettings, summary: DataSummary | undefined): void {
  const refuse = (what: string, bytes: number, limit: number) =>
    swarmError({
      code: 'SWARM_BAD_VALUE',
      field: 'data.inputs',
      value: `${settings.data.inputs.length} columns, with which ${what} ${bytes} bytes,`,
      allowed: `at most ${limit} bytes. Name fewer columns, shorten their names, or save the numbers as arrays in an .npz file`,
    })
  // The description travels as a string within JSON.
  const signed = Buffer.byteLength(JSON.stringify(formatSwarmDescription(settings))) + spareBytes
  const { target, classes, inputs } = settings.data
  if (signed > maxDescriptionLength && JSON.stringify(classes).length > JSON.stringify(inputs).length)
    throw swarmError({
      code: 'SWARM_BAD_VALUE',
      field: 'data.classes',
      value: `${classes.length} classes of ${inQuotes(target)}, with which the signed settings have ${signed} bytes,`,
      allowed: `at most ${maxDescriptionLength} bytes. Shorten their names, or join them in the table. For a quantity, set data.predict to number`,
    })
  if (signed > maxDescriptionLength) throw refuse('the signed settings have', signed, maxDescriptionLength)
  const sent =
    summary && settings.n > 1 ? summaryBytes({ ...summary, terms: new Map(), words: new Map() }) : 0
  const limit = Math.floor(summaryShare * maxSummaryBytes)
  if (sent > limit) throw refuse("a member's means have", sent, limit)
}
