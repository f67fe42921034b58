/**
 * Lets a stored run keep its defaults. A swarm file omits most settings, and another release may choose other values for
 * them. The file would then describe another swarm, and its founder would start again.
 */
import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import type { ChosenValues } from '../../settings/defaults/draft.ts'
import { type ResolvedSwarm, withChosenDefaults } from '../../settings/swarm-file/resolve-swarm.ts'
import { decodeSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { settingRows } from '../../settings/swarm-file/swarm-schema.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { canonicalJson, type Json, sha256, toHex } from '../../util/digest.ts'
import { valueAt } from '../../util/settings-table.ts'
import { readMembership, writingDirectory } from './state-directory.ts'
import { jsonFile } from './stored-file.ts'

const recordSchema = z.object({
  /** The digest of the settings that the founder has written. */
  written: z.string(),
  chosen: z.record(z.string(), z.unknown()),
})

const recordIn = (data: string) => jsonFile(data, 'medoid-defaults.json', recordSchema)

const digestOf = (written: unknown) => toHex(sha256(canonicalJson(written as Json)))

/** Stores the defaults of a new swarm in its founder's state directory. @throws DAEMON_NO_STATE_DIRECTORY */
export async function storeDefaults(data: string, { filled }: ResolvedSwarm): Promise<void> {
  if (filled === undefined) return
  const record = { written: digestOf(filled.written), chosen: filled.chosen }
  await writingDirectory(data, () => recordIn(data).write(record))
}

/** Returns `swarm` with the defaults of the run in `data`, if that run may have begun with the same file. */
export async function withStoredDefaults(data: string, swarm: ResolvedSwarm): Promise<ResolvedSwarm> {
  const { filled } = swarm
  const membership = filled && (await readMembership(data))
  if (filled === undefined || membership === undefined) return swarm

  const record = await recordIn(data).read()
  if (record !== undefined)
    return record.written === digestOf(filled.written) ? tryDefaults(swarm, record.chosen) : swarm
  return withUnrecordedDefaults(decodeSwarmDescription(membership.document.description), swarm)
}

/** A founder completes these before it signs them, so a run does not show what its file had. */
const completed = /^(?:model$|data\.|lookupTables$|agreement\.(?:protocol|serverOptimiser)$)/

/**
 * Releases up to 0.13.0 chose no defaults, and recorded none. Returns `swarm` as they resolved its file, unless the run
 * has other values than the file would have given it.
 *
 * @param signed the settings of the run, checked or not
 */
export function withUnrecordedDefaults(signed: unknown, swarm: ResolvedSwarm): ResolvedSwarm {
  const { written, chosen = {} } = swarm.filled ?? {}
  const isContradicted = settingRows().some(({ path, fallback }) => {
    if (!Object.hasOwn(chosen, path) || completed.test(path)) return false
    const names = path.split('.')
    return !isDeepStrictEqual(valueAt(signed, names) ?? fallback, valueAt(written, names) ?? fallback)
  })
  return isContradicted ? swarm : tryDefaults(swarm, {})
}

/** No run can have begun with settings that are invalid. */
function tryDefaults(swarm: ResolvedSwarm, chosen: ChosenValues): ResolvedSwarm {
  try {
    return withChosenDefaults(swarm, chosen)
  } catch (error) {
    if (isCodedError(error)) return swarm
    throw error
  }
}
