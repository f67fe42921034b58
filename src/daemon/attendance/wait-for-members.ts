/**
 * The wait before a run that may start without some of its listed members. The roster always has all of them, so an
 * absent member is only a silent one.
 *
 * A member starts as soon as one of these holds:
 * - All members are here.
 * - All but f are here, and `membership.waitForAbsentMs` has passed on its own clock since it first saw so many.
 * - More than f members have started, so one of them is honest. It first connects to the members that they have seen.
 *
 * So the first honest member to start has seen all members, or has waited the whole time. Neither the founder nor f
 * attackers can shorten the wait, and a member that arrives meanwhile does not prolong it.
 */
import type { Member, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { systemClock } from '../../peer/base/system.ts'
import { confirmedAbsent } from '../../results/record/attendance.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { withChildSignal } from '../../util/signal.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import type { AttendanceFile } from './attendance-file.ts'
import type { StartNotes } from './start-notes.ts'

export interface MemberWaitOptions {
  /** The swarm under the current roster. */
  readonly swarm: ResolvedSwarm
  readonly self: PeerId
  readonly members: readonly Member[]
  readonly notes: StartNotes
  readonly file: AttendanceFile
  readonly tracker: StatusTracker
  readonly signal: AbortSignal
}

/** A restart repeats at most this much of the wait. */
const saveEveryMs: Milliseconds = 10_000

/** How long a member that follows others into the run tries to reach the members that were there for them. */
const connectingMs: Milliseconds = 15_000

/** Resolves when this member may start, and returns the members that are not here. */
export async function waitForMembers(options: MemberWaitOptions): Promise<PeerId[]> {
  const { swarm, self, members, notes, file, tracker, signal } = options
  const { waitForAbsentMs = 0 } = swarm.settings.membership
  const { f } = swarm.settings
  const peers = members.map(({ peer }) => peer)
  let followAt: Milliseconds | undefined
  /** The time at which the wait would have begun without restarts. */
  let since: Milliseconds | undefined
  for (;;) {
    signal.throwIfAborted()
    const now = systemClock.now()
    const absent = peers.filter((peer) => !notes.isHere(peer))
    const areEnough = absent.length <= f
    if (areEnough) since ??= now - file.current.waitedMs
    const waitedMs = since === undefined ? file.current.waitedMs : Math.min(now - since, waitForAbsentMs)
    const leftMs = waitForAbsentMs - waitedMs
    if (absent.length === 0 || (areEnough && leftMs <= 0)) return absent
    const lists = notes.listsOf(peers)
    if (lists.length > f) followAt ??= now + connectingMs
    const missedByOthers = confirmedAbsent(lists, f)
    // Members may have left since the start, so a latecomer is content with enough of them.
    const hasReachedOthers = missedByOthers.includes(self)
      ? areEnough
      : absent.every((peer) => missedByOthers.includes(peer))
    if (followAt !== undefined && (now >= followAt || hasReachedOthers)) return absent

    tracker.setGathered(members.length - absent.length, absent, areEnough ? now + leftMs : undefined)
    if (waitedMs - file.current.waitedMs >= saveEveryMs) void file.update({ waitedMs })
    const pauseMs = Math.min(saveEveryMs, leftMs || saveEveryMs, (followAt ?? Number.POSITIVE_INFINITY) - now)
    await nextChangeWithin(pauseMs, notes, signal)
  }
}

/**
 * Resolves once 2f + 1 members have started, this one included. More than f of them are honest, so all others follow.
 * Without this wait, an attacker could show itself to one member only. That member would use up `limits.readyTimeoutMs`
 * while the others still wait, and then pull them into the first round before the slowest is ready.
 *
 * Every honest member starts within the whole wait, so this one lasts no longer. A latecomer does not wait at all.
 */
export async function waitForFollowers(
  options: MemberWaitOptions,
  isLatecomer: () => boolean,
): Promise<void> {
  const { swarm, members, notes, signal } = options
  const { f, membership } = swarm.settings
  const peers = members.map(({ peer }) => peer)
  const needed = Math.min(2 * f + 1, peers.length - f)
  const until = systemClock.now() + (membership.waitForAbsentMs ?? 0)
  while (notes.listsOf(peers).length + 1 < needed && !isLatecomer() && systemClock.now() < until)
    await nextChangeWithin(until - systemClock.now(), notes, signal)
}

async function nextChangeWithin(ms: Milliseconds, notes: StartNotes, parent: AbortSignal): Promise<void> {
  await withChildSignal(parent, (signal) =>
    Promise.race([notes.nextChange(signal), systemClock.sleep(ms, { signal })]),
  )
  parent.throwIfAborted()
}
