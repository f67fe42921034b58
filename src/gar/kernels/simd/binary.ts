/** Loads the WebAssembly binary that `npm run build` compiles from the AssemblyScript sources in `assembly/`. */
import { readBuilt } from '../../../util/module-file.ts'
import {
  compileModule,
  instantiateModule,
  type WasmMemory,
  type WasmModule,
} from '../../../util/webassembly.ts'
import type { SignKernels } from '../signs/sign-kernels.ts'

/**
 * The functions that the WebAssembly binary exports. Common parameters:
 * - `rows`: the address of an array of 32-bit pointers, one for each row.
 * - `bytes`: how many bytes to read from each row, a multiple of 64.
 * - `length`: a number of coordinates.
 * - `wide` (the boolean flag): true writes the result as float64, false as float32.
 *
 * Except for `touch`, `largestSize` and `sum`, a return value of 0 means that an input was NaN or infinite.
 */
export interface Kernel extends SignKernels {
  areFinite(rows: number, count: number, bytes: number): number
  largestSize(row: number, length: number): number
  /** Brings the rows into the cache. */
  touch(rows: number, count: number, bytes: number): number
  mean(rows: number, count: number, bytes: number, share: number, out: number, wide: boolean): number
  meanOfWide(rows: number, count: number, bytes: number, share: number, out: number): void
  weighted(rows: number, count: number, weights: number, bytes: number, out: number, wide: boolean): number
  scale(row: number, factor: number, bytes: number, out: number): void
  copy(row: number, bytes: number, out: number): void
  /**
   * Copies `bytes` bytes from each row, starting at offset `at`. The table `rows` lists the source addresses, and the
   * table `copies` the destination addresses.
   */
  gather(rows: number, copies: number, count: number, at: number, bytes: number): void
  /** Writes the rows as float64 to `out`, in the layout that `addSquaredDistances` reads. */
  widen(rows: number, count: number, length: number, out: number, stride: number): number
  addSquaredDistances(wide: number, count: number, bytes: number, stride: number, sums: number): void
  addInnerProducts(wide: number, count: number, bytes: number, stride: number, sums: number): void
  addSquaredDistancesTo(rows: number, count: number, point: number, length: number, sums: number): number
  /** assembly/gram.ts describes these two. */
  gramWorkBytes(count: number): number
  addGramOfDifferences(
    rows: number,
    count: number,
    minuend: number,
    at: number,
    work: number,
    sums: number,
  ): void
  sortBy(
    network: number,
    comparators: number,
    rows: number,
    count: number,
    at: number,
    bytes: number,
    out: number,
    stride: number,
  ): number
  /** Limits the row `out` in place to the interval between the rows `low` and `high`. */
  clamp(low: number, high: number, bytes: number, out: number): void
  nearestMean(
    sorted: number,
    stride: number,
    count: number,
    from: number,
    to: number,
    keep: number,
    bytes: number,
    masks: number,
    out: number,
  ): void
  subtractRows(a: number, b: number, bytes: number, out: number): void
  roundStochastically(row: number, groups: number, bits: number, scales: number, counter: number): void
  unpackLevels(out: number, groups: number, bits: number, scales: number, packed: number): void
  /** These three work on quantised groups of 256 values; assembly/levels.ts describes them. */
  packLevels(
    row: number,
    groups: number,
    bits: number,
    scales: number,
    packed: number,
    minScales: number,
  ): number
  sumGroupSquares(row: number, groups: number, sums: number): void
  addLevelsInto(
    out: number,
    row: number,
    groups: number,
    bits: number,
    scales: number,
    packed: number,
  ): number
  areOrdinaryLevels(groups: number, bits: number, scales: number, packed: number): number
  /** assembly/levels.ts describes it. */
  measureGroups(
    goal: number,
    start: number,
    error: number,
    position: number,
    groups: number,
    sums: number,
    trainedSums: number,
  ): void
  /** assembly/momentum.ts describes it. */
  nesterovStep(
    start: number,
    model: number,
    lead: number,
    nextLead: number,
    bytes: number,
    kept: number,
    beta: number,
  ): void
  /**
   * Adds up the float32 values that start at `address`. `bytes` is their total size, and must be a multiple of 128.
   * Benchmarks use this function to measure the memory bandwidth.
   */
  sum(address: number, bytes: number): number
}

type RankMean = (rows: number, bytes: number, share: number, out: number) => number
type Sort = (rows: number, at: number, bytes: number, out: number, stride: number) => number
/**
 * In the block at the offset `at`, overwrites `minuend` with the clamped weighted sum of the differences `minuend - row`.
 * Adds their squared distances from that result to `sums`. `work` is memory of the size `gramWorkBytes`.
 */
type ClampedSum = (
  rows: number,
  minuend: number,
  weights: number,
  f: number,
  at: number,
  work: number,
  sums: number,
) => void

export interface Binary {
  readonly kernel: Kernel
  /**
   * Returns a kernel that sorts the n values of each coordinate in registers, and averages those at the sorted indices
   * from..to-1. Undefined if the binary has no kernel for these arguments.
   */
  rankMean(n: number, from: number, to: number): RankMean | undefined
  /** Returns the function that sorts n values in registers. Undefined if the binary has no function for this n. */
  sort(n: number): Sort | undefined
  /** Undefined if the binary has no such kernel for n rows. */
  clampedSum(n: number): ClampedSum | undefined
}

/** Instantiates the binary with `memory`. Undefined if it was not built, or if this engine has no WebAssembly SIMD. */
export function loadBinary(memory: WasmMemory): Binary | undefined {
  const module = compiledModule(memory.buffer instanceof SharedArrayBuffer ? 'shared' : 'private')
  if (module === undefined) return undefined
  const exports = instantiateModule(module, memory) as Kernel & { readonly [name: string]: unknown }
  return {
    kernel: exports,
    rankMean: (n, from, to) => exports[`rankMean_${n}_${from}_${to}`] as RankMean | undefined,
    sort: (n) => exports[`sort_${n}`] as Sort | undefined,
    clampedSum: (n) => exports[`clampedSum_${n}`] as ClampedSum | undefined,
  }
}

const modules: { shared?: WasmModule; private?: WasmModule } = {}

/**
 * Returns the compiled binary, which is cached after the first call. Undefined if the binary is missing or cannot run.
 */
function compiledModule(kind: keyof typeof modules): WasmModule | undefined {
  if (modules[kind] === undefined) {
    const bytes = readBuilt(import.meta.url, 'kernels.wasm')
    const module = bytes && compileModule(kind === 'shared' ? bytes : importingPrivateMemory(bytes))
    if (module !== undefined) modules[kind] = module
  }
  return modules[kind]
}

/**
 * Returns a copy of a WebAssembly binary, patched to import private memory instead of shared memory. Copying an array
 * into private memory is almost three times as fast, because V8 fills shared memory word by word.
 *
 * The patch changes one byte. In the binary, the import's name "memory" is followed by a kind (2, a memory) and by
 * flags. The flags change from 3 (shared, with a maximum size) to 1 (private, with a maximum size).
 */
function importingPrivateMemory(shared: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  const bytes = shared.slice()
  const name = new TextEncoder().encode('memory\x02\x03')
  const at = bytes.findIndex((_, i) => name.every((byte, k) => bytes[i + k] === byte))
  if (at >= 0) bytes[at + name.length - 1] = 1
  return bytes
}
