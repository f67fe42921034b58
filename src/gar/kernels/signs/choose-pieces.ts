/** Divides the parameters into pieces, by the shapes of their tensors. */
import type { Piece } from '../../../util/stored-data.ts'
import { scaleGroupLength as groupLength } from '../quantisation.ts'
import { minSliceLength } from './sign-payload.ts'

export interface TensorShape {
  readonly shape: readonly number[]
  readonly start: number
  readonly end: number
}

/** A piece whose values will decide its coding, unless it has one already. */
export type PieceShape = Pick<Piece, 'start' | 'end' | 'columns' | 'hasColumnScales'> &
  Partial<Pick<Piece, 'coding'>> & {
    /** The distances between neighbours, along each axis that is long enough for a run. */
    readonly strides?: readonly number[]
  }

/** See drowned-runs.ts. Of normally distributed values, fewer than one in a million begin so long a run by chance. */
export const minRunLength = 16

/** Biases, gains and thin heads are a small part of a model, and have no axes that explain their sizes. */
const maxSmallLength = 8192

/** In a smaller matrix, scales and padding would cost more than its signs. */
const minMatrixLength = 1024

/** `layout` may lack tensors, or go on beyond the parameters. */
export function choosePieces(layout: readonly TensorShape[], parameters: number): PieceShape[] {
  const tensors = layout.filter(({ start, end }) => start < end && end <= parameters)
  const covered = tensors.at(-1)?.end ?? 0
  if (covered < parameters) tensors.push({ shape: [parameters - covered], start: covered, end: parameters })

  const pieces: PieceShape[] = []
  for (const piece of tensors.map(pieceOf)) {
    const last = pieces.at(-1)
    const joinsLast = last?.coding === 'bfloat16' && piece.coding === 'bfloat16'
    if (joinsLast) pieces[pieces.length - 1] = { ...last, end: piece.end }
    else pieces.push(piece)
  }
  return pieces
}

/**
 * Without column scales, the values of a few small targets could lie among the others, where the guard cannot tell them
 * from values that are small by chance. So they never travel as signs.
 */
export const flatPiece = (start: number, end: number, columns = groupLength): PieceShape => ({
  start,
  end,
  columns,
  hasColumnScales: false,
  coding: '4-bit levels',
})

function pieceOf({ shape, start, end }: TensorShape): PieceShape {
  const length = end - start
  const columns = columnsOf(shape, length)
  const rows = length / columns
  const strides = stridesOf(shape, columns)
  if (Math.min(rows, columns) >= minSliceLength && length >= minMatrixLength)
    return { start, end, columns, strides, hasColumnScales: true }
  if (length <= maxSmallLength) return { ...flatPiece(start, end), coding: 'bfloat16' }
  if (rows === 1 || columns === 1) return flatPiece(start, end)
  if (rows < minSliceLength) return flatPiece(start, end, columns)
  // Several short rows share a scale.
  return { start, end, columns: columns * minSliceLength, strides, hasColumnScales: true }
}

function stridesOf(shape: readonly number[], columns: number): number[] {
  const strideAt = (axis: number) => shape.slice(axis + 1).reduce((product, size) => product * size, 1)
  const ofAxes = shape.flatMap((size, axis) => (size >= minRunLength ? [strideAt(axis)] : []))
  return [...new Set([1, columns, ...ofAxes])]
}

/**
 * Divides the axes into leading ones, which count the rows, and the others. The division with the fewest scales wins, so
 * that a convolution's output channels get theirs whether they come first or last.
 */
function columnsOf(shape: readonly number[], length: number): number {
  const scalesWith = (columns: number) => columns + length / columns
  let [columns, best] = [length, length]
  for (const size of shape) {
    columns /= size
    if (scalesWith(columns) < scalesWith(best)) best = columns
  }
  return best
}
