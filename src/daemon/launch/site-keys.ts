/** Asks a member for its swarm's settings before it is known with which of this site's keys the peer will join. */

import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { Host } from '../../peer/host/host.ts'
import type { Identity } from '../../peer/identity.ts'
import { type FetchDocumentOptions, fetchDocument } from '../../peer/membership/admission-client.ts'
import type { SwarmDocument } from '../../peer/membership/swarm-document.ts'
import { stateRoot } from '../../settings/choices.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { readKey } from '../state/key.ts'
import { writingDirectory } from '../state/state-directory.ts'

export const defaultDirectories = (): string[] =>
  existsSync(stateRoot) ? readdirSync(stateRoot).map((name) => join(stateRoot, name)) : []

/** Whether the member withheld the settings, because it does not know the key. */
export const isUnknownKey = (error: unknown): boolean =>
  isCodedError(error) && ['PEER_NOT_LISTED', 'PEER_NOT_A_MEMBER_YET', 'PEER_SWARM_FULL'].includes(error.code)

/** Like `fetchWithAnyKey`, with the keys in state directories. @throws PEER_KEY_* if the right key may be an unreadable one */
export async function fetchWithKeysIn(
  host: Host['node'],
  directories: readonly string[],
  options: FetchDocumentOptions,
): Promise<SwarmDocument> {
  const read = await Promise.allSettled(
    directories.map((data) => writingDirectory(data, () => readKey(data))),
  )
  const keys = read.flatMap((key) => (key.status === 'fulfilled' && key.value) || [])
  return fetchWithAnyKey(host, keys, options).catch((error) => {
    const unreadable = read.find((key) => key.status === 'rejected')
    throw unreadable !== undefined && isUnknownKey(error) ? unreadable.reason : error
  })
}

/**
 * Tries the keys in turn, and does not wait for the members' votes.
 *
 * @param host has a throwaway key
 * @throws the refusal of the first key, and the errors of `fetchDocument`
 */
export async function fetchWithAnyKey(
  host: Host['node'],
  [first, ...others]: readonly Identity[],
  options: FetchDocumentOptions,
): Promise<SwarmDocument> {
  try {
    return await fetchDocument(host, { ...options, actsFor: first ?? 'nobody' })
  } catch (error) {
    if (others.length === 0 || !isUnknownKey(error)) throw error
    return fetchWithAnyKey(host, others, options).catch((later) => {
      throw isUnknownKey(later) ? error : later
    })
  }
}
