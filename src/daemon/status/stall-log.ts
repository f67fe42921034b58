/** Logs the beginning and the end of a stall. */

import type { PeerId, Step } from '../../messaging/mesh.ts'
import type { AddressBook } from '../../peer/membership/admission-frames.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'

interface Waiting {
  readonly step: Step
  readonly waitingFor: readonly string[]
  readonly stalled: boolean
  readonly quorum?: number
}

/** Going on without a member is final, so the log does not suggest it while a machine may only be rebooting. */
const adviceDelayMs = 5 * 60_000

/**
 * Returns a function that logs when the swarm stalls and when it continues.
 *
 * @param self is never named as missing, although a wait lists it until it has read its own message
 * @param usual the number of members that must answer before a step can end, unless the exchange names its quorum
 * @param unreached returns the addresses at which this peer dials the members that are not connected
 * @param advice returns how to go on without the missing members, or undefined if this peer no longer waits for them
 */
export function stallLogger(
  log: Log,
  self: PeerId,
  usual: number,
  unreached: () => AddressBook = () => ({}),
  advice: () => string | undefined = () => undefined,
): (waiting: Waiting) => void {
  let wasStalled = false
  let adviceTimer: NodeJS.Timeout | undefined
  const advise = () => {
    const wayOn = advice()
    if (wayOn !== undefined) log.warn(wayOn)
  }
  return ({ step, waitingFor, stalled, quorum: least = usual }) => {
    if (stalled && !wasStalled) {
      const missing = shorten(waitingFor.filter((peer) => peer !== self))
      const [text, fields] = logLineOf(daemonError({ code: 'DAEMON_STALLED', step, missing, least }))
      log.warn(text + adviceOn(unreached()), fields)
      adviceTimer = setTimeout(advise, adviceDelayMs).unref()
    }
    if (wasStalled && !stalled) {
      clearTimeout(adviceTimer)
      log.info('the swarm goes on', { step })
    }
    wasStalled = stalled
  }
}

/** The log cuts a line after 1,024 characters, which more members with their names would fill. */
const maxNamed = 12

function shorten(texts: readonly string[]): readonly string[] {
  if (texts.length <= maxNamed) return texts
  return [...texts.slice(0, 3), `and ${texts.length - 3} more (see medoid status)`]
}

/** The addresses come last, because a long line is cut. */
function adviceOn(unreached: AddressBook): string {
  const tried = Object.entries(unreached).map(
    ([peer, all]) =>
      `${peer} at ${all.map((one) => one.replace(/\/p2p\/.*/, '')).join(', ') || 'no address'}`,
  )
  if (tried.length === 0) return ''
  return ` If a member has moved, restart this member with --join and that member's new address, and without --swarm. Tried: ${shorten(tried).join('; ')}`
}
