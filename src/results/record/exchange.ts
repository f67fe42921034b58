/**
 * Members exchange their statements. A call carries the caller's statement, and the answer the receiver's, if it has
 * one.
 */
import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { timeoutSignal } from '../../peer/base/own-time.ts'
import type { Host } from '../../peer/host/host.ts'
import { callTimeoutMs } from '../../peer/limits/requests.ts'
import { maxStatementBytes, statementGraceMs } from '../../peer/limits/statements.ts'
import { answerOf, call, serveCalls } from '../../peer/membership/json-call.ts'
import { peerIdSchema } from '../../peer/membership/swarm-document.ts'
import { type Sharing, shareWithMembers } from '../../peer/services/share-with-members.ts'
import { type DsseEnvelope, envelopeSchema, openEnvelope, signerOf } from './envelope.ts'
import { parseStatement, type RunId, type Statement } from './statement.ts'

const message = z.object({ envelope: envelopeSchema.optional() })
export const statementProtocol = {
  name: 'statement',
  request: message,
  answer: message,
  maxBytes: maxStatementBytes,
} as const

/** Asks for the statement of any signer. So one member can prove to another what the absent ones have saved. */
export const recordProtocol = {
  name: 'record',
  request: z.object({ signer: peerIdSchema }),
  answer: message,
  maxBytes: maxStatementBytes,
} as const

/**
 * A member that withholds its statement delays the end by 2 s, or by 30 s if fewer than n - f statements have arrived.
 * If models must be compared, attackers can add 7 s and the time to transfer all members' models at 1 MB/s. If members
 * must sign a second time, as for batch normalisation, attackers can also make a few requests time out.
 */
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

  async serve(): Promise<void> {
    await this.#sharing.serve()
    await serveCalls(this.#host, recordProtocol, ({ signer }) => ({ envelope: this.envelopes.get(signer) }))
  }

  /**
   * Asks `holder` for the statement of `signer`, and returns it if it is valid. It replaces no statement that this peer
   * has, because the holder may pass on an outdated one.
   */
  async fetch(holder: PeerId, signer: PeerId): Promise<Statement | undefined> {
    const connection = this.connected().get(holder)
    const { envelope } = answerOf(await call(connection, recordProtocol, { signer })) ?? {}
    // This peer's own statement must describe the file that it is about to save.
    if (signer !== this.#host.self && !this.envelopes.has(signer)) this.add(envelope, signer)
    return envelope && this.#open(envelope, signer)
  }

  #open(envelope: DsseEnvelope, signer: PeerId): Statement | undefined {
    return signerOf(envelope) === signer ? parseStatement(openEnvelope(envelope) ?? '', this.#run) : undefined
  }

  /** Keeps an envelope if `from` has signed it, and it holds a statement about this run. Returns whether it did. */
  add(envelope: DsseEnvelope | undefined, from: PeerId): boolean {
    // Each statement arrives twice, in its signer's call and in the answer to this peer's call. Its size grows with n.
    if (envelope !== undefined && isDeepStrictEqual(envelope, this.envelopes.get(from))) return true
    const statement = envelope && this.#open(envelope, from)
    if (envelope === undefined || statement === undefined) return false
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

  /** Like `settle`, but waits for every answer if more than f of `signers` lack a statement, as when f are absent. */
  async collect(signal: AbortSignal, signers: readonly PeerId[], f: number): Promise<void> {
    const limit = AbortSignal.any([signal, timeoutSignal(callTimeoutMs)])
    await this.settle(signal)
    if (signers.filter((peer) => !this.statements.has(peer)).length > f) await this.#sharing.settled(limit)
    signal.throwIfAborted()
  }

  connected() {
    return this.#sharing.connected()
  }
}
