/** The key of a state directory. */
import { readFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { peerError } from '../../peer/errors.ts'
import { type Identity, newIdentity, readIdentity, writeIdentity } from '../../peer/identity.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { makeDirectory, writeFileAtomic } from '../../util/write-file.ts'
import { refuseFirstRelease } from './first-release.ts'
import {
  hasIdentity,
  identityPath,
  isInWorkingDirectory,
  keyDirectory,
  keyLinkPath,
  keyPath,
} from './key-place.ts'
import { readMembership, writingDirectory } from './state-directory.ts'

/**
 * Reads the key of a peer that starts, or creates one and logs that. If the state directory has had a key, a missing one
 * is an error: a new key would give the peer another identity.
 *
 * @throws PEER_KEY_EXPOSED, PEER_KEY_UNREADABLE, DAEMON_EARLIER_RELEASE, DAEMON_NO_STATE_DIRECTORY
 */
export async function openKey(data: string, log: Log): Promise<Identity> {
  await refuseFirstRelease(data)
  const stored = await readKey(data)
  if (stored !== undefined) return stored
  if ((await readMembership(data)) !== undefined)
    throw peerError({ code: 'PEER_KEY_UNREADABLE', path: keyPath(data) })
  const created = await storeKey(data, await newIdentity())
  log.info('a new key was created', { peer: created.peer, path: keyPath(data) })
  return created
}

/** Returns undefined if the directory has no identity yet. @throws PEER_KEY_EXPOSED, PEER_KEY_UNREADABLE, PEER_KEY_MISSING */
export async function readKey(data: string): Promise<Identity | undefined> {
  const path = keyPath(data)
  const stored = await readIdentity(path)
  if (stored === undefined && path !== identityPath(data))
    throw peerError({ code: 'PEER_KEY_MISSING', path, data })
  return stored
}

/** Gives an existing state directory its key. @throws PEER_KEY_EXISTS, DAEMON_NO_STATE_DIRECTORY, PEER_KEY_NOT_WRITTEN */
export async function storeKey(data: string, identity: Identity): Promise<Identity> {
  if (!isInWorkingDirectory(data)) return writingDirectory(data, () => writeIdentity(keyPath(data), identity))

  const path = join(keyDirectory(), `${identity.peer}.key`)
  try {
    await makeDirectory(dirname(path), { mode: 0o700 })
    // A member that goes on in another directory may have its key there already.
    if ((await readIdentity(path))?.peer !== identity.peer) await writeIdentity(path, identity)
  } catch (cause) {
    throw peerError({ code: 'PEER_KEY_NOT_WRITTEN', path, reason: reasonOf(cause) }, { cause })
  }
  await writingDirectory(data, () =>
    writeFileAtomic(keyLinkPath(data), `${path}\n`, { mode: 0o600, create: true }),
  )
  return identity
}

/** Gives the directory `to` the identity of `from`, unless it has one. */
export async function copyIdentity(from: string, to: string): Promise<void> {
  const source = identityPath(from)
  if (!hasIdentity(to))
    await writeFileAtomic(join(to, basename(source)), await readFile(source), { mode: 0o600 })
}
