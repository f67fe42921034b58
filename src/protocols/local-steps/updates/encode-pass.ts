/** The pass that encodes an update (updates.ts has the format). Each block takes all its steps while it is in the cache. */
import { type BlockMemory, blockMemoryFor } from '../../../gar/kernels/block-memory.ts'
import {
  addQuantised,
  quantiseInto,
  scaleGroupLength,
  sumGroupSquares,
} from '../../../gar/kernels/quantisation.ts'
import type { BlockPass } from '../../../util/block-pass.ts'
import { sha256OfPieces, toHex } from '../../../util/digest.ts'
import { type BytesOrFile, readInto } from '../../../util/stored-data.ts'
import { allFinite, bytesOf, copyInto, sumOf } from '../../../util/typed-array.ts'
import {
  blocksOf,
  type Move,
  normOffset,
  type UpdateBlock,
  updateHeaderBytes,
  viewOf,
} from './update-passes.ts'

/** One round of error-feedback.ts. */
export interface Feedback {
  /** Receives the quantisation error: the new position minus the one at which the update aimed. */
  readonly error: Move['target']
  /** Whether `error` holds the error of the previous update. Otherwise its content is arbitrary. */
  readonly isCarried: boolean
  /** The model before this round's training. If present, the update gets larger scales, which compress better. */
  readonly start?: Float32Array | undefined
}

interface Encoding extends Pick<Move, 'position' | 'format' | 'target'> {
  readonly model: BytesOrFile
  readonly payload: Uint8Array
  readonly feedback?: Feedback | undefined
}

/** The rows of the block memory. Row 0 holds a block's `content`. */
const rows = { position: 1, goal: 2, difference: 3, spare: 4, minScales: 5, trainedSquares: 6 }

/**
 * Writes the update that moves the position to `model` into `payload`, except its header. Returns the digest of the new
 * position; undefined if that is not finite. The trained norm is known only from `feedback.start`, and is otherwise 0.
 */
export const encodeUpdatePass: BlockPass<Encoding, string | undefined> = {
  name: 'encode update',
  *run(encoding) {
    const { position, format, target, payload } = encoding
    const memory = blockMemoryFor([target, position])
    const hash = sha256OfPieces()
    const training = { squares: 0 }
    for (const block of blocksOf(position.byteLength / 4, format, memory)) {
      const moved = block.isExact ? copyBlock(block, encoding) : quantiseBlock(block, encoding, training)
      if (moved === undefined) return undefined
      for (const { vectorOffset, sliceOffset, size } of block.ranges)
        copyInto(
          block.content.subarray(sliceOffset, sliceOffset + size),
          payload.subarray(updateHeaderBytes + vectorOffset),
        )
      hash.update(bytesOf(moved))
      memory.write(moved, block, target)
      yield
    }
    if (format.hasTrainedNorm)
      viewOf(payload).setFloat32(normOffset(payload, format), Math.sqrt(training.squares), true)
    return toHex(hash.digest())
  },
}

/** Fills the block's `content`. Returns its part of the new position; undefined if that is not finite. */
function copyBlock(block: UpdateBlock, { model }: Encoding): Float32Array | undefined {
  const values = readRow(model, block, 0)
  return allFinite(values) ? values : undefined
}

/** Like `copyBlock`, for a quantised block. Adds to the squared norm of the `training`. */
function quantiseBlock(
  block: UpdateBlock,
  encoding: Encoding,
  training: { squares: number },
): Float32Array | undefined {
  const { memory } = block
  const { format, feedback } = encoding
  const position = memory.read(encoding.position, block, rows.position)
  const goal = readRow(encoding.model, block, rows.goal)
  const { difference, squares } =
    measureInOneLoop(block, goal, position, feedback) ?? measure(block, goal, position, feedback)
  if (squares) training.squares += sumOf(squares.trained)
  const minScales = squares && chooseMinScales(squares)
  if (!quantiseInto(difference, format.bits, block.content, memory.simd, minScales)) return undefined
  const moved = memory.roomFor(encoding.target, block, rows.position)
  if (!addQuantised(position, block.content, format.bits, moved, memory.simd)) return undefined

  if (feedback !== undefined) {
    const error = memory.roomFor(feedback.error, block, rows.difference)
    memory.subtract(moved, goal, error)
    memory.write(error, block, feedback.error)
  }
  return moved
}

/** For each group, the squared norms of the update and of this round's training. */
interface GroupSquares {
  readonly update: Float32Array
  readonly trained: Float32Array
}

interface Measured {
  /** The goal minus the position. */
  readonly difference: Float32Array
  /** Present if `feedback.start` is. */
  readonly squares: GroupSquares | undefined
}

/** Subtracts the carried error from `goal`, which holds the trained model. */
function measure(
  block: UpdateBlock,
  goal: Float32Array,
  position: Float32Array,
  feedback?: Feedback,
): Measured {
  const { memory } = block
  const trained = feedback?.start && squaresOfTraining(goal, feedback.start, block)
  if (feedback?.isCarried) memory.subtract(goal, memory.read(feedback.error, block, rows.spare), goal)
  const difference = memory.row(rows.difference, block.length)
  memory.subtract(goal, position, difference)
  const squares = trained && { trained, update: groupSquares(memory, difference, rows.minScales) }
  return { difference, squares }
}

/** Like `measure`, with the same bits. Returns undefined unless SIMD runs, and both the block and the round are ordinary. */
function measureInOneLoop(
  block: UpdateBlock,
  goal: Float32Array,
  position: Float32Array,
  feedback?: Feedback,
): Measured | undefined {
  const { memory } = block
  const groups = block.length / scaleGroupLength
  if (!memory.simd || !Number.isInteger(groups)) return undefined
  if (!feedback?.start || !feedback.isCarried) return undefined
  const difference = readRow(bytesOf(feedback.start), block, rows.difference)
  const [update, trained] = [memory.row(rows.minScales, groups), memory.row(rows.trainedSquares, groups)]
  memory.simd.measureGroups(
    goal.byteOffset,
    difference.byteOffset,
    memory.read(feedback.error, block, rows.spare).byteOffset,
    position.byteOffset,
    groups,
    update.byteOffset,
    trained.byteOffset,
  )
  return { difference, squares: { update, trained } }
}

/** Returns for each group the squared norm of the change that this round's training has made. */
function squaresOfTraining(trained: Float32Array, start: Float32Array, block: UpdateBlock): Float32Array {
  const change = readRow(bytesOf(start), block, rows.spare)
  block.memory.subtract(trained, change, change)
  return groupSquares(block.memory, change, rows.trainedSquares)
}

/**
 * The scale of a group, as a multiple of the root mean square (RMS) of its values. The quantiser rounds it up, to 0.91 on
 * average, which leaves normally distributed values 2.2 bits of entropy. With 1.2, the noise gave attackers more room.
 */
const scalePerRms = 0.875

/**
 * The RMS counts only up to this multiple of the RMS of the member's own training. An update also holds the swarm's last
 * move and earlier errors. Without the limit, their noise would drown the training of a small site, hide that a member
 * does not train, and feed on itself.
 */
const maxRmsPerTrained = 2

/** The scales take the place of the update's squares. */
function chooseMinScales({ update: scales, trained: trainedSquares }: GroupSquares): Float32Array {
  for (let group = 0; group < scales.length; group++) {
    const squares = Math.min(
      scales[group] as number,
      maxRmsPerTrained ** 2 * (trainedSquares[group] as number),
    )
    // The squares of finite values can overflow.
    scales[group] = Number.isFinite(squares) ? scalePerRms * Math.sqrt(squares / scaleGroupLength) : 0
  }
  return scales
}

function groupSquares(memory: BlockMemory, values: Float32Array, row: number): Float32Array {
  const sums = memory.row(row, Math.ceil(values.length / scaleGroupLength))
  sumGroupSquares(values, sums, memory.simd)
  return sums
}

/** Returns a copy of a block, which the caller may change. */
function readRow(vector: BytesOrFile, { from, length, memory }: UpdateBlock, row: number): Float32Array {
  const values = memory.row(row, length)
  readInto(vector, 4 * from, bytesOf(values))
  return values
}
