import type { ServerOptimiserState } from '../../../agreement/step-report.ts'
import type { BytesOrFile } from '../../../util/stored-data.ts'
import type { RoundStore } from '../round-store.ts'

type Owner = Pick<RoundStore, 'share' | 'release'>

/** The optimiser's state in the places of a store. A new state takes the positions' spare place, and frees the old one. */
export class StoredOptimiserState implements ServerOptimiserState {
  #vectors: readonly BytesOrFile[]
  #owner: Owner | undefined

  /** @param owner the store that will reuse the vectors' places */
  constructor(vectors: readonly BytesOrFile[], owner?: Owner) {
    this.#vectors = vectors
    this.#owner = owner
  }

  get vectors(): readonly BytesOrFile[] {
    return this.#vectors
  }

  share(): readonly BytesOrFile[] {
    const owner = this.#owner
    return owner ? this.#vectors.map((bytes) => owner.share({ bytes })) : this.#vectors
  }

  /** Keeps the state without its store, whose memory can then be freed. */
  detach(): void {
    this.#vectors = this.share()
    this.#owner = undefined
  }

  /** Lets the store overwrite the vectors, unless they are shared. */
  release(): void {
    for (const bytes of this.#vectors) this.#owner?.release({ bytes })
  }
}
