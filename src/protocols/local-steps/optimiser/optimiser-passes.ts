/**
 * The arithmetic of the server optimisers. Each coordinate is computed in float64 with +, -, *, / and the square root,
 * and then rounded to float32, so all machines get the same bits.
 */
import { blockMemoryFor, rowLength } from '../../../gar/kernels/block-memory.ts'
import type { BlockPass } from '../../../util/block-pass.ts'
import type { BytesOrFile } from '../../../util/stored-data.ts'
import type { Move } from '../update-passes.ts'
import type { ServerAdamSettings } from './parse-optimiser.ts'
import type { NesterovCoefficients } from './schedule.ts'

export interface ServerOptimiserInput {
  /** The model w before the round. */
  readonly start: Float32Array
  /** w - g, where g is the rule's result. */
  readonly aggregate: Float32Array
  /** Receives the new model. It may be `aggregate`. */
  readonly into: Float32Array
  /** The last coordinates, which keep the values of `aggregate`. Their state is 0. */
  readonly buffers: number
  /** A missing vector counts as zeros. */
  readonly state: readonly BytesOrFile[]
  /** Receives the new state. A vector without a place is dropped. */
  readonly nextState: readonly Move['target'][]
}

/** The same coordinates of each vector. `nextState` may be the memory of `state`. */
interface Block {
  readonly start: Float32Array
  readonly aggregate: Float32Array
  readonly into: Float32Array
  readonly state: readonly Float32Array[]
  readonly nextState: readonly Float32Array[]
}

/**
 *     a' = w - rate * g
 *     w' = a' + beta * (a' - a)
 *
 * The state is the lead w - a, so that zeros mean no momentum. It is computed from the rounded a' and w'. Members whose
 * models have met again therefore get the same state too, bit for bit.
 */
export const nesterovPass: BlockPass<ServerOptimiserInput & NesterovCoefficients, void> = {
  name: 'nesterov',
  run: (input) => inBlocks(input, 1, (block) => nesterovBlock(block, input.rate, input.beta)),
}

function nesterovBlock(
  { start, aggregate, into, state, nextState }: Block,
  rate: number,
  beta: number,
): void {
  const [lead] = state as [Float32Array]
  const [nextLead] = nextState as [Float32Array]
  for (let k = 0; k < start.length; k++) {
    const w = start[k] as number
    const plain = aggregate[k] as number
    const previous = Math.fround(w - (lead[k] as number))
    const stepped = Math.fround(plain + (1 - rate) * (w - plain))
    const next = Math.fround(stepped + beta * (stepped - previous))
    into[k] = next
    nextLead[k] = next - stepped
  }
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
  { start, aggregate, into, state, nextState }: Block,
  { rate, beta1, beta2, epsilon }: ServerAdamSettings,
): void {
  const [means, squares] = state as [Float32Array, Float32Array]
  const [nextMeans, nextSquares] = nextState as [Float32Array, Float32Array]
  for (let k = 0; k < start.length; k++) {
    const w = start[k] as number
    const g = w - (aggregate[k] as number)
    const mean = beta1 * (means[k] as number) + (1 - beta1) * g
    // An agreement with a rule such as mda can leave the honest range, and so give a negative value.
    const square = beta2 * Math.max(0, squares[k] as number) + (1 - beta2) * g * g
    into[k] = w - (rate * mean) / (Math.sqrt(square) + epsilon)
    nextMeans[k] = mean
    nextSquares[k] = Math.min(square, maxFloat32)
  }
}

/** Calls `update` for each block of the parameters, with `count` vectors of state. */
function* inBlocks(
  input: ServerOptimiserInput,
  count: number,
  update: (block: Block) => void,
): Generator<void> {
  const { start, aggregate, into, buffers } = input
  const memory = blockMemoryFor([...input.nextState, ...input.state])
  const rows = Array.from({ length: count }, (_, row) => row)
  for (let from = 0; from < start.length; from += rowLength) {
    const range = { from, length: Math.min(rowLength, start.length - from) }
    const parameters = Math.min(range.length, Math.max(0, start.length - buffers - from))
    const state = rows.map((row) => {
      const vector = input.state[row]
      return vector ? memory.read(vector, range, row) : memory.row(row, range.length).fill(0)
    })
    const nextState = rows.map((row) => {
      const place = input.nextState[row]
      return place ? memory.roomFor(place, range, row) : memory.row(row, range.length)
    })
    const part = (vector: Float32Array) => vector.subarray(from, from + parameters)
    update({ start: part(start), aggregate: part(aggregate), into: part(into), state, nextState })
    into.set(aggregate.subarray(from + parameters, from + range.length), from + parameters)
    for (const [row, place] of input.nextState.entries())
      memory.write((nextState[row] as Float32Array).fill(0, parameters), range, place)
    yield
  }
}
