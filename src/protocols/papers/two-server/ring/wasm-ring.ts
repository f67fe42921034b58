/**
 * Vector arithmetic modulo 2^64 in WebAssembly. Vectors are processed in pieces of fixed size (stripes), so the
 * module's memory does not grow with their length.
 */
import { readBuilt } from '../../../../util/module-file.ts'
import {
  compileModule,
  createMemory,
  instantiateModule,
  type WasmMemory,
} from '../../../../util/webassembly.ts'
import { referenceRing } from './reference-ring.ts'
import { lengthOf, type Ring, type Words } from './ring.ts'

/**
 * The functions of the WebAssembly module (ring/assembly/index.ts). Arrays are passed as byte addresses in its memory.
 * `stride` and `step` are in bytes too.
 */
interface Binary {
  expand(key: number, stream: number, counter: number, blocks: number, out: number): void
  add(a: number, b: number, bytes: number, out: number): void
  subtract(a: number, b: number, bytes: number, out: number): void
  multiply(a: number, b: number, bytes: number, out: number): void
  addProducts(
    a: number,
    rows: number,
    b: number,
    columns: number,
    bytes: number,
    stride: number,
    sums: number,
  ): void
  addWeighted(weights: number, rows: number, count: number, bytes: number, stride: number, out: number): void
  spread(signs: number, words: number, out: number): void
  split(elements: number, bytes: number): void
  addSigned(
    signs: number,
    rows: number,
    count: number,
    bytes: number,
    stride: number,
    sums: number,
    step: number,
  ): void
}

/**
 * Vectors are processed in pieces (stripes) of this many elements, 16 KiB each. Must be a multiple of 16, because
 * `project` takes the random signs for 16 elements from one 32-bit word.
 */
const stripeLength = 2048
const stripeBytes = 8 * stripeLength
const blockBytes = 64
/** Largest number of memory pages that 32-bit addresses can reach. */
const maxPages = 65_536
const pageBytes = 65_536

/**
 * Returns the WebAssembly implementation of `Ring`, or undefined if SIMD is not available or the binary was not built.
 */
export function wasmRing(): Ring | undefined {
  const bytes = readBuilt(import.meta.url, 'ring.wasm')
  const module = bytes && compileModule(bytes)
  if (module === undefined) return undefined
  const memory = createMemory(1, maxPages)
  return new WasmRing(instantiateModule(module, memory) as Binary, memory)
}

class WasmRing implements Ring {
  readonly name = 'wasm'
  readonly #binary: Binary
  readonly #memory: WasmMemory

  constructor(binary: Binary, memory: WasmMemory) {
    this.#binary = binary
    this.#memory = memory
  }

  expand(seed: Uint8Array, stream: number, length: number): Words {
    const out = new Uint32Array(2 * length)
    const allocate = this.#allocator()
    const [key, at] = [this.#putKey(seed, allocate), allocate(stripeBytes)]
    for (const { from, to } of stripes(length)) {
      const blocks = Math.ceil((8 * (to - from)) / blockBytes)
      this.#binary.expand(key, stream, (8 * from) / blockBytes, blocks, at)
      out.set(this.#at(at, to - from), 2 * from)
    }
    return out
  }

  add(a: Words, b: Words): Words {
    return this.#each('add', a, b)
  }

  subtract(a: Words, b: Words): Words {
    return this.#each('subtract', a, b)
  }

  multiply(a: Words, b: Words): Words {
    return this.#each('multiply', a, b)
  }

  #each(operation: 'add' | 'subtract' | 'multiply', a: Words, b: Words): Words {
    const out = new Uint32Array(a.length)
    const allocate = this.#allocator()
    const [left, right] = [allocate(stripeBytes), allocate(stripeBytes)]
    for (const stripe of stripes(lengthOf(a))) {
      const bytes = this.#put([a], stripe, left)
      this.#put([b], stripe, right)
      this.#binary[operation](left, right, bytes, left)
      out.set(this.#at(left, bytes / 8), 2 * stripe.from)
    }
    return out
  }

  products(a: readonly Words[], b: readonly Words[]): Words {
    const count = a.length * b.length
    const allocate = this.#allocator()
    const [left, right] = [allocate(a.length * stripeBytes), allocate(b.length * stripeBytes)]
    const sums = allocate(8 * count)
    this.#at(sums, count).fill(0)
    for (const stripe of stripes(lengthOf(a[0]))) {
      const bytes = this.#put(a, stripe, left)
      this.#put(b, stripe, right)
      this.#binary.addProducts(left, a.length, right, b.length, bytes, stripeBytes, sums)
    }
    return this.#at(sums, count).slice()
  }

  weigh(weights: Words, rows: readonly Words[]): Words {
    const result = new Uint32Array(rows[0]?.length ?? 0)
    const allocate = this.#allocator()
    const [factors, at] = [allocate(weights.byteLength), allocate(rows.length * stripeBytes)]
    const out = allocate(stripeBytes)
    this.#at(factors, rows.length).set(weights)
    for (const stripe of stripes(lengthOf(result))) {
      const bytes = this.#put(rows, stripe, at)
      this.#at(out, bytes / 8).fill(0)
      this.#binary.addWeighted(factors, at, rows.length, bytes, stripeBytes, out)
      result.set(this.#at(out, bytes / 8), 2 * stripe.from)
    }
    return result
  }

  project(seed: Uint8Array, count: number, rows: readonly Words[]): Words[] {
    const allocate = this.#allocator()
    const [key, at] = [this.#putKey(seed, allocate), allocate(rows.length * stripeBytes)]
    const [signs, factors] = [allocate(stripeLength / 4), allocate(2 * stripeLength)]
    const step = 8 * count
    const sums = allocate(rows.length * step)
    this.#at(sums, rows.length * count).fill(0)
    for (const stripe of stripes(lengthOf(rows[0]))) {
      // The binary reads two elements at a time, so a row with an odd length must be followed by a zero.
      this.#at(at, rows.length * stripeLength).fill(0)
      const bytes = this.#put(rows, stripe, at)
      this.#binary.split(at, rows.length * stripeBytes)
      const blocks = Math.ceil(bytes / 8 / 4 / blockBytes)
      for (let j = 0; j < count; j++) {
        this.#binary.expand(key, j, stripe.from / 4 / blockBytes, blocks, signs)
        this.#binary.spread(signs, Math.ceil(bytes / 8 / 16), factors)
        const even = Math.ceil(bytes / 16) * 16
        this.#binary.addSigned(factors, at, rows.length, even, stripeBytes, sums + 8 * j, step)
      }
    }
    return rows.map((_, i) => this.#at(sums + i * step, count).slice())
  }

  /**
   * Each call of the returned function allocates the next region of memory, and returns its address. The memory grows
   * if necessary.
   */
  #allocator(): (bytes: number) => number {
    let end = 0
    return (bytes) => {
      const at = end
      end += Math.ceil(bytes / blockBytes) * blockBytes
      const missing = end - this.#memory.buffer.byteLength
      if (missing > 0) this.#memory.grow(Math.ceil(missing / pageBytes))
      return at
    }
  }

  #at(address: number, elements: number): Words {
    return new Uint32Array(this.#memory.buffer, address, 2 * elements)
  }

  #putKey(seed: Uint8Array, allocate: (bytes: number) => number): number {
    const key = allocate(seed.byteLength)
    new Uint8Array(this.#memory.buffer, key).set(seed)
    return key
  }

  /**
   * Copies the elements `from` to `to - 1` of each row into WebAssembly memory. The copies start at `address`, and lie
   * `stripeBytes` apart. Returns the number of bytes copied per row.
   */
  #put(rows: readonly Words[], { from, to }: Stripe, address: number): number {
    for (const [i, row] of rows.entries())
      this.#at(address + i * stripeBytes, to - from).set(row.subarray(2 * from, 2 * to))
    return 8 * (to - from)
  }
}

interface Stripe {
  readonly from: number
  readonly to: number
}

function* stripes(length: number): Generator<Stripe, void, undefined> {
  for (let from = 0; from < length; from += stripeLength)
    yield { from, to: Math.min(from + stripeLength, length) }
}

let sharedRing: Ring | undefined

export function defaultRing(): Ring {
  sharedRing ??= wasmRing() ?? referenceRing
  return sharedRing
}
