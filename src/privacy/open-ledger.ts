/** Finds the ledger of a member's data, locks it, and checks it against the bookmarks that name it. */
import { access, constants, realpath } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { isLocked, lockFile } from '../util/file-lock.ts'
import { existingParent, makeDirectory, unlessAbsent } from '../util/write-file.ts'
import { type FoundBookmark, findBookmark, findLostBookmark, placesOf } from './bookmarks.ts'
import { accessing, privacyError } from './errors.ts'
import { Ledger } from './ledger.ts'
import { readLedgerFile } from './ledger-file.ts'

export interface LedgerSearch {
  /** The real path of the data, if it is known. */
  readonly dataset: string | undefined
  /** The file that the member has named. */
  readonly chosen: string | undefined
  /** The bookmark in the state directory. */
  readonly remembered: FoundBookmark | undefined
  /** The file to use without `dataset`. */
  readonly fallback?: string | undefined
}

export interface LocatedLedger {
  readonly path: string
  /** Undefined if these data have no ledger yet. */
  readonly ledger: Ledger | undefined
  /** The bookmark of the data, or of data that overlap with them. It may name another ledger than `chosen`. */
  readonly known: FoundBookmark | undefined
}

/**
 * Reads the ledger without locking it.
 *
 * @throws PRIVACY_LEDGER_*
 */
export async function locateLedger(search: LedgerSearch): Promise<LocatedLedger> {
  const { dataset, chosen, remembered } = search
  const known = dataset === undefined ? undefined : await findBookmark(dataset)
  const path = await ledgerPath(search, known)
  const contents = await readLedgerFile(path)
  const ledger = contents && new Ledger(path, contents)
  if (remembered) requireAsMarked(path, ledger, remembered)
  const isKnown = known?.ledger === path || known?.id === ledger?.id || (chosen ?? remembered) === undefined
  if (known && isKnown) requireAsMarked(path, ledger, known)
  return { path, ledger, known }
}

/**
 * Like `locateLedger`, but first takes the ledger's lock. The caller must call `release`.
 *
 * @throws PRIVACY_LEDGER_*
 */
export async function lockLedger(search: LedgerSearch): Promise<LocatedLedger & { release(): void }> {
  const { path } = await locateLedger(search)
  const lock = await accessing(path, async () => {
    await makeDirectory(dirname(path), { mode: 0o700 })
    return lockFile(`${path}.lock`)
  })
  if (lock === undefined) throw privacyError({ code: 'PRIVACY_LEDGER_IN_USE', ledger: path })
  try {
    // Another peer may have written between the first reading and the lock.
    return { ...(await locateLedger({ ...search, chosen: path })), release: lock.release }
  } catch (error) {
    lock.release()
    throw error
  }
}

/** Throws as `lockLedger` would, but writes nothing and keeps no lock. @throws PRIVACY_LEDGER_* */
export async function peekAtLedger(search: LedgerSearch): ReturnType<typeof lockLedger> {
  const located = await locateLedger(search)
  const { path } = located
  await accessing(path, () => access(existingParent(dirname(path)), constants.W_OK))
  if (isLocked(`${path}.lock`)) throw privacyError({ code: 'PRIVACY_LEDGER_IN_USE', ledger: path })
  return { ...located, release() {} }
}

async function ledgerPath(
  { dataset, chosen, remembered, fallback }: LedgerSearch,
  known: FoundBookmark | undefined,
): Promise<string> {
  const unclear = (reason: string) => privacyError({ code: 'PRIVACY_LEDGER_UNCLEAR', reason })
  const marked = remembered ?? known
  if (chosen === undefined && marked !== undefined && marked.dataset !== dataset)
    throw unclear(
      `${marked.ledger} is the ledger of ${marked.dataset ?? 'other data'}, which ${remembered ? 'this member has used so far' : 'may have the same records'}`,
    )
  const lost = (chosen ?? marked) === undefined && dataset !== undefined && (await findLostBookmark())
  if (lost) throw unclear(`${lost.ledger} is the ledger of ${lost.dataset}, which has been moved or deleted`)
  const path = chosen ?? marked?.ledger ?? (dataset === undefined ? fallback : placesOf(dataset).ledger)
  if (path === undefined) throw unclear('medoid does not know their path without --dataset')
  return accessing(path, () => withoutLinks(resolve(path)))
}

/** Resolves symbolic links, so that all names of a ledger lead to one lock. The file need not exist. */
async function withoutLinks(path: string): Promise<string> {
  const real = await realpath(path).catch(unlessAbsent)
  return real ?? (dirname(path) === path ? path : join(await withoutLinks(dirname(path)), basename(path)))
}

function requireAsMarked(path: string, ledger: Ledger | undefined, bookmark: FoundBookmark): void {
  if (ledger === undefined)
    throw privacyError({ code: 'PRIVACY_LEDGER_MISSING', ledger: path, namedBy: bookmark.path })
  const damaged = (reason: string) => privacyError({ code: 'PRIVACY_LEDGER_DAMAGED', path, reason })
  if (ledger.id !== bookmark.id) throw damaged(`it is not the ledger that ${bookmark.path} names`)
  if (ledger.length < bookmark.length)
    throw damaged(`it has ${ledger.length} charges, and had ${bookmark.length} according to ${bookmark.path}`)
}
