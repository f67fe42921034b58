/** The other members as the sources of a state transfer: what they attest, and the models that they send. */

import type { PeerId } from '../../messaging/mesh.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import type { AttestationAnswer } from '../../peer/services/attestations.ts'
import type { Attestation } from '../../peer/services/claims.ts'
import type { FetchFile } from '../../peer/services/member-files.ts'
import { pollMembers } from '../../peer/services/poll-members.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { withChildSignal } from '../../util/signal.ts'
import { modelBytes, stepBytes } from './handover.ts'
import { ModelDownload, type ModelRoomOptions } from './model-download.ts'
import type { StepModel } from './model-source.ts'

export interface ModelHolders {
  /** Returns the other members that are connected. */
  connected(): readonly PeerId[]
  /** Returns undefined if the member disconnects, or is still loading. */
  attest(peer: PeerId, signal: AbortSignal): Promise<Attestation | undefined>
  /**
   * Continues a download that has `begun`, or else fetches the model that the member holds by now. Returns undefined if
   * the member refuses, or if the model is invalid.
   */
  fetch(peer: PeerId, signal: AbortSignal, begun?: BegunDownload): Promise<StepModel | undefined>
}

export interface BegunDownload {
  /** Undefined for a final model, which needs no name because it does not change. */
  readonly digest: string | undefined
  readonly download: ModelDownload
}

export interface ModelHoldersOptions
  extends Pick<Witnesses, 'ask' | 'isConnected' | 'clock'>,
    ModelRoomOptions {
  readonly peers: readonly PeerId[]
  readonly greeter: Pick<Greeter, 'states'>
  readonly fetchFile: FetchFile
}

type Reply = AttestationAnswer & { readonly isRefused?: true }

export function modelHolders(options: ModelHoldersOptions): ModelHolders {
  const { peers, greeter, ask, isConnected, fetchFile, dimension, stateVectors, clock } = options
  const file = { name: 'latest-model', maxBytes: modelBytes(dimension, stateVectors) } as const
  /** The members that can continue a download. */
  const resuming = new Set<PeerId>()
  /** Repeats failed calls while the member is connected. */
  const askUntilAnswered = async (peer: PeerId, signal: AbortSignal, ifUnsupported?: Reply) => {
    const reply = await pollMembers<Reply, Reply>({
      peers: [peer],
      ask,
      ifUnsupported,
      isFinal: () => true,
      decide: (replies) => replies.get(peer) ?? (isConnected(peer) ? undefined : {}),
      clock,
      signal,
    })
    if (reply.unawareStep !== undefined) resuming.add(peer)
    return reply
  }
  const askOrBeRefused = (peer: PeerId, signal: AbortSignal) =>
    askUntilAnswered(peer, signal, { isRefused: true })
  const attestByFile = async (peer: PeerId, signal: AbortSignal): Promise<Attestation | undefined> => {
    const part = { bytes: new Uint8Array(stepBytes), length: 0, end: stepBytes }
    const bytes = await fetchFile(peer, { ...file, part, signal })
    const { model, isRefused } = await askOrBeRefused(peer, signal)
    return isRefused ? { step: Buffer.from(bytes).readUInt32LE(), digest: undefined } : model
  }
  return {
    connected: () => peers.filter(isConnected),
    async attest(peer, signal) {
      // Only a hello shows that a member without attestations takes part in this run.
      const isGreeted = greeter.states.get(peer)?.isGreeted
      const { model, isRefused } = await askOrBeRefused(peer, signal)
      if (!isRefused || !isGreeted) return model
      // A member that is restarting refuses the call too. Its file may never come, because a member serves neither the
      // initial model nor a blend.
      return withChildSignal(signal, (signal) =>
        Promise.race([attestByFile(peer, signal), askUntilAnswered(peer, signal).then(({ model }) => model)]),
      )
    },
    async fetch(peer, signal, begun) {
      const { digest, download: sink = new ModelDownload({ dimension, stateVectors }) } = begun ?? {}
      const isFinal = begun !== undefined && digest === undefined
      await fetchFile(peer, {
        ...file,
        sink,
        digest: resuming.has(peer) ? digest : undefined,
        isFinal,
        // Nobody trains on from a final model, so the optimiser's state behind it is not needed.
        end: isFinal ? modelBytes(dimension) : undefined,
        signal,
      })
      return digest === undefined ? sink.finiteModel() : sink.model()
    },
  }
}
