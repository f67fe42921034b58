/** Tells a latecomer what to do if the other members have left, as they do at the end of the run. */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { systemClock } from '../../peer/base/system.ts'
import type { RosterHistory } from '../../peer/membership/roster-history.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import type { StartNotes } from './start-notes.ts'

export interface StrandedOptions {
  readonly self: PeerId
  readonly history: RosterHistory
  readonly notes: StartNotes
  readonly tracker: StatusTracker
  readonly log: Log
  readonly signal: AbortSignal
}

/** Long enough to reach the members through relays. */
const checkEveryMs: Milliseconds = 15_000

/** Warns once if this member was missed at the start, and reaches too few members twice in a row. Ends when it trains. */
export async function warnIfStranded(options: StrandedOptions): Promise<void> {
  const { self, history, notes, tracker, log, signal } = options
  let wasStranded = false
  for (;;) {
    await systemClock.sleep(checkEveryMs, { signal })
    if (signal.aborted || tracker.isTakingPart) return
    const { members, f } = history.current
    const peers = members.map(({ peer }) => peer)
    const started = notes.listsOf(peers.filter((peer) => notes.isHere(peer))).length
    const isStranded = started <= f && notes.listsOf(peers).some((list) => list.includes(self))
    if (isStranded && wasStranded)
      return log.warn(...logLineOf(daemonError({ code: 'DAEMON_STARTED_WITHOUT', started, needed: f + 1 })))
    wasStranded = isStranded
  }
}
