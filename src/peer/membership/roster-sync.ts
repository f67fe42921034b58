/**
 * Sends roster changes and this member's votes to the other members. A transfer starts after each new change or vote,
 * and whenever a member connects. Removed members get the changes too, so that they learn of their removal. Nothing is
 * sent before the first change or vote.
 *
 * A request (->) is empty, or carries an approved change, or carries votes. All get the same kind of answer (<-):
 *
 *     -> {}  or  {"proven":{"change":{...},"signatures":[...]}}  or  {"votes":[...]}
 *     <- {"roster":"<the digest of the receiver's roster>"}
 */

import type { Connection } from '@libp2p/interface'
import * as z from 'zod'
import { toHex } from '../../util/digest.ts'
import { timeoutSignal } from '../base/own-time.ts'
import type { Host } from '../host/host.ts'
import { maxChangeBytes } from '../limits/membership.ts'
import { call, serveCalls } from './json-call.ts'
import { MemberSender } from './member-sender.ts'
import { provenChangeSchema, votesSchema } from './roster-change.ts'
import { hasMember } from './roster-history.ts'
import type { RosterVotes } from './roster-votes.ts'
import { digestSchema } from './swarm-document.ts'

export const rosterProtocol = {
  name: 'roster',
  request: z.strictObject({ proven: provenChangeSchema.optional(), votes: votesSchema.optional() }),
  answer: z.strictObject({ roster: digestSchema }),
  maxBytes: maxChangeBytes,
} as const

export class RosterSync {
  readonly #host: Host
  readonly #votes: RosterVotes
  readonly #sender: MemberSender
  #hasNews = false

  constructor(host: Host, votes: RosterVotes) {
    this.#host = host
    this.#votes = votes
    const { history } = votes
    this.#sender = new MemberSender(host, {
      isReceiver: (peer) =>
        this.#hasNews && (hasMember(history.current, peer) || history.current.removed.has(peer)),
      deliver: (connection) => this.#send(connection),
    })
  }

  async open(): Promise<void> {
    await serveCalls(this.#host, rosterProtocol, ({ proven, votes }, peer) => {
      if (proven !== undefined) this.#votes.takeChange(proven)
      if (votes !== undefined) this.#votes.takeVotes(peer, votes)
      return { roster: this.#digest() }
    })
  }

  /** Brings the connected members up to date. Call it when the roster or this member's votes have changed. */
  updateAll(): void {
    this.#hasNews ||= this.#votes.own.length > 0 || this.#votes.history.current.latest.length > 0
    this.#sender.updateAll()
  }

  /** Resolves when the transfers that are under way have ended, or after `timeoutMs`. */
  flush(timeoutMs: number): Promise<void> {
    return this.#sender.settled(timeoutSignal(timeoutMs))
  }

  close(): void {
    this.#sender.close()
  }

  /**
   * Sends the roster changes and then this member's votes, and returns whether all were delivered. The order matters:
   * the receiver can accept a vote only once it has the roster that the vote refers to.
   */
  async #send(connection: Connection): Promise<boolean> {
    let result = await call(connection, rosterProtocol, {})
    for (const proven of this.#votes.history.changes)
      if (result.kind === 'answered' && result.answer.roster !== this.#digest())
        result = await call(connection, rosterProtocol, { proven })
    if (result.kind === 'answered')
      result = await call(connection, rosterProtocol, { votes: [...this.#votes.own] })
    return result.kind === 'answered'
  }

  #digest(): string {
    return toHex(this.#votes.history.current.digest)
  }
}
