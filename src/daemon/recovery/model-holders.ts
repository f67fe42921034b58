/** The other members as the sources of a state transfer: what they attest, and the models that they send. */
import type { Clock, PeerId } from '../../messaging/mesh.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import type { AskForAttestation, AttestationAnswer } from '../../peer/services/attestations.ts'
import type { FetchFile } from '../../peer/services/member-files.ts'
import { withChildSignal } from '../../util/signal.ts'
import { decodeModel, modelBytes, stepBytes } from './handover.ts'
import type { ModelDownload } from './model-download.ts'
import type { Attestation, StepModel } from './model-source.ts'
import { pollMembers } from './poll-members.ts'

export interface ModelHolders {
  /** Returns the other members that are connected. */
  connected(): readonly PeerId[]
  /** Returns undefined if the member disconnects, or is still loading. */
  attest(peer: PeerId, signal: AbortSignal): Promise<Attestation | undefined>
  /**
   * Downloads the rest of an `attested` model, or else the model that the member holds by now. Returns undefined if the
   * member refuses, or if the model is invalid.
   */
  fetch(
    peer: PeerId,
    signal: AbortSignal,
    attested?: { readonly digest: string; readonly download: ModelDownload },
  ): Promise<StepModel | undefined>
}

export interface ModelHoldersOptions {
  readonly peers: readonly PeerId[]
  readonly connected: () => Pick<ReadonlySet<PeerId>, 'has'>
  readonly greeter: Pick<Greeter, 'states'>
  readonly ask: AskForAttestation
  readonly fetchFile: FetchFile
  /** The number of values in a model. */
  readonly dimension: number
  /** The number of vectors in the state of the server optimiser. @default 0 */
  readonly stateVectors?: number
  readonly clock: Clock
}

type Reply = AttestationAnswer & { readonly isRefused?: true }

export function modelHolders(options: ModelHoldersOptions): ModelHolders {
  const { peers, greeter, ask, fetchFile, dimension, stateVectors, clock } = options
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
      decide: (replies) => replies.get(peer) ?? (options.connected().has(peer) ? undefined : {}),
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
    connected() {
      const connected = options.connected()
      return peers.filter((peer) => connected.has(peer))
    },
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
    async fetch(peer, signal, attested) {
      if (attested === undefined)
        return decodeModel(await fetchFile(peer, { ...file, signal }), dimension, stateVectors)
      const { digest, download } = attested
      await fetchFile(peer, {
        ...file,
        sink: download,
        digest: resuming.has(peer) ? digest : undefined,
        signal,
      })
      return download.model()
    },
  }
}
