/**
 * A bookmark says where a ledger lies, and how long it was. The state directory has one, and the directory of ledgers has
 * one for each data set. So a ledger is found without options, and a missing or older one is noticed.
 */
import { accessSync, constants, existsSync, statSync } from 'node:fs'
import { readdir, readFile, stat } from 'node:fs/promises'
import { homedir } from 'node:os'
import { dirname, join, resolve, sep } from 'node:path'
import * as z from 'zod'
import {
  failsChecksum,
  parseCheckedJson,
  withChecksum,
  wrongChecksum,
} from '../util/checksums/json-checksum.ts'
import { sha256, toHex } from '../util/digest.ts'
import { unlessAbsent, writeFileAtomic } from '../util/write-file.ts'
import { digestsOfContents, haveSameRecords, keyedDigests } from './content-digests.ts'
import { accessing, privacyError } from './errors.ts'
import { areSimilar, type RecordSketches, sketchesSchema } from './sketch.ts'

const bookmarkSchema = z.object({
  /** The real path of the data. Absent for public data, and for data that only a program knows. */
  dataset: z.string().optional(),
  ledger: z.string(),
  id: z.string(),
  /** In the bookmark of a data set: the `keyedDigests` of its files at the last start. Absent in those up to 0.13.0. */
  contents: z.array(z.string()).optional(),
  /** Beside `contents`, and absent like them. */
  sketches: sketchesSchema.optional(),
  /** The ledger has at least this many charges. */
  length: z.int().min(0),
  /** In a state directory: the member's own choices, which a restart must keep. */
  epsilon: z.number().positive().optional(),
  unit: z.string().optional(),
  /** In a state directory that `--from` has made: the choices hold even if the data have moved. */
  isTakenOver: z.boolean().optional(),
})

export type Bookmark = z.infer<typeof bookmarkSchema>

/** A bookmark, with the path of its own file. */
export interface FoundBookmark extends Bookmark {
  readonly path: string
}

/** Returns the directory with this user's ledgers. */
export function ledgerDirectory({ MEDOID_LEDGERS, XDG_STATE_HOME } = process.env): string {
  return resolve(
    MEDOID_LEDGERS || join(XDG_STATE_HOME || join(homedir(), '.local', 'state'), 'medoid', 'ledgers'),
  )
}

/**
 * Returns where the bookmark of a data set lies, and its ledger by default. The name depends on the path and not on the
 * contents, since each edit would otherwise start a new budget.
 */
export function placesOf(dataset: string): { readonly bookmark: string; readonly ledger: string } {
  const name = join(ledgerDirectory(), toHex(sha256(dataset)).slice(0, 32))
  return { bookmark: `${name}.json`, ledger: `${name}.ledger` }
}

/** @throws PRIVACY_LEDGER_DAMAGED, PRIVACY_LEDGER_FAILED */
export async function readBookmark(path: string): Promise<FoundBookmark | undefined> {
  const text = await accessing(path, () => readFile(path, 'utf8').catch(unlessAbsent))
  if (text === undefined) return undefined
  try {
    return { ...bookmarkSchema.parse(parseCheckedJson(text)), path }
  } catch (cause) {
    const reason = failsChecksum(text) ? wrongChecksum : 'it names no ledger'
    throw privacyError({ code: 'PRIVACY_LEDGER_DAMAGED', path, reason }, { cause })
  }
}

/** @throws PRIVACY_LEDGER_FAILED */
export async function writeBookmark(path: string, bookmark: Bookmark): Promise<void> {
  await accessing(path, () =>
    writeFileAtomic(path, withChecksum(JSON.stringify(bookmark, undefined, 2)), { mode: 0o600 }),
  )
}

/**
 * Returns the bookmark of `dataset`, or else one of data that contain `dataset`, lie in it, or share most records with it.
 *
 * @throws PRIVACY_LEDGER_DAMAGED, PRIVACY_LEDGER_FAILED for any bookmark that could be the one
 */
export async function findBookmark(dataset: string): Promise<FoundBookmark | undefined> {
  const paths = await listBookmarks()
  if (paths.length === 0) return undefined
  const enclosing = withParents(dataset).map((path) => placesOf(path).bookmark)
  const nearest = enclosing.find((path) => paths.includes(path))
  if (nearest !== undefined) return readBookmark(nearest)
  const status = await accessing(dataset, () => stat(dataset).catch(unlessAbsent))
  // Only its content tells whether a bookmark is of data in this folder. A file contains no other data.
  const others = status?.isFile() ? await readSoundBookmarks(paths) : await readBookmarks(paths)
  return others.find((other) => other.dataset?.startsWith(dataset + sep)) ?? findByContents(dataset, others)
}

async function findByContents(
  dataset: string,
  bookmarks: readonly FoundBookmark[],
): Promise<FoundBookmark | undefined> {
  const own = await digestsOfContents(dataset)
  for (const bookmark of bookmarks) {
    const isSame =
      bookmark.contents === undefined
        ? bookmark.dataset !== undefined && haveSameRecords(own, await digestsOfContents(bookmark.dataset))
        : haveSameRecords(keyedDigests(own, bookmark.id), bookmark.contents)
    if (isSame) return bookmark
  }
  return findEditedCopy(dataset, bookmarks)
}

async function findEditedCopy(
  dataset: string,
  bookmarks: readonly FoundBookmark[],
): Promise<FoundBookmark | undefined> {
  let own: RecordSketches | undefined
  for (const bookmark of bookmarks) {
    const theirs = bookmark.sketches ?? (bookmark.dataset ? await sketchesOf(bookmark.dataset) : {})
    for (const kind of sketchesSchema.keyof().options) {
      const other = theirs[kind]
      if (other === undefined) continue
      own ??= await sketchesOf(dataset)
      const some = own[kind]
      if (some !== undefined && areSimilar(some, other)) return bookmark
    }
  }
  return undefined
}

/** Loads the readers of data only for a user who has ledgers. */
const sketchesOf = async (dataset: string): Promise<RecordSketches> =>
  (await import('./record-sketches.ts')).sketchRecords(dataset)

/** Returns the fields by which a bookmark recognises `dataset` elsewhere. Unchanged data are not read in full again. */
export async function describeContents(
  dataset: string,
  ledgerId: string,
  earlier: Bookmark | undefined,
): Promise<Pick<Bookmark, 'contents' | 'sketches'>> {
  const contents = keyedDigests(await digestsOfContents(dataset), ledgerId)
  const isUnchanged = earlier?.contents?.join() === contents.join()
  return { contents, sketches: (isUnchanged && earlier?.sketches) || (await sketchesOf(dataset)) }
}

/**
 * Returns a bookmark with charges whose data are gone, and that has no digests by which they could be recognised. Once
 * a newer bookmark names its ledger, it no longer counts.
 */
export async function findLostBookmark(): Promise<FoundBookmark | undefined> {
  const bookmarks = await readSoundBookmarks(await listBookmarks())
  const recognisable = new Set(bookmarks.filter(({ contents }) => contents !== undefined).map(({ id }) => id))
  return bookmarks.find(
    ({ id, length, dataset }) =>
      !recognisable.has(id) && length > 0 && dataset !== undefined && !existsSync(dataset),
  )
}

const readBookmarks = async (paths: readonly string[]): Promise<FoundBookmark[]> =>
  (await Promise.all(paths.map(readBookmark))).filter((bookmark) => bookmark !== undefined)

/** A damaged bookmark is reported when its own data are used. */
const readSoundBookmarks = async (paths: readonly string[]): Promise<FoundBookmark[]> =>
  (await Promise.all(paths.map((path) => readBookmarks([path]).catch(() => [])))).flat()

async function listBookmarks(): Promise<string[]> {
  const directory = ledgerDirectory()
  const isChosen = process.env.MEDOID_LEDGERS || process.env.XDG_STATE_HOME
  if (!isChosen && isOthersClosedHome()) return []
  const names = (await accessing(directory, () => readdir(directory).catch(unlessAbsent))) ?? []
  return names.filter((name) => /^[\da-f]{32}\.json$/.test(name)).map((name) => join(directory, name))
}

/**
 * A container or `sudo` may leave HOME at the folder of another account. This one cannot have kept a ledger there. The
 * other account's ledgers go unnoticed, without a warning.
 */
function isOthersClosedHome(): boolean {
  let isOthers = false
  try {
    isOthers = statSync(homedir()).uid !== process.getuid?.()
    accessSync(homedir(), constants.X_OK)
    return false
  } catch (error) {
    return isOthers && (error as NodeJS.ErrnoException).code === 'EACCES'
  }
}

function withParents(path: string): string[] {
  return dirname(path) === path ? [path] : [path, ...withParents(dirname(path))]
}
