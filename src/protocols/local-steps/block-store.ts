/**
 * The stores for large models. Positions lie in a fixed set of places, the rule reads them block by block, and no pass
 * stalls the network.
 */

import type { Clock } from '../../mesh/mesh.ts'
import { withPauses } from '../../util/block-pass.ts'
import {
  type BytesOrFile,
  contentOf,
  type ScratchSpace,
  storedVector,
  storeWithPauses,
} from '../../util/stored-data.ts'
import { declareFrozen } from '../../util/typed-array.ts'
import { encodeUpdatePass } from './encode-pass.ts'
import { ModelBuffers } from './model-buffers.ts'
import { memoryStore, type RoundStore } from './round-store.ts'
import { applyUpdatePass, digestPass, type Move, type UpdateFormat } from './update-passes.ts'
import { type Position, updateBytes, withDigests } from './updates.ts'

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
    reserve: () => scratch.reserve(byteLength),
    keep: (bytes) => storeWithPauses(scratch, bytes),
  })
}

/**
 * Returns a store with positions in memory, and passes on this thread, with pauses.
 *
 * @param model the model before the first round
 * @param allocate see `RunOptions.allocateModel`
 */
export function pausingStore(
  clock: Clock,
  model: Float32Array,
  format: UpdateFormat,
  allocate?: ScratchSpace['allocate'],
): RoundStore {
  const dimension = model.length
  // `model` may also be the first position, which nothing may overwrite.
  if (allocate !== undefined) declareFrozen(model)
  return blockStore({
    format,
    run: (pass, input) => clock.hold(withPauses(pass.run(input))),
    models: allocate ? new ModelBuffers({ allocate }, model) : memoryStore(dimension, format).models,
    payload: new Uint8Array(updateBytes(dimension, format)),
    reserve: () => new Uint8Array(4 * dimension),
    keep: async (bytes) => bytes,
  })
}

type Place = Move['target']

interface Room extends Pick<RoundStore, 'format' | 'run' | 'models' | 'reserve'> {
  /** Holds this member's latest update. */
  readonly payload: Uint8Array
  /** Moves a position to where the others lie. */
  keep(bytes: Uint8Array): Promise<BytesOrFile>
}

function blockStore({ format, run, models, payload, reserve, keep }: Room): RoundStore {
  /** The places that this store has filled, and that nobody outside the protocol refers to. */
  const unshared = new WeakMap<object, Place>()
  /** Places of outdated positions. Overwriting one costs a fraction of filling a new one. */
  const free: Place[] = []
  const fill = async ({ bytes }: Position, pass: (move: Move) => Promise<string | undefined>) => {
    const target = free.pop() ?? reserve()
    const digest = await pass({ position: bytes, format, target })
    if (digest === undefined) return void free.push(target)
    unshared.set(target, target)
    return positionIn(target, digest)
  }
  return {
    format,
    run,
    models,
    reserve,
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
      unshared.delete(bytes)
      if (bytes instanceof Uint8Array) declareFrozen(bytes)
    },
    release({ bytes }) {
      const place = unshared.get(bytes)
      unshared.delete(bytes)
      if (place !== undefined) free.push(place)
    },
  }
}

const positionIn = (bytes: BytesOrFile, digest: string): Position => ({
  vector: storedVector(bytes),
  bytes,
  digest,
})
