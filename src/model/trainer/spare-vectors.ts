import { freeArray } from '../../util/typed-array.ts'

/** The script's result, and its difference from the model. */
const vectorsPerGradient = 2

/** Reuses the vectors of one gradient for the next. New memory for a large model costs more than filling it. */
export class SpareVectors {
  readonly #length: number
  readonly #spare: Float32Array[] = []
  readonly #taken = new WeakSet<Float32Array>()

  constructor(length: number) {
    this.#length = length
  }

  /** Returns a vector with arbitrary content. */
  take(): Float32Array {
    const vector = this.#spare.pop() ?? new Float32Array(this.#length)
    this.#taken.add(vector)
    return vector
  }

  /** Keeps a vector from `take` for reuse, and frees any other. Nobody may read it afterwards. */
  release(vector: Float32Array): void {
    if (this.#taken.delete(vector) && this.#spare.length < vectorsPerGradient) this.#spare.push(vector)
    else freeArray(vector)
  }
}
