/**
 * Detects two processes that use the same key. Such processes would sign different messages under the same tag.
 *
 * If this peer has several connections to one member, it asks on each connection which process is there. If two
 * different processes answer, it warns the newer process. A restart causes no false alarm, because the old
 * connection does not answer.
 *
 *     -> {"isDuplicate":false}
 *     <- {"process":"<random>","ageMs":1200}
 */
import { randomUUID } from 'node:crypto'
import type { Connection } from '@libp2p/interface'
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { systemClock } from '../base/system.ts'
import type { Host } from '../host/host.ts'
import { lastPauseMs } from '../limits/requests.ts'
import { answerOf, call, serveCalls } from './json-call.ts'

export const processProtocol = {
  name: 'process',
  request: z.strictObject({ isDuplicate: z.boolean() }),
  answer: z.strictObject({ process: z.uuid(), ageMs: z.number() }),
  maxBytes: 128,
} as const

export interface DuplicateKeyOptions {
  /** Returns how many of the current members may be attackers. */
  readonly maxAttackers: () => number
  /** Called when more than `maxAttackers()` members report an older process with this peer's key. */
  readonly onDuplicate: () => void
  readonly signal: AbortSignal
}

export async function watchDuplicateKeys(
  host: Host,
  { maxAttackers, onDuplicate, signal }: DuplicateKeyOptions,
): Promise<void> {
  const process = randomUUID()
  const startedAt = systemClock.now()
  const witnesses = new Set<PeerId>()
  await serveCalls(host, processProtocol, ({ isDuplicate }, peer) => {
    if (isDuplicate) witnesses.add(peer)
    if ([...witnesses].filter((witness) => host.gater.isMember(witness)).length > maxAttackers())
      onDuplicate()
    return { process, ageMs: systemClock.now() - startedAt }
  })
  const check = async (connection: Connection) => {
    const { remotePeer } = connection
    if (!host.gater.isMember(remotePeer.toString())) return
    const others = host.node.getConnections(remotePeer).filter((other) => other !== connection)
    await Promise.all(others.map((other) => compare(connection, other, signal)))
  }
  host.node.addEventListener('connection:open', ({ detail }) => void check(detail))
  for (const connection of host.node.getConnections()) void check(connection)
}

/**
 * Finds out whether two connections with the same peer id lead to different processes. If so, tells the newer process
 * that it is a duplicate. Retries while both connections are open, because a process does not answer during its
 * startup.
 */
async function compare(a: Connection, b: Connection, signal: AbortSignal): Promise<void> {
  const ask = async (connection: Connection) => {
    const answer = answerOf(await call(connection, processProtocol, { isDuplicate: false }))
    return answer && { process: answer.process, startedAt: systemClock.now() - answer.ageMs }
  }
  let newer: Connection | undefined
  while (a.status === 'open' && b.status === 'open' && !signal.aborted) {
    const [first, second] = await Promise.all([ask(a), ask(b)])
    if (first !== undefined && second !== undefined) {
      if (first.process === second.process) return
      newer ??= first.startedAt > second.startedAt ? a : b
      if (answerOf(await call(newer, processProtocol, { isDuplicate: true }))) return
    }
    await systemClock.sleep(lastPauseMs, { signal })
  }
}
