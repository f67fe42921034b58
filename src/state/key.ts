/** The key in a state directory. */
import { peerError } from '../peer/errors.ts'
import { createIdentity, type Identity, readIdentity } from '../peer/identity.ts'
import type { Log } from '../util/log.ts'
import { refuseFirstRelease } from './first-release.ts'
import { keyPath, readMembership, writingDirectory } from './state-directory.ts'

/**
 * Reads the key of a peer that starts, or creates one and logs that. If the state directory already belongs to a member,
 * a missing key is an error: a new key would give the peer another identity.
 *
 * @throws PEER_KEY_EXPOSED, PEER_KEY_UNREADABLE, DAEMON_EARLIER_RELEASE, DAEMON_NO_STATE_DIRECTORY
 */
export async function openKey(data: string, log: Log): Promise<Identity> {
  await refuseFirstRelease(data)
  const path = keyPath(data)
  const stored = await readIdentity(path)
  if (stored !== undefined) return stored
  if ((await readMembership(data)) !== undefined) throw peerError({ code: 'PEER_KEY_UNREADABLE', path })
  const created = await writingDirectory(data, () => createIdentity(path))
  log.info('a new key was created', { peer: created.peer, path })
  return created
}
