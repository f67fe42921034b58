/** Positions in files. These are the operations of updates.ts, on another thread and with a fixed set of files. */
import type { FaultKind } from '../../mesh/fault.ts'
import {
  contentOf,
  type ReservedFile,
  type ScratchSpace,
  type StoredBytes,
  storedVector,
} from '../../util/stored-data.ts'
import {
  applyUpdatePass,
  digestPass,
  encodeUpdatePass,
  type Move,
  type UpdateFormat,
  updateFaultPass,
} from './update-passes.ts'
import { type EncodedUpdate, type Position, type Update, updateBytes, withDigests } from './updates.ts'

export async function storedPositionAt(bytes: StoredBytes, scratch: ScratchSpace): Promise<Position> {
  return { vector: storedVector(bytes), bytes, digest: await scratch.run(digestPass, { bytes }) }
}

export class StoredPositions {
  readonly #scratch: ScratchSpace
  readonly #format: UpdateFormat
  readonly #dimension: number
  readonly #payload: Uint8Array
  /** The files that this class has filled, and that nobody outside the protocol refers to. */
  readonly #private = new WeakMap<object, ReservedFile>()
  /** Files of outdated positions. Overwriting a file costs a fraction of filling a new one. */
  readonly #free: ReservedFile[] = []

  constructor(scratch: ScratchSpace, dimension: number, format: UpdateFormat) {
    this.#scratch = scratch
    this.#format = format
    this.#dimension = dimension
    this.#payload = new Uint8Array(scratch.allocate(updateBytes(dimension, format)))
  }

  /** Like `encodeUpdate`. The next call overwrites the payload. */
  async encode(position: Position, model: Float32Array | StoredBytes): Promise<EncodedUpdate | undefined> {
    const payload = this.#payload
    const moved = await this.#fill(position, (move) =>
      this.#scratch.run(encodeUpdatePass, { ...move, model: contentOf(model), payload }),
    )
    return moved && withDigests(payload, position, moved)
  }

  /** Like `movePosition`. Also returns undefined if a value of the update is invalid. */
  move(position: Position, { payload }: Update): Promise<Position | undefined> {
    return this.#fill(position, (move) => this.#scratch.run(applyUpdatePass, { ...move, payload }))
  }

  /** Returns what is wrong with the values of an update, if anything. */
  faultOf({ payload }: Update): Promise<FaultKind | undefined> {
    return this.#scratch.run(updateFaultPass, { payload, dimension: this.#dimension, format: this.#format })
  }

  /** Keeps the file of `position` unchanged for good, because another member may download it. */
  share({ bytes }: Position): void {
    this.#private.delete(bytes)
  }

  /** Lets a later position overwrite the file of `position`, unless the file is shared. */
  release({ bytes }: Position): void {
    const file = this.#private.get(bytes)
    this.#private.delete(bytes)
    if (file !== undefined) this.#free.push(file)
  }

  async #fill(
    position: Position,
    run: (move: Move) => Promise<string | undefined>,
  ): Promise<Position | undefined> {
    const target = this.#free.pop() ?? this.#scratch.reserve(4 * this.#dimension)
    const digest = await run({ position: position.bytes, format: this.#format, target })
    if (digest === undefined) return void this.#free.push(target)
    this.#private.set(target, target)
    return { vector: storedVector(target), bytes: target, digest }
  }
}
