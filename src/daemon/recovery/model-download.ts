/**
 * A model while it is being downloaded. Each piece goes straight to where training needs it, so a member that streams
 * takes one vector of memory for the whole transfer.
 */

import { fixedOptimiserState } from '../../agreement/step-report.ts'
import type { FileSink } from '../../peer/services/member-files.ts'
import type { ReservedFile, ScratchSpace } from '../../util/stored-data.ts'
import { allFinite } from '../../util/typed-array.ts'
import { modelBytes, stepBytes } from './handover.ts'
import type { StepModel } from './model-source.ts'

export interface ModelRoomOptions {
  readonly dimension: number
  /** The number of vectors in the state of the server optimiser. @default 0 */
  readonly stateVectors?: number | undefined
  readonly scratch?: ScratchSpace | undefined
}

export class ModelDownload implements FileSink {
  length = 0
  readonly #step = new Uint8Array(stepBytes)
  readonly #parameters: Uint8Array
  readonly #state: readonly (Uint8Array | ReservedFile)[]

  constructor({ dimension, stateVectors = 0, scratch }: ModelRoomOptions) {
    const bytes = dimension * Float32Array.BYTES_PER_ELEMENT
    this.#parameters = new Uint8Array(scratch?.allocate(bytes) ?? new ArrayBuffer(bytes))
    this.#state = Array.from({ length: stateVectors }, () => scratch?.reserve(bytes) ?? new Uint8Array(bytes))
  }

  append(piece: Uint8Array): void {
    let start = 0
    for (const part of [this.#step, this.#parameters, ...this.#state]) {
      const from = Math.max(start, this.length)
      const to = Math.min(start + part.byteLength, this.length + piece.length)
      if (from < to) {
        const bytes = piece.subarray(from - this.length, to - this.length)
        if (part instanceof Uint8Array) part.set(bytes, from - start)
        else part.write(from - start, bytes)
      }
      start += part.byteLength
    }
    this.length += piece.length
  }

  /** Returns what has arrived, if it has the length of a model. The caller must check its digest. */
  model(): StepModel | undefined {
    const parameters = new Float32Array(this.#parameters.buffer)
    const model = { step: new DataView(this.#step.buffer).getUint32(0, true), parameters }
    if (this.length === modelBytes(parameters.length)) return model
    if (this.length !== modelBytes(parameters.length, this.#state.length)) return undefined
    return { ...model, optimiserState: fixedOptimiserState(this.#state) }
  }

  /** Like `model`, for a download into memory that no digest covers. Refuses values that are not finite. */
  finiteModel(): StepModel | undefined {
    const parts = [this.#parameters, ...this.#state]
    const areFinite = parts.every(
      (part) => part instanceof Uint8Array && allFinite(new Float32Array(part.buffer)),
    )
    return areFinite ? this.model() : undefined
  }
}
