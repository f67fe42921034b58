/** The passes of a rule over vectors in files. They give the same bits as those over vectors in memory. */
import type { BlockPass } from '../../util/block-pass.ts'
import { isInMemory, readInto, type Vector, type VectorOrigin } from '../../util/stored-data.ts'
import { bytesOf, copyInto } from '../../util/typed-array.ts'
import {
  type BlockMemory,
  type BlockRange,
  blockMemory,
  blockMemoryFor,
  rowLength,
} from '../kernels/block-memory.ts'
import { type Kernels, type Rows, stripeLength } from '../kernels/kernels.ts'
import { readQuantised } from '../kernels/quantised-vector.ts'
import { referenceKernels } from '../kernels/reference.ts'
import { readSigns } from '../kernels/signs/read-signs.ts'
import type { DifferenceKernel, DifferenceKernels, Differences } from '../kernels/simd/difference-kernels.ts'
import { type CombinationPass, distanceCount, mirrorDistances, type ReductionPass } from '../plan.ts'
import { toFirstRow } from '../spread.ts'
import { dividedPass, type OnTerm, type Range, type RangeWork, sumOfSweep } from './divided-pass.ts'

export interface StoredInputs {
  readonly origins: readonly VectorOrigin[]
  /** The number of coordinates to read. The files may be longer. */
  readonly d: number
  readonly start: Float32Array | undefined
  readonly kernels: Kernels['name'] | undefined
  /** Whether an earlier pass has found all `origins` finite. @default false */
  readonly areChecked?: boolean
}

/** Returns where the vectors come from; undefined if one of them can only be read through its own function. */
export function originsOf(vectors: readonly Vector[]): VectorOrigin[] | undefined {
  const origins = vectors.map((vector) => (isInMemory(vector) ? { bytes: bytesOf(vector) } : vector.origin))
  return origins.every((origin) => origin !== undefined) ? origins : undefined
}

type ReductionInputs = StoredInputs & { readonly pass: ReductionPass }

interface CombinationInputs extends StoredInputs {
  readonly pass: CombinationPass
  readonly into: Float32Array
  /** Whether the result is known to equal every input, so that no distance needs measuring. @default false */
  readonly keepsInputs?: boolean
}

/** Returns the squared distances that `pass` asks for; undefined if an input is not finite. */
export const reduceStored = dividedPass('reduce', function* (input: ReductionInputs) {
  const range = { start: 0, end: input.d }
  const total = yield* sumOfSweep({ work: reduceRows, input, range, width: distanceCount(input.pass) })
  return total && mirrorDistances(input.pass, total)
})

export const reduceRows: RangeWork<ReductionInputs> = {
  name: 'reduce',
  *run({ pass, ...inputs }, { start, end }, onTerm) {
    const stripes = { sums: new Float64Array(distanceCount(pass)), onTerm }
    const fused = fusedGram(inputs, pass)
    let from = start
    for (; fused !== undefined && from + rowLength <= end; from += rowLength) {
      if (!fused.kernel(fused.read(inputs, from), stripes.sums.length, onTerm)) return false
      yield
    }
    for (; from < end; from += rowLength) {
      if (!sumStripes(inputs, pass, readRows(inputs, pass, from), stripes)) return false
      yield
    }
    return true
  },
}

/**
 * Writes the result of the rule to `into`, which may be the vector `start`. Returns the squared distance of each input
 * from the result; undefined if an input or the result is not finite.
 */
export const combineStoredInto = dividedPass('combine', (input: CombinationInputs) =>
  sumOfSweep({ work: combineRows, input, range: { start: 0, end: input.d }, width: input.origins.length }),
)

export const combineRows: RangeWork<CombinationInputs> = {
  name: 'combine',
  *run({ pass, into, keepsInputs, ...inputs }, { start, end }, onTerm) {
    const n = inputs.origins.length
    const reduction = toFirstRow(1 + n)
    // The first sum is the result's distance from itself.
    const stripes = {
      sums: new Float64Array(1 + n),
      onTerm: (sums: Float64Array) => onTerm(sums.subarray(1)),
    }
    const fused = fusedSum(inputs, pass)
    let from = start
    for (; fused !== undefined && from + rowLength <= end; from += rowLength) {
      const differences = readDifferences(inputs, from)
      if (!fused(differences, n, onTerm)) return false
      yield copyInto(bytesOf(differences.minuend), bytesOf(into.subarray(from)))
    }
    for (; from < end; from += rowLength) {
      const rows = readRows(inputs, pass, from)
      const result = blockMemory().row(0, Math.min(rowLength, end - from))
      if (!kernelsOf(inputs).combine(pass.combination, rows, 0, result.length, result)) return false
      const measured = { ...rows, vectors: [result, ...rows.vectors.slice(0, n)], mixes: [], checked: false }
      if (!keepsInputs && !sumStripes(inputs, { reduction }, measured, stripes)) return false
      yield copyInto(bytesOf(result), bytesOf(into.subarray(from)))
    }
    return true
  },
}

/** Yields the inputs block by block. A block is valid until the next pause. */
export function* readRange(origins: readonly VectorOrigin[], { start, end }: Range) {
  for (let from = start; from < end; from += rowLength)
    yield readOrigins(origins, from, Math.min(rowLength, end - from))
}

/**
 * Yields the inputs and the result of `pass`, block by block. A block is valid until the next pause.
 *
 * @param stride a block holds only the coordinates `from`, `from + stride`, and so on
 */
export function* combineRange(
  { pass, ...inputs }: Pick<StoredInputs, 'origins' | 'start'> & { readonly pass: CombinationPass },
  { start, end }: Range,
  stride = 1,
) {
  for (let from = start; from < end; from += rowLength) {
    const rows = { ...readRows({ ...inputs, d: end }, pass, from, stride), checked: true }
    const combined = blockMemory().row(0, Math.ceil(Math.min(rowLength, end - from) / stride))
    blockMemory().kernels.combine(pass.combination, rows, 0, combined.length, combined)
    yield { from, rows: rows.vectors.slice(0, inputs.origins.length), combined }
  }
}

/** Writes `minuend - vector` to `into`, which may be `vector`. Coordinates beyond the end of `minuend` are subtracted from 0. */
export const subtractFrom: BlockPass<
  { readonly minuend: Float32Array; readonly vector: Float32Array; readonly into: Float32Array },
  void
> = {
  name: 'subtract',
  *run({ minuend, vector, into }) {
    const origins = [{ bytes: bytesOf(vector), minuend }]
    for (let from = 0; from < vector.length; from += rowLength)
      for (const row of readOrigins(origins, from, Math.min(rowLength, vector.length - from)))
        yield copyInto(bytesOf(row), bytesOf(into.subarray(from)))
  },
}

/** Returns the fused kernels if the rows of the pass are plain differences from one model, as under local steps. */
function fusedKernels(
  inputs: StoredInputs,
  pass: ReductionPass | CombinationPass,
): DifferenceKernels | undefined {
  const { origins } = inputs
  const areDifferences = origins.every(
    ({ minuend, quantised }) => !quantised && minuend && minuend === origins[0]?.minuend,
  )
  return areDifferences && canFuse(inputs, pass) ? memoryOf(origins).fused : undefined
}

function canFuse({ kernels }: StoredInputs, { mixes, withStart }: ReductionPass | CombinationPass): boolean {
  return mixes.length === 0 && !withStart && kernels !== 'reference'
}

/** Vectors that are no differences, such as LEARN's gradients, have the inner products of their differences from 0. */
function fusedGram(inputs: StoredInputs, pass: ReductionPass) {
  if (pass.reduction.kind !== 'inner-products' || !canFuse(inputs, pass)) return undefined
  const ofDifferences = fusedKernels(inputs, pass)
  if (ofDifferences) return { kernel: ofDifferences.gram, read: readDifferences }
  const kernel = blockMemory().fused?.gram
  return kernel && { kernel, read: readNegated }
}

function fusedSum(inputs: StoredInputs, pass: CombinationPass): DifferenceKernel | undefined {
  const clamp = pass.combination
  if (clamp.kind !== 'clamped' || clamp.combination.kind !== 'weighted') return undefined
  return fusedKernels(inputs, pass)?.clampedSum(clamp.combination.weights, clamp.f)
}

function memoryOf(origins: readonly VectorOrigin[]): BlockMemory {
  return blockMemoryFor(origins.map(({ bytes }) => bytes))
}

/** Returns one whole block of the common minuend and of each subtrahend. Those outside the memory are read into rows. */
function readDifferences({ origins }: StoredInputs, from: number): Differences {
  const memory = memoryOf(origins)
  return {
    minuend: readMinuend(origins[0]?.minuend as Float32Array, from, memory.row(0, rowLength)),
    rows: origins.map(({ bytes }, i) => memory.read(bytes, { from, length: rowLength }, 1 + i)),
  }
}

function readNegated({ origins }: StoredInputs, from: number): Differences {
  const rows = readOrigins(origins, from, rowLength)
  return { minuend: blockMemory().row(0, rowLength).fill(0), rows }
}

function kernelsOf({ kernels }: StoredInputs): Kernels {
  return kernels === 'reference' ? referenceKernels : blockMemory().kernels
}

/** Gives the sums of each stripe, in the order that `Kernels.reduce` prescribes. Returns whether the rows are finite. */
function sumStripes(
  inputs: StoredInputs,
  { reduction }: Pick<ReductionPass, 'reduction'>,
  rows: Rows,
  { sums, onTerm }: { readonly sums: Float64Array; readonly onTerm: OnTerm },
): boolean {
  const length = rows.vectors[0]?.length ?? 0
  for (let from = 0; from < length; from += stripeLength) {
    const to = Math.min(from + stripeLength, length)
    if (!kernelsOf(inputs).reduce(reduction, rows, from, to, sums.fill(0))) return false
    onTerm(sums)
  }
  return true
}

function readRows(
  { origins, d, start, areChecked = false }: Omit<StoredInputs, 'kernels'>,
  { mixes, withStart }: ReductionPass | CombinationPass,
  from: number,
  stride = 1,
): Rows {
  const all = withStart && start !== undefined ? [...origins, { bytes: bytesOf(start) }] : origins
  const length = Math.min(rowLength, d - from)
  const vectors = stride === 1 ? readOrigins(all, from, length) : sampleOrigins(all, { from, length }, stride)
  return { vectors, mixes, isCached: true, checked: areChecked && !withStart }
}

/** Like `readOrigins`, for the coordinates `from`, `from + stride`, and so on. */
function sampleOrigins(origins: readonly VectorOrigin[], block: BlockRange, stride: number): Float32Array[] {
  const memory = blockMemory()
  const count = Math.ceil(block.length / stride)
  const first = memory.row(0, count)
  let loaded: Float32Array | undefined
  return origins.map((origin, i) => {
    const { bytes, minuend, quantised } = origin
    const values = quantised
      ? readRow(origin, block.from, memory.row(1 + i, block.length))
      : blockMemoryFor([bytes]).read(bytes, block, 1 + i)
    const row = sample(values, stride, memory.row(1 + i, count))
    if (minuend === undefined) return row
    if (minuend !== loaded) sample(minuend.subarray(block.from), stride, first)
    loaded = minuend
    memory.subtract(first, row, row)
    return row
  })
}

/** Zeros follow the end of `values`. `into` may begin where `values` does. */
function sample(values: Float32Array, stride: number, into: Float32Array): Float32Array {
  const count = Math.min(into.length, Math.ceil(values.length / stride))
  for (let k = 0; k < count; k++) into[k] = values[k * stride] as number
  return into.fill(0, count)
}

/** Reads one block of each vector into the rows from 1 on. Row 0 is free afterwards. */
function readOrigins(origins: readonly VectorOrigin[], from: number, length: number): Float32Array[] {
  const memory = blockMemory()
  const first = memory.row(0, length)
  let loaded: Float32Array | undefined
  return origins.map((origin, i) => {
    const { minuend } = origin
    const row = readRow(origin, from, memory.row(1 + i, length))
    if (minuend === undefined) return row
    if (minuend !== loaded) readMinuend(minuend, from, first)
    loaded = minuend
    memory.subtract(first, row, row)
    return row
  })
}

function readRow({ bytes, quantised }: VectorOrigin, from: number, row: Float32Array): Float32Array {
  if (quantised?.bits === 1) readSigns(bytes, quantised, from, row)
  else if (quantised) readQuantised(bytes, quantised, from, row)
  else readInto(bytes, 4 * from, bytesOf(row))
  return row
}

/** Zeros follow the end of `minuend`. */
function readMinuend(minuend: Float32Array, from: number, row: Float32Array): Float32Array {
  const block = minuend.subarray(from, from + row.length)
  copyInto(bytesOf(block), bytesOf(row))
  return row.fill(0, block.length)
}
