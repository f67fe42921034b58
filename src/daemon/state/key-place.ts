/**
 * Where a peer's key lies. People pack and commit their working directory, so a state directory below it gets no key.
 * It gets a file that names the key's place beside the privacy ledgers.
 */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { ledgerDirectory } from '../../privacy/bookmarks.ts'
import { existingParent } from '../../util/write-file.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { statePath } from './state-files.ts'

export const keyLinkPath = (data: string): string => statePath(data, 'medoid-key.txt')

/** The folder above `MEDOID_LEDGERS` need not be writable, or last. */
export const keyDirectory = (): string =>
  join(process.env.MEDOID_LEDGERS ? ledgerDirectory() : dirname(ledgerDirectory()), 'keys')

/** Returns the file that gives the state directory its identity: the key, or the one that names it. */
export function identityPath(data: string): string {
  const own = statePath(data, 'identity.key')
  return !existsSync(own) && existsSync(keyLinkPath(data)) ? keyLinkPath(data) : own
}

/** Whether a peer has been given a key in this directory, even if the key itself is lost. */
export const hasIdentity = (data: string): boolean => isPresent(identityPath(data))

/** Like `hasIdentity`, for any entry of a user's folder. One that cannot be read counts as no state directory. */
export const showsIdentity = (path: string): boolean => existsSync(identityPath(path))

/** Returns the path of the state directory's key. The file may be missing. */
export function keyPath(data: string): string {
  const path = identityPath(data)
  if (path !== keyLinkPath(data)) return path
  const named = readFileSync(path, 'utf8').trim()
  // On another machine or account, the folder of keys has another path.
  const moved = join(keyDirectory(), basename(named))
  return !existsSync(named) && existsSync(moved) ? moved : named
}

/** Whether the directory is part of what the user works on. A service or container that starts in `/` has no such place. */
export function isInWorkingDirectory(data: string): boolean {
  const working = realpathSync(process.cwd())
  if (dirname(working) === working) return false
  const parent = existingParent(resolve(data))
  return [resolve(data), realpathSync(parent)].some((path) => join(path, sep).startsWith(join(working, sep)))
}
