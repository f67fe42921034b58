/** Logs the beginning and the end of a stall. */

import type { Step } from '../../mesh/mesh.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'

interface Waiting {
  readonly step: Step
  readonly waitingFor: readonly string[]
  readonly stalled: boolean
  readonly quorum?: number
}

/**
 * Returns a function that logs when the swarm stalls and when it continues.
 *
 * @param usual the number of members that must answer before a step can end, unless the exchange names its quorum
 */
export function stallLogger(log: Log, usual: number): (waiting: Waiting) => void {
  let wasStalled = false
  return ({ step, waitingFor, stalled, quorum: least = usual }) => {
    if (stalled && !wasStalled)
      log.warn(...logLineOf(daemonError({ code: 'DAEMON_STALLED', step, missing: waitingFor, least })))
    if (wasStalled && !stalled) log.info('the swarm goes on', { step })
    wasStalled = stalled
  }
}
