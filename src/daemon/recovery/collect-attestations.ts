/**
 * Asks the members which models they hold, until enough have answered. Every connected member gets the grace period, so
 * members that resume together choose from the same answers.
 */

import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import type { Attestation, Attestations } from '../../peer/services/claims.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { withChildSignal } from '../../util/signal.ts'
import type { ModelHolders } from './model-holders.ts'

export interface AttestationOptions
  extends Pick<Witnesses, 'self' | 'trainers' | 'quorum' | 'graceMs' | 'clock'> {
  readonly holders: Pick<ModelHolders, 'connected' | 'attest'>
  /** Called repeatedly while this member waits for the answers of `missing`. It may throw to end the wait. */
  readonly onMissing: (missing: readonly PeerId[], lacksQuorum: boolean) => void
  readonly signal: AbortSignal
}

/** The numbers of training members that have not answered. */
export interface Unanswered {
  readonly connected: number
  readonly absent: number
}

/** Returns how long to wait for further answers, counted from the time at which the quorum was reached. */
export type WaitMsFor = (attestations: Attestations, unanswered: Unanswered) => Milliseconds

/** Returns the attestations of all members that have answered, including `own`. */
export function collectAttestations(
  own: Attestation,
  waitMsFor: WaitMsFor,
  options: AttestationOptions,
): Promise<Attestations> {
  const { self, holders, trainers, quorum, graceMs, onMissing, clock } = options
  const answers = new Map([[self, { model: own }]])
  const asking = new Map<PeerId, Promise<void>>()
  const ask = async (peer: PeerId, signal: AbortSignal) => {
    const answer = await holders.attest(peer, signal).catch(() => undefined)
    asking.delete(peer)
    if (answer !== undefined) answers.set(peer, { model: answer })
  }
  return withChildSignal(options.signal, async (signal) => {
    let quorumSince: Milliseconds | undefined
    for (;;) {
      const pause = clock.sleep(graceMs, { signal })
      for (const peer of holders.connected()) if (!asking.has(peer)) asking.set(peer, ask(peer, signal))
      await Promise.race([Promise.all(asking.values()), pause])
      signal.throwIfAborted()

      const connected = holders.connected()
      for (const peer of answers.keys()) if (peer !== self && !connected.includes(peer)) answers.delete(peer)
      const missing = trainers.filter((peer) => !answers.has(peer))
      const hasQuorum = trainers.length - missing.length >= quorum
      quorumSince = hasQuorum ? (quorumSince ?? clock.now()) : undefined
      const absent = missing.filter((peer) => !connected.includes(peer)).length
      const waitMs = waitMsFor(answers, { connected: missing.length - absent, absent })
      if (quorumSince !== undefined && clock.now() - quorumSince >= waitMs) return answers
      onMissing(missing, !hasQuorum)
      await pause
    }
  })
}
