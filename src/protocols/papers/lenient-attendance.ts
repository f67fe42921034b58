/**
 * Decides when to stop waiting for a member, in protocols where each peer waits for different members.
 *
 * Normally, a peer counts the deadlines that a member misses, and stops waiting for the member after too many. But in
 * these protocols an honest member can be late through no fault of its own. For example, A waits a whole deadline for a
 * silent attacker, and so sends its next message to B too late. B should keep waiting for A.
 *
 * So the peer tells late members from silent ones. A first miss never counts. A further miss counts only if nothing at
 * all has arrived from the member since the previous miss. A's messages do arrive, although late, so B never counts A's
 * misses.
 *
 * The price: the others wait one deadline longer for a silent member, and wait at every step for a member that is
 * always slightly late.
 */
import { Attendance } from '../../messaging/deadlines/attendance.ts'
import type { WaitPolicy } from '../../messaging/exchange.ts'
import type { Mesh, PeerId, TagPattern } from '../../messaging/mesh.ts'

export class LenientAttendance extends Attendance {
  readonly #attendance: Attendance
  /** Members that missed a deadline and have sent nothing since. */
  readonly #silent = new Set<PeerId>()

  constructor(attendance: Attendance) {
    super(1)
    this.#attendance = attendance
  }

  noteMessage(peer: PeerId): void {
    this.#silent.delete(peer)
  }

  override isWaitedFor(peer: PeerId): boolean {
    return this.#attendance.isWaitedFor(peer)
  }

  override debtOf(peer: PeerId): number {
    return this.#attendance.debtOf(peer)
  }

  override recordReceived(peer: PeerId): void {
    this.noteMessage(peer)
    this.#attendance.recordReceived(peer)
  }

  override forgive(peer: PeerId): void {
    this.#attendance.forgive(peer)
  }

  override recordMissed(peer: PeerId): void {
    if (this.#silent.has(peer)) this.#attendance.recordMissed(peer)
    this.#silent.add(peer)
  }
}

/**
 * Returns a wait policy that keeps waiting for members that are merely late, and gives up only on silent ones. Any
 * message that matches `pattern` counts as a sign of life. Policies other than `synchronous` are returned unchanged.
 */
export function tolerateLateness<W extends WaitPolicy>(
  mesh: Mesh,
  pattern: TagPattern,
  wait: W,
  signal: AbortSignal,
): W {
  if (wait.policy !== 'synchronous') return wait
  const attendance = new LenientAttendance(wait.attendance)
  const listen = async () => {
    for await (const { from } of mesh.listen(pattern, { signal })) attendance.noteMessage(from)
  }
  // If listening fails, late members count as silent.
  listen().catch(() => {})
  return { ...wait, attendance }
}
