/**
 * The format version of a state directory. One number covers all its files, so an older medoid also stops at files that
 * it does not know. The releases 8ddb182 and f7370257 wrote no number. Their formats count as 1 and 2.
 */
import { readFileSync } from 'node:fs'
import * as z from 'zod'
import { writeFileAtomic } from '../../util/write-file.ts'
import { stateError } from './errors.ts'
import { statePath } from './state-files.ts'
import { parseJson, readIfExists } from './stored-file.ts'

/** Raise this number when an older medoid would misread a stored file, or would do harm by ignoring one. */
export const stateFormat = 5

const formatSchema = z.object({
  format: z.int().positive(),
  medoid: z.string().max(64),
  /** The format that the directory named before. */
  upgradedFrom: z.int().optional(),
})
const formatPath = (data: string) => statePath(data, 'format.json')

/**
 * Returns the format that the directory names, if it names one.
 *
 * @throws DAEMON_UNKNOWN_FORMAT if this medoid cannot read the directory
 */
export async function checkStateFormat(data: string): Promise<number | undefined> {
  return (await readFormat(data))?.format
}

/** Whether a release with an earlier format has used the directory. @throws DAEMON_UNKNOWN_FORMAT */
export async function isUpgraded(data: string): Promise<boolean> {
  return (await readFormat(data))?.upgradedFrom !== undefined
}

async function readFormat(data: string): Promise<z.infer<typeof formatSchema> | undefined> {
  const text = await readIfExists(formatPath(data))
  if (text === undefined) return undefined
  const { data: stored } = formatSchema.safeParse(parseJson(text))
  if (stored !== undefined && stored.format <= stateFormat) return stored
  throw stateError({ code: 'DAEMON_UNKNOWN_FORMAT', data, stored, newest: stateFormat })
}

/** Records the current format. The caller must hold the directory's lock. @throws DAEMON_UNKNOWN_FORMAT */
export async function recordStateFormat(data: string): Promise<void> {
  const upgradedFrom = await checkStateFormat(data)
  if (upgradedFrom === stateFormat) return
  const record = { format: stateFormat, medoid: medoidVersion(), upgradedFrom }
  await writeFileAtomic(formatPath(data), JSON.stringify(record))
}

export function medoidVersion(): string {
  return JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')).version
}
