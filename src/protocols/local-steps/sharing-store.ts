/** The store of a simulated member with a large model. It has the memory of equal vectors in common with other members. */
import type { ShareVector } from '../../agreement/averaging-agreement.ts'
import { loadVector } from '../../util/stored-data.ts'
import { freeArray } from '../../util/typed-array.ts'
import { memoryStore, type RoundStore } from './round-store.ts'
import type { UpdateFormat } from './updates/update-passes.ts'
import { encodeUpdate, movePosition, type Position, positionAt } from './updates/updates.ts'

export function sharingStore(dimension: number, format: UpdateFormat, share: ShareVector): RoundStore {
  const store = memoryStore(dimension, format)

  const shareNew = (position: Position): Position => {
    const own = loadVector(position.vector)
    const shared = share(own)
    if (shared.buffer !== own.buffer) freeArray(own)
    return positionAt(shared, position.digest)
  }

  return {
    ...store,
    async encode(position, model, feedback) {
      const update = encodeUpdate(position, model, format, feedback)
      return update && { ...update, moved: shareNew(update.moved) }
    },
    async move(position, update, digest) {
      const moved = movePosition(position, update, format, digest)
      return moved && shareNew(moved)
    },
    models: { ...store.models, lend: (model, learner) => learner.load(model, { isLent: true }) },
  }
}
