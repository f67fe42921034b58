/** Asks the members which models they hold, until enough have answered. */
import type { Clock, Milliseconds, PeerId } from '../../mesh/mesh.ts'
import { withChildSignal } from '../../util/signal.ts'
import type { Attestation, ModelHolders } from './model-holders.ts'

export interface AttestationOptions {
  readonly self: PeerId
  readonly holders: Pick<ModelHolders, 'connected' | 'attest'>
  /** The members whose attestations count. An evaluator must not shape the model. */
  readonly trainers: readonly PeerId[]
  /** The number of `trainers` that must answer, this member included. Training cannot go on with fewer. */
  readonly quorum: number
  /** Every connected member gets this long to answer. So members that resume together choose from the same answers. */
  readonly graceMs: Milliseconds
  /** How long to wait for a connected member whose answer could lead to a newer model. */
  readonly patienceMs: Milliseconds
  /** Called repeatedly while this member waits for the answers of `missing`. */
  readonly onMissing: (missing: readonly PeerId[], lacksQuorum: boolean) => void
  readonly clock: Clock
  readonly signal: AbortSignal
}

export type Attestations = ReadonlyMap<PeerId, Attestation>

/** Whether the choice of a model stands, whatever `awaited` further members answer. */
export type IsSettled = (attestations: Attestations, awaited: number) => boolean

/** Returns the attestations of all members that have answered, including `own`. */
export function collectAttestations(
  own: Attestation,
  isSettled: IsSettled,
  options: AttestationOptions,
): Promise<Attestations> {
  const { self, holders, trainers, quorum, graceMs, patienceMs, onMissing, clock } = options
  const answers = new Map([[self, own]])
  const asking = new Map<PeerId, Promise<void>>()
  const ask = async (peer: PeerId, signal: AbortSignal) => {
    const answer = await holders.attest(peer, signal).catch(() => undefined)
    asking.delete(peer)
    if (answer !== undefined) answers.set(peer, answer)
  }
  return withChildSignal(options.signal, async (signal) => {
    let quorumSince: Milliseconds | undefined
    for (;;) {
      const pause = clock.sleep(graceMs, { signal })
      for (const peer of holders.connected()) {
        // A member of an earlier release begins to send its whole model for each answer, so it is asked once.
        const isOlder = answers.has(peer) && answers.get(peer)?.digest === undefined
        if (!asking.has(peer) && !isOlder) asking.set(peer, ask(peer, signal))
      }
      await Promise.race([Promise.all(asking.values()), pause])
      signal.throwIfAborted()

      const connected = holders.connected()
      for (const peer of answers.keys()) if (peer !== self && !connected.includes(peer)) answers.delete(peer)
      const missing = trainers.filter((peer) => !answers.has(peer))
      const hasQuorum = trainers.length - missing.length >= quorum
      quorumSince = hasQuorum ? (quorumSince ?? clock.now()) : undefined
      const awaited = missing.filter((peer) => connected.includes(peer))
      if (hasQuorum && (awaited.length === 0 || isSettled(answers, awaited.length))) return answers
      if (quorumSince !== undefined && clock.now() - quorumSince >= patienceMs) return answers
      onMissing(hasQuorum ? awaited : missing, !hasQuorum)
      await pause
    }
  })
}
