/**
 * The arithmetic of the server optimisers. It uses only +, -, *, / and the square root, so all machines get the same bits,
 * with or without SIMD.
 */
import {
  type BlockMemory,
  blockMemory,
  blockMemoryFor,
  rowLength,
} from '../../../gar/kernels/block-memory.ts'
import type { Kernel } from '../../../gar/kernels/simd/binary.ts'
import type { BlockPass } from '../../../util/block-pass.ts'
import type { BytesOrFile } from '../../../util/stored-data.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import type { ServerAdamSettings } from '../../parse-optimiser.ts'
import type { Move } from '../updates/update-passes.ts'
import { squaredNormOfRow } from './gap-guard.ts'
import type { NesterovCoefficients } from './schedule.ts'

/** Coordinates that do not take the optimiser's result in this round. Their state is 0. */
export interface Exemption {
  readonly start: number
  readonly end: number
  /** Their new values, by default those of the aggregate. NaN marks a coordinate that is not exempt. */
  readonly values?: Float32Array
}

export interface ServerOptimiserInput {
  /** The model w before the round. */
  readonly start: Float32Array
  /** w - g, where g is the rule's result. */
  readonly aggregate: Float32Array
  /** Receives the new model. It may be `aggregate`. */
  readonly into: Float32Array
  /** The last coordinates, which keep the values of `aggregate`. Their state is 0. */
  readonly buffers: number
  readonly exempt?: readonly Exemption[]
  /** A missing vector counts as zeros. */
  readonly state: readonly BytesOrFile[]
  /** Receives the new state. A vector without a place is dropped. */
  readonly nextState: readonly Move['target'][]
}

/** The same parameters of each vector, in one block memory. `nextState` may be the memory of `state`. */
export interface OptimiserBlock {
  /** A row that may be overwritten. */
  readonly start: Float32Array
  /** Holds the aggregate, and receives the new model. */
  readonly model: Float32Array
  readonly state: readonly Float32Array[]
  readonly nextState: readonly Float32Array[]
}

/** The rows of the block memory. Those before them hold the state. */
const rows = { start: 2, model: 3, sums: 4 }

/**
 *     a' = w - rate * g
 *     w' = a' + beta * (a' - a)
 *
 * The state is the lead w - a, so that zeros mean no momentum. It is computed from the rounded a' and w'. Members whose
 * models have met again therefore get the same state too, bit for bit.
 *
 * Returns the norm of g, which costs less here than in a pass of its own.
 */
export const nesterovPass: BlockPass<ServerOptimiserInput & NesterovCoefficients, number> = {
  name: 'nesterov',
  *run(input) {
    let squares = 0
    yield* inBlocks(input, 1, (block, memory) => {
      nesterovBlock(block, input, memory.simd)
      squares += squaredNormOfRow(memory, rows.start, block.start.length, rows.sums)
    })
    return Math.sqrt(squares)
  },
}

/** Computes in float32, and leaves g in `start`. */
export function nesterovBlock(
  { start, model, state, nextState }: OptimiserBlock,
  coefficients: NesterovCoefficients,
  simd: Kernel | undefined,
): void {
  const { fround } = Math
  const [lead] = state as [Float32Array]
  const [nextLead] = nextState as [Float32Array]
  const [kept, beta] = [fround(1 - coefficients.rate), fround(coefficients.beta)]
  const done = simd ? start.length - (start.length % 4) : 0
  simd?.nesterovStep(
    start.byteOffset,
    model.byteOffset,
    lead.byteOffset,
    nextLead.byteOffset,
    4 * done,
    kept,
    beta,
  )
  for (let k = done; k < start.length; k++) {
    const w = start[k] as number
    const plain = model[k] as number
    const g = fround(w - plain)
    const previous = fround(w - (lead[k] as number))
    const stepped = fround(plain + fround(kept * g))
    const next = fround(stepped + fround(beta * fround(stepped - previous)))
    start[k] = g
    model[k] = next
    nextLead[k] = next - stepped
  }
}

/** Takes the momentum out of a model from `nesterovPass`, which leaves a'. */
export const dropLeadPass: BlockPass<{ readonly model: Float32Array; readonly lead: BytesOrFile }, void> = {
  name: 'drop lead',
  *run({ model, lead }) {
    const memory = blockMemory()
    for (let from = 0; from < model.length; from += rowLength) {
      const range = { from, length: Math.min(rowLength, model.length - from) }
      const values = memory.read(bytesOf(model), range, rows.model)
      memory.subtract(values, memory.read(lead, range, 0), values)
      memory.write(values, range, bytesOf(model))
      yield
    }
  },
}

/**
 *     m' = beta1 * m + (1 - beta1) * g
 *     v' = beta2 * v + (1 - beta2) * g^2
 *     w' = w - rate * m' / (sqrt(v') + epsilon)
 */
export const serverAdamPass: BlockPass<ServerOptimiserInput & ServerAdamSettings, void> = {
  name: 'server adam',
  run: (input) => inBlocks(input, 2, (block) => adamBlock(block, input)),
}

const maxFloat32 = 3.4028234663852886e38

function adamBlock(
  { start, model, state, nextState }: OptimiserBlock,
  { rate, beta1, beta2, epsilon }: ServerAdamSettings,
): void {
  const [means, squares] = state as [Float32Array, Float32Array]
  const [nextMeans, nextSquares] = nextState as [Float32Array, Float32Array]
  for (let k = 0; k < start.length; k++) {
    const w = start[k] as number
    const g = w - (model[k] as number)
    const mean = beta1 * (means[k] as number) + (1 - beta1) * g
    // An agreement with a rule such as mda can leave the honest range, and so give a negative value.
    const square = beta2 * Math.max(0, squares[k] as number) + (1 - beta2) * g * g
    model[k] = w - (rate * mean) / (Math.sqrt(square) + epsilon)
    nextMeans[k] = mean
    nextSquares[k] = Math.min(square, maxFloat32)
  }
}

/** Calls `update` for each block of the parameters, with `count` vectors of state. */
function* inBlocks(
  input: ServerOptimiserInput,
  count: number,
  update: (block: OptimiserBlock, memory: BlockMemory) => void,
): Generator<void> {
  const { length } = input.start
  const memory = blockMemoryFor([...input.nextState, ...input.state])
  const stateRows = Array.from({ length: count }, (_, row) => row)
  for (let from = 0; from < length; from += rowLength) {
    const range = { from, length: Math.min(rowLength, length - from) }
    const parameters = Math.min(range.length, Math.max(0, length - input.buffers - from))
    const state = stateRows.map((row) => {
      const vector = input.state[row]
      return vector ? memory.read(vector, range, row) : memory.row(row, range.length).fill(0)
    })
    const nextState = stateRows.map((row) => {
      const place = input.nextState[row]
      return place ? memory.roomFor(place, range, row) : memory.row(row, range.length)
    })
    const start = memory.read(bytesOf(input.start), range, rows.start).subarray(0, parameters)
    const model = memory.read(bytesOf(input.aggregate), range, rows.model)
    update({ start, model, state, nextState }, memory)
    for (const { start: first, end, values } of input.exempt ?? []) {
      for (let k = Math.max(from, first); k < Math.min(from + range.length, end); k++) {
        const value = (values ? values[k - first] : input.aggregate[k]) as number
        if (Number.isNaN(value)) continue
        model[k - from] = value
        for (const vector of nextState) vector[k - from] = 0
      }
    }
    memory.write(model, range, bytesOf(input.into))
    for (const [row, place] of input.nextState.entries())
      memory.write((nextState[row] as Float32Array).fill(0, parameters), range, place)
    yield
  }
}
