/** The other members as the sources of a state transfer: what they attest, and the models that they send. */

import type { PeerId } from '../../messaging/mesh.ts'
import type { AttestationAnswer } from '../../peer/services/attestations.ts'
import type { Attestation } from '../../peer/services/claims.ts'
import type { FetchFile } from '../../peer/services/member-files.ts'
import { pollMembers } from '../../peer/services/poll-members.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { modelBytes } from './handover.ts'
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
  readonly fetchFile: FetchFile
}

export function modelHolders(options: ModelHoldersOptions): ModelHolders {
  const { peers, ask, isConnected, fetchFile, dimension, stateVectors, clock } = options
  const file = { name: 'latest-model', maxBytes: modelBytes(dimension, stateVectors) } as const
  return {
    connected: () => peers.filter(isConnected),
    async attest(peer, signal) {
      const { model } = await pollMembers<AttestationAnswer, AttestationAnswer>({
        peers: [peer],
        ask,
        isFinal: () => true,
        decide: (answers) => answers.get(peer) ?? (isConnected(peer) ? undefined : {}),
        clock,
        signal,
      })
      return model
    },
    async fetch(peer, signal, begun) {
      const { digest, download: sink = new ModelDownload({ dimension, stateVectors }) } = begun ?? {}
      const isFinal = begun !== undefined && digest === undefined
      await fetchFile(peer, {
        ...file,
        sink,
        digest,
        isFinal,
        // Nobody trains on from a final model, so the optimiser's state behind it is not needed.
        end: isFinal ? modelBytes(dimension) : undefined,
        signal,
      })
      return digest === undefined ? sink.finiteModel() : sink.model()
    },
  }
}
