/** A joiner that a signed fact stops says so, because the founder would wait for it without knowing why. */
import { timeoutSignal } from '../../peer/base/own-time.ts'
import type { Host } from '../../peer/host/host.ts'
import { maxStrangers } from '../../peer/limits/connections.ts'
import { fetchDocument } from '../../peer/membership/admission-client.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { printable } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'

export async function tellOfOtherFact({ node }: Host, address: string, otherFact: string): Promise<void> {
  await fetchDocument(node, { address, otherFact, signal: timeoutSignal(3_000) }).catch(() => {})
}

/** Logs why a joiner stays away. Anybody can claim that, so the lines are bounded, and name only signed facts. */
export function stoppedJoinerLog({ scriptModel, membership }: SwarmSettings, log: Log) {
  const logged = new Set<string>()
  return (peer: string, fact: string): void => {
    const isHeard = membership.peers.includes(peer) || logged.size < maxStrangers
    if (!isHeard || logged.has(peer + fact) || !Object.hasOwn(scriptModel?.facts ?? {}, fact)) return
    logged.add(peer + fact)
    log.warn(
      `${peer} says that it cannot join: its script and the founder's differ in the fact "${printable(fact)}". Agree on the value with its operator.`,
    )
  }
}
