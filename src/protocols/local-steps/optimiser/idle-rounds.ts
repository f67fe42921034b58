/**
 * Recognises an idle round: one in which nobody has trained. Neither quantisation errors nor the server optimiser may move
 * the model in such a round.
 *
 * A member that has not trained publishes its unchanged model, without error feedback. Every receiver that has the same
 * model can compute that update, and compares the two. So nobody can claim to be idle, and send something else.
 */
import { blockMemoryFor } from '../../../gar/kernels/block-memory.ts'
import { quantiseInto } from '../../../gar/kernels/quantisation.ts'
import type { BlockPass } from '../../../util/block-pass.ts'
import {
  type BytesOrFile,
  contentOf,
  readBytes,
  readInto,
  type StoredBytes,
  type Vector,
} from '../../../util/stored-data.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import type { ProtocolPlan } from '../../protocol.ts'
import type { RoundStore } from '../round-store.ts'
import type { Feedback } from '../updates/encode-pass.ts'
import { blocksOf, type Move, sameBytesPass, updateHeaderBytes } from '../updates/update-passes.ts'
import type { Position, Update } from '../updates/updates.ts'

export class IdleRounds {
  readonly #store: RoundStore
  /** The positions whose last update was idle. */
  readonly positions = new WeakSet<Vector>()
  #model: Float32Array | undefined

  constructor(store: RoundStore) {
    this.#store = store
  }

  /** Sets the model from which the next round trains. It must stay unchanged until the next call. */
  setModel(model: Float32Array): void {
    this.#model = model
  }

  /** Returns the feedback for this member's update. If it is idle, a carried error waits for its next training. */
  async feedbackFor(
    trained: Float32Array | StoredBytes,
    usual: Feedback | undefined,
  ): Promise<Feedback | undefined> {
    if (usual === undefined || this.#model === undefined) return usual
    const models = { one: bytesOf(this.#model), other: contentOf(trained) }
    if (!(await this.#store.run(sameBytesPass, models))) return usual
    // The next update reads the error, so it must be written once.
    return usual.isCarried ? undefined : { ...usual, start: undefined }
  }

  /** Notes whether the valid `update`, which leads from `base` to `moved`, is idle. */
  async examine(base: Position, { payload, trainedNorm }: Update, moved: Position): Promise<void> {
    if (trainedNorm || this.#model === undefined) return
    const input = { position: base.bytes, model: bytesOf(this.#model), payload, format: this.#store.format }
    if (await this.#store.run(idleUpdatePass, input)) this.positions.add(moved.vector)
  }

  /**
   * Whether the round with these positions is idle. A rule that stays in the honest range gives 0 if all but f of its
   * inputs are 0. So ignoring f members discards no training, and attackers cannot keep the model moving.
   */
  isIdle(positions: readonly Pick<Position, 'vector'>[], { f, rule }: ProtocolPlan): boolean {
    const trained = positions.filter(({ vector }) => !this.positions.has(vector)).length
    return trained <= (rule.isInHonestRange && positions.length > 2 * f ? f : 0)
  }
}

/**
 * Returns whether `payload` has the values of the update from `position` to `model` without error feedback. It begins at
 * the end, because a model's first layers are often frozen. After training, it therefore reads about one block.
 */
export const idleUpdatePass: BlockPass<
  Pick<Move, 'position' | 'format'> & { readonly model: BytesOrFile; readonly payload: BytesOrFile },
  boolean
> = {
  name: 'compare update',
  *run({ position, format, model, payload }) {
    const memory = blockMemoryFor([position])
    for (const block of [...blocksOf(position.byteLength / 4, format, memory)].reverse()) {
      const { content } = block
      if (block.isExact) readInto(model, 4 * block.from, content)
      else {
        const difference = memory.row(1, block.length)
        memory.subtract(memory.read(model, block, 1), memory.read(position, block, 2), difference)
        if (!quantiseInto(difference, format.bits, content, memory.simd)) return false
      }
      for (const { vectorOffset, sliceOffset, size } of block.ranges) {
        const offset = updateHeaderBytes + vectorOffset
        const expected = content.subarray(sliceOffset, sliceOffset + size)
        if (Buffer.compare(readBytes(payload, offset, offset + size), expected) !== 0) return false
      }
      yield
    }
    return true
  },
}
