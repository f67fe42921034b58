/** `medoid key`: creates a joiner's key before there is a swarm, so that the founder can list its id. */

import { resolve } from 'node:path'
import { chooseStateDirectory } from '../../daemon/launch/choose-state-directory.ts'
import { findExposure } from '../../daemon/state/exposed-secret.ts'
import { openKey } from '../../daemon/state/key.ts'
import { hasIdentity, keyPath } from '../../daemon/state/key-place.ts'
import { makeStateDirectory } from '../../daemon/state/state-directory.ts'
import { studyDirectory } from '../../settings/choices.ts'
import { silentLog } from '../../util/log.ts'
import { medoidCommand } from '../../util/shell-command.ts'

export interface KeyFlags {
  /** The state directory. @default the one that `medoid up --join` takes for a new swarm */
  readonly data?: string
  readonly json: boolean
}

/**
 * Prints the id of the directory's key, which is created if there is none.
 *
 * Without `--data`, it prints the same id until that key has joined a swarm.
 *
 * @throws PEER_KEY_*, DAEMON_*
 */
export async function key(flags: KeyFlags, print: (line: string) => void): Promise<void> {
  const data = flags.data ?? (await chooseStateDirectory({ kind: 'join', address: '' }, { isPeek: true }))
  await makeStateDirectory(data)
  const hadKey = hasIdentity(data)
  const { peer } = await openKey(data, silentLog)
  const exposure = await findExposure(keyPath(data))
  if (exposure) console.error(`warning: ${exposure.message}`)
  if (flags.json) return print(JSON.stringify({ peer, data, key: keyPath(data) }))
  print(`peer   ${peer} (send this id to the founder, for init --admit or membership.peers)`)
  print(`key    ${keyPath(data)} (back it up, and keep it secret)`)
  if (hadKey)
    print('note   this key already existed. For another member on this machine, pass another --data')
  const directory = flags.data === undefined ? [] : ['--data', data]
  const isForStudy = resolve(data) === resolve(studyDirectory)
  const next = isForStudy ? ['study', 'up', '--help'] : ['up', '--join', 'INVITATION', ...directory]
  print(`next   ${medoidCommand(...next)}`)
}
