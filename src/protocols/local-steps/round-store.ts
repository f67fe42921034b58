/**
 * Where the vectors of a round lie. The round itself does not know: it asks its store for room, and to run its passes.
 * A store computes nothing of its own, so all give the same bits. block-store.ts has the stores for large models.
 */
import type { Learner } from '../../model/learner.ts'
import { type BlockPass, finishPass } from '../../util/block-pass.ts'
import { loadVector, type StoredBytes, storedVector } from '../../util/stored-data.ts'
import type { Feedback } from './updates/encode-pass.ts'
import type { Move, UpdateFormat } from './updates/update-passes.ts'
import {
  type EncodedUpdate,
  encodeUpdate,
  movePosition,
  type Position,
  positionAt,
  type Update,
} from './updates/updates.ts'

export interface RoundStore {
  readonly format: UpdateFormat
  run<Input, Output>(pass: BlockPass<Input, Output>, input: Input): Promise<Output>

  /** Returns new room for one vector, where the positions lie. Its content is arbitrary. `release` takes it back. */
  reserve(): Move['target']
  /** Returns `model` as a position. The caller must not change `model` afterwards. */
  adopt(model: Float32Array | StoredBytes): Promise<Position>
  /** Like `encodeUpdate`. The next call may overwrite the payload. */
  encode(
    position: Position,
    model: Float32Array | StoredBytes,
    feedback?: Feedback,
  ): Promise<EncodedUpdate | undefined>
  /** Like `movePosition`. Also returns undefined if a value of the update is invalid. */
  move(position: Position, update: Update, digest?: string): Promise<Position | undefined>
  /** Returns the bytes of `position` for another member to download. They stay unchanged for good. */
  share(position: Pick<Position, 'bytes'>): Position['bytes']
  /** Lets a later position overwrite `position`, unless it is shared. */
  release(position: Pick<Position, 'bytes'>): void

  readonly models: ModelRoom
}

/** The memory for whole models. */
export interface ModelRoom {
  /** Returns a vector with arbitrary content that is none of `inUse`; undefined if no vectors are reused. */
  take(...inUse: readonly Float32Array[]): Float32Array | undefined
  /** Returns `replaced` if the protocol may overwrite it, and otherwise a vector that is never reused. */
  inPlaceOf(replaced?: Float32Array): Float32Array
  /** Loads `model` into the learner, which may keep the vector itself. */
  lend(model: Float32Array, learner: Learner): Promise<void>
  /** Keeps `model` unchanged until the next call. */
  report(model: Float32Array): void
}

/** Returns a store of plain arrays, which overwrites nothing. */
export function memoryStore(dimension: number, format: UpdateFormat): RoundStore {
  return {
    format,
    run: async (pass, input) => finishPass(pass, input),
    reserve: () => new Uint8Array(4 * dimension),
    adopt: async (model) =>
      positionAt(model instanceof Float32Array ? model : loadVector(storedVector(model))),
    encode: async (position, model, feedback) => encodeUpdate(position, model, format, feedback),
    move: async (position, update, digest) => movePosition(position, update, format, digest),
    share: ({ bytes }) => bytes,
    release() {},
    models: {
      take: () => undefined,
      inPlaceOf: () => new Float32Array(dimension),
      lend: (model, learner) => learner.load(model),
      report() {},
    },
  }
}
