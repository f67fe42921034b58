/** Sends this member's latest model to members that return. */
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { fileFrameBytes } from '../../peer/limits/requests.ts'
import { type BytesOrFile, readBytes } from '../../util/stored-data.ts'
import { bytesOf, declareFrozen } from '../../util/typed-array.ts'
import { stepBytes } from './handover.ts'
import { knownDigestOf } from './model-digest.ts'
import type { StepModel } from './model-source.ts'

export interface ServedModelsOptions {
  readonly latest: () => StepModel | undefined
}

interface Snapshot {
  readonly step: Step
  readonly digest: string | undefined
  readonly parts: readonly BytesOrFile[]
}

export class ServedModels {
  readonly #options: ServedModelsOptions
  /**
   * The model that each member has begun to download. It outlasts its round, in case the connection breaks.
   *
   * It is kept for up to eight rounds.
   */
  readonly #begun = new Map<PeerId, Snapshot>()

  constructor(options: ServedModelsOptions) {
    this.#options = options
  }

  /**
   * Yields the step, the parameters and the optimiser's state, from `offset` on. Yields nothing to refuse.
   *
   * A member sends its model as often as it is asked, because an honest site may restart at any time. All uploads to
   * one member share one connection, so an attacker that feigns returns takes only the share of the uplink that the
   * deadlines allow for. A relayed attacker also takes from its relay's share.
   *
   * @param digest that of an attested model. @default the latest model
   */
  *read(peer: PeerId, offset: number, digest?: string): Generator<Uint8Array, void> {
    const model = this.#options.latest()
    // Neither the initial model nor a blend is the result of a round, so no member must train on from it.
    if (model === undefined || model.step === 0 || model.isBlend)
      throw new Error('this member has no trained model yet')
    const { parts = [] } = this.#snapshotFor(peer, model, digest) ?? {}
    let start = 0
    for (const part of parts) {
      for (let from = Math.max(0, offset - start); from < part.byteLength; from += fileFrameBytes)
        yield readBytes(part, from, from + fileFrameBytes)
      start += part.byteLength
    }
  }

  /** Frees the models for which `isDone` holds. */
  release(isDone: (peer: PeerId, step: Step) => boolean): void {
    for (const [peer, { step }] of this.#begun) if (isDone(peer, step)) this.#begun.delete(peer)
  }

  #snapshotFor(peer: PeerId, model: StepModel, digest: string | undefined): Snapshot | undefined {
    if (digest === undefined) return snapshotOf(model, digest)
    if (digest === knownDigestOf(model)) this.#begun.set(peer, snapshotOf(model, digest))
    const begun = this.#begun.get(peer)
    return begun?.digest === digest ? begun : undefined
  }
}

function snapshotOf({ step, parameters, optimiserState }: StepModel, digest: string | undefined): Snapshot {
  declareFrozen(parameters)
  const header = Buffer.alloc(stepBytes)
  header.writeUInt32LE(step)
  return { step, digest, parts: [header, bytesOf(parameters), ...(optimiserState?.share() ?? [])] }
}
