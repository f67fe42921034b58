/**
 * Decides which members an exchange waits for. A silent member makes all others wait until the deadline, so they stop
 * waiting for a member that is silent too often.
 *
 * Each missed deadline adds 1 to a member's debt, and each timely message subtracts 1/8. It takes eight timely messages
 * to offset one miss. Once the debt reaches `missLimit`, the others stop waiting for the member, but still use its
 * messages that arrive in time. A member can therefore delay at most about one exchange in nine by staying silent.
 *
 * A member that always answers just before the deadline incurs no debt; adaptive-deadline.ts handles that case.
 */
import type { PeerId } from '../mesh.ts'

const repayment = 1 / 8

export class Attendance {
  readonly #missLimit: number
  readonly #debts = new Map<PeerId, number>()

  /**
   * @param missLimit the number of consecutive missed deadlines after which the others stop waiting for a
   * member; at least 1
   */
  constructor(missLimit: number) {
    this.#missLimit = missLimit
  }

  isWaitedFor(peer: PeerId): boolean {
    return this.debtOf(peer) < this.#missLimit
  }

  debtOf(peer: PeerId): number {
    return this.#debts.get(peer) ?? 0
  }

  recordReceived(peer: PeerId): void {
    const debt = this.#debts.get(peer)
    if (debt === undefined) return
    if (debt > repayment) this.#debts.set(peer, debt - repayment)
    else this.#debts.delete(peer)
  }

  /**
   * Records that an exchange did not wait for `peer`, because its count of missed deadlines was too high. Each call
   * lowers the count by 1/8. So exchanges eventually wait for the peer again, even if it stays silent.
   *
   * Use this method only with adaptive deadlines. Otherwise a silent peer would cost the full deadline again and again.
   */
  recordSkipped(peer: PeerId): void {
    this.recordReceived(peer)
  }

  /**
   * Forgets all deadlines that `peer` has missed, so that exchanges wait for it again.
   *
   * An attacker can bring this about by pretending to restart.
   */
  forgive(peer: PeerId): void {
    this.#debts.delete(peer)
  }

  recordMissed(peer: PeerId): void {
    this.#debts.set(peer, Math.min(this.#missLimit + 1, this.debtOf(peer) + 1))
  }
}
