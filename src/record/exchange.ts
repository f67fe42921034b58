/**
 * Members exchange their statements. A call carries the caller's statement, and the answer the receiver's, if it has
 * one. A call to a member of an earlier release fails at once.
 */
import * as z from 'zod'
import type { Milliseconds, PeerId } from '../mesh/mesh.ts'
import { timeoutSignal } from '../peer/base/own-time.ts'
import type { Host } from '../peer/host/host.ts'
import { callTimeoutMs, maxStatementBytes, statementGraceMs } from '../peer/limits.ts'
import { type Sharing, shareWithMembers } from '../peer/services/share-with-members.ts'
import { type DsseEnvelope, envelopeSchema, openEnvelope, signerOf } from './envelope.ts'
import { parseStatement, type RunId, type Statement } from './statement.ts'

const message = z.object({ envelope: envelopeSchema.optional() })
export const statementProtocol = {
  name: 'statement',
  request: message,
  answer: message,
  maxBytes: maxStatementBytes,
} as const

export class StatementExchange {
  /** The latest valid statement of each signer, this peer included. */
  readonly statements = new Map<PeerId, Statement>()
  readonly envelopes = new Map<PeerId, DsseEnvelope>()
  readonly #host: Host
  readonly #run: RunId
  readonly #maxAttackers: () => number
  readonly #sharing: Sharing

  constructor(host: Host, run: RunId, maxAttackers: () => number) {
    this.#host = host
    this.#run = run
    this.#maxAttackers = maxAttackers
    this.#sharing = shareWithMembers(host, statementProtocol, {
      valueFor: () => ({ envelope: this.envelopes.get(host.self) }),
      onValue: (peer, { envelope }) => this.add(envelope, peer),
    })
  }

  serve(): Promise<void> {
    return this.#sharing.serve()
  }

  /** Keeps an envelope if `from` has signed it, and it holds a statement about this run. Returns whether it did. */
  add(envelope: DsseEnvelope | undefined, from: PeerId): boolean {
    if (envelope === undefined || signerOf(envelope) !== from) return false
    const statement = parseStatement(openEnvelope(envelope) ?? '', this.#run)
    if (statement === undefined) return false
    this.statements.set(from, statement)
    this.envelopes.set(from, envelope)
    return true
  }

  /** Calls each connected member that lacks this peer's statement, or whose statement this peer lacks. */
  send(): void {
    if (!this.envelopes.has(this.#host.self)) return
    this.#sharing.changed()
    for (const peer of this.connected().keys()) if (!this.envelopes.has(peer)) this.#sharing.ask(peer)
  }

  /** Sends, and waits for the answers and for the members that are `isAwaited`. The last f get only a short time. */
  async settle(
    signal: AbortSignal,
    isAwaited = (_: PeerId) => false,
    limitMs: Milliseconds = callTimeoutMs,
  ): Promise<void> {
    this.send()
    const limit = AbortSignal.any([signal, timeoutSignal(limitMs)])
    await this.#sharing.settled(limit, { isAwaited, except: this.#maxAttackers() })
    await this.#sharing.settled(AbortSignal.any([limit, timeoutSignal(statementGraceMs)]), { isAwaited })
    signal.throwIfAborted()
  }

  connected() {
    return this.#sharing.connected()
  }
}
