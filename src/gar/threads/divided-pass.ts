/**
 * Passes that several threads can share, each with its own range of coordinates. The result does not depend on their
 * number: a thread returns the terms of a sum instead of the sum, and the caller adds all terms in their order.
 */
import type { BlockPass, PassThreads } from '../../util/block-pass.ts'
import { rowLength } from '../kernels/block-memory.ts'
import { stripeLength } from '../kernels/kernels.ts'

/** The coordinates `start` to `end - 1`. */
export interface Range {
  readonly start: number
  readonly end: number
}

/** Gets the terms in the order of their coordinates. A term is valid only during the call. */
export type OnTerm = (term: Float64Array) => void

/** Work in which each row of `rowLength` coordinates is independent of the others. */
export interface RangeWork<Input> {
  /** Identifies the work between threads. */
  readonly name: string
  /** Gives about one term for each stripe, or fewer. Returns false if it has met a value that is not finite. */
  run(input: Input, range: Range, onTerm: OnTerm): Generator<void, boolean, void>
}

/** One reading of a range. */
export interface Sweep<Input = unknown> {
  readonly work: RangeWork<Input>
  readonly input: Input
  readonly range: Range
  /** The length of a term. */
  readonly width: number
  readonly onTerm: OnTerm
}

/** Yields sweeps, and learns of each whether its values were finite. */
export type Sweeps<Output> = Generator<Sweep, Output, boolean>

/** A thread takes about as much memory as this many coordinates, so a shorter range gets none of its own. */
export const leastThreadRange = 2 ** 22

/** Each thread takes memory, and the work outside the passes soon outweighs what another one saves. */
const maxThreads = 8

/** Returns how many threads share a range of this length, if the machine has enough. */
export const threadsFor = (length: number): number =>
  Math.max(1, Math.min(maxThreads, Math.floor(length / leastThreadRange)))

/** The threads' terms wait in memory until all of them have finished. This many numbers take 32 MiB. */
const maxWaitingNumbers = 2 ** 22

export function dividedPass<Input, Output>(
  name: string,
  sweepsOf: (input: Input) => Sweeps<Output>,
): BlockPass<Input, Output> {
  return {
    name,
    *run(input) {
      const sweeps = sweepsOf(input)
      let next = sweeps.next()
      while (next.done !== true) {
        const { work, input, range, onTerm } = next.value
        next = sweeps.next(yield* work.run(input, range, onTerm))
      }
      return next.value
    },
    async runOnThreads(input, threads) {
      const sweeps = sweepsOf(input)
      let next = sweeps.next()
      while (next.done !== true) next = sweeps.next(await shareSweep(next.value, threads))
      return next.value
    },
  }
}

/** Yields one sweep, and returns the sum of its terms; undefined if a value was not finite. */
export function* sumOfSweep<Input>(sweep: Omit<Sweep<Input>, 'onTerm'>): Sweeps<Float64Array | undefined> {
  const total = new Float64Array(sweep.width)
  return (yield { ...sweep, onTerm: (term) => addTerm(total, term) }) ? total : undefined
}

export function addTerm(total: Float64Array, term: Float64Array): void {
  for (let i = 0; i < total.length; i++) total[i] = (total[i] as number) + (term[i] as number)
}

/** Returns what one thread does of a sweep. Its output is the terms; undefined if a value was not finite. */
export function threadPass<Input>(
  work: RangeWork<Input>,
): BlockPass<Pick<Sweep<Input>, 'input' | 'range'>, Float64Array[] | undefined> {
  return {
    name: `part of ${work.name}`,
    *run({ input, range }) {
      const terms: Float64Array[] = []
      return (yield* work.run(input, range, (term) => terms.push(term.slice()))) ? terms : undefined
    },
  }
}

async function shareSweep(
  { work, input, range, width, onTerm }: Sweep,
  threads: PassThreads,
): Promise<boolean> {
  const length = range.end - range.start
  const count = Math.min(threads.count, threadsFor(length))
  const lengthAtOnce = Math.min(length, (stripeLength * maxWaitingNumbers) / width)
  const partLength = rowLength * Math.ceil(lengthAtOnce / count / rowLength)
  for (const together of divide(range, count * partLength)) {
    const parts = divide(together, partLength).map((part, i) =>
      threads.run(threadPass(work), { input, range: part }, i),
    )
    // After a failure too, no thread may go on writing to the caller's memory.
    await Promise.allSettled(parts)
    for (const terms of await Promise.all(parts)) {
      if (terms === undefined) return false
      for (const term of terms) onTerm(term)
    }
  }
  return true
}

function divide({ start, end }: Range, length: number): Range[] {
  const parts: Range[] = []
  for (let from = start; from < end; from += length)
    parts.push({ start: from, end: Math.min(end, from + length) })
  return parts
}
