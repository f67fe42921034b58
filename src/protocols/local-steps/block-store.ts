/**
 * The stores for large models. Positions lie in a fixed set of places, the rule reads them block by block, and no pass
 * stalls the network.
 */

import { ModelBuffers } from '../../agreement/model-buffers.ts'
import { BlockMemory } from '../../gar/kernels/block-memory.ts'
import type { Mesh } from '../../messaging/mesh.ts'
import { withPauses } from '../../util/block-pass.ts'
import {
  type BytesOrFile,
  contentOf,
  type ScratchSpace,
  storedVector,
  storeWithPauses,
} from '../../util/stored-data.ts'
import { copyBytes, declareFrozen } from '../../util/typed-array.ts'
import { memoryStore, type RoundStore } from './round-store.ts'
import { encodeUpdatePass } from './updates/encode-pass.ts'
import { applyUpdatePass, digestPass, type Move, type UpdateFormat } from './updates/update-passes.ts'
import { type Position, updateBytes, withDigests } from './updates/updates.ts'

/**
 * Returns the store of a member that streams: positions in files, and passes on another thread.
 *
 * @param model the model before the first round
 */
export function diskStore(scratch: ScratchSpace, model: Float32Array, format: UpdateFormat): RoundStore {
  const { length, byteLength } = model
  return blockStore({
    format,
    run: (pass, input) => scratch.run(pass, input),
    models: new ModelBuffers(scratch, model),
    payload: new Uint8Array(scratch.allocate(updateBytes(length, format))),
    free: [],
    reserve: () => scratch.reserve(byteLength),
    keep: (bytes) => storeWithPauses(scratch, bytes),
  })
}

/**
 * Returns a store with positions in memory, and passes on this thread, with pauses.
 *
 * @param model the model before the first round
 * @param allocate see `RunOptions.allocateModel`
 * @param stateVectors the number of vectors that the server optimiser keeps
 */
export function pausingStore(
  { clock, members }: Pick<Mesh, 'clock' | 'members'>,
  model: Float32Array,
  format: UpdateFormat,
  allocate?: ScratchSpace['allocate'],
  stateVectors = 0,
): RoundStore {
  const dimension = model.length
  // `model` may also be the first position, which nothing may overwrite.
  if (allocate !== undefined) declareFrozen(model)
  return blockStore({
    format,
    run: (pass, input) => clock.hold(withPauses(pass.run(input))),
    models: allocate ? new ModelBuffers({ allocate }, model) : memoryStore(dimension, format).models,
    payload: new Uint8Array(updateBytes(dimension, format)),
    // An update needs one more place, because it leaves the old position intact until the new one is valid.
    // Another one is for the quantisation error. An unused place takes addresses, but no memory.
    free: allocate ? BlockMemory.reserve(members.length + 2 + stateVectors, 4 * dimension) : [],
    reserve: () => new Uint8Array(4 * dimension),
    keep: async (bytes) => bytes,
  })
}

type Place = Move['target']

interface Room extends Pick<RoundStore, 'format' | 'run' | 'models' | 'reserve'> {
  /** Holds this member's latest update. */
  readonly payload: Uint8Array
  /** Places without a current position. Overwriting one costs a fraction of filling a new one. */
  readonly free: Place[]
  /** Moves a position to where the others lie. */
  keep(bytes: Uint8Array): Promise<BytesOrFile>
}

function blockStore({ format, run, models, payload, free, reserve, keep }: Room): RoundStore {
  /** The places that this store has handed out, and that nobody outside the protocol refers to. */
  const unshared = new WeakMap<object, Place>()
  /** Others get a copy of a position in the kernels' memory, because that memory cannot replace a place. */
  const copies = new WeakMap<object, Uint8Array>()
  const takePlace = () => {
    const place = free.pop() ?? reserve()
    unshared.set(place, place)
    return place
  }
  const fill = async ({ bytes }: Position, pass: (move: Move) => Promise<string | undefined>) => {
    const target = takePlace()
    const digest = await pass({ position: bytes, format, target })
    if (digest === undefined) return void free.push(target)
    return positionIn(target, digest)
  }
  return {
    format,
    run,
    models,
    reserve: takePlace,
    async adopt(model) {
      const content = contentOf(model)
      const bytes = content instanceof Uint8Array ? await keep(content) : content
      return positionIn(bytes, await run(digestPass, { bytes }))
    },
    async encode(position, model, feedback) {
      const moved = await fill(position, (move) =>
        run(encodeUpdatePass, { ...move, model: contentOf(model), payload, feedback }),
      )
      return moved && withDigests(payload, position, moved)
    },
    move: (position, { payload }, digest) =>
      fill(position, (move) => run(applyUpdatePass, { ...move, payload, digest })),
    share({ bytes }) {
      if (bytes instanceof Uint8Array && BlockMemory.of(bytes) && !copies.has(bytes))
        copies.set(bytes, copyBytes(bytes))
      const shared = copies.get(bytes) ?? bytes
      unshared.delete(shared)
      if (shared instanceof Uint8Array) declareFrozen(shared)
      return shared
    },
    release({ bytes }) {
      const place = unshared.get(bytes)
      unshared.delete(bytes)
      copies.delete(bytes)
      // One spare place is enough, but a place in the kernels' memory cannot be freed alone.
      if (place !== undefined && (free.length === 0 || BlockMemory.of(place))) free.push(place)
    },
  }
}

const positionIn = (bytes: BytesOrFile, digest: string): Position => ({
  vector: storedVector(bytes),
  bytes,
  digest,
})
