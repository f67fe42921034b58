/**
 * A pass reads large vectors once, block by block. It is written once, as a generator that yields after each block, and
 * runs in one of three ways: at once, with pauses for the event loop, or on other threads (`ScratchSpace.run`).
 */
import { setImmediate } from 'node:timers/promises'
import { bytesOf, copyInto } from './typed-array.ts'

export interface BlockPass<Input, Output> {
  /** Identifies the pass between threads. */
  readonly name: string
  /** The input and the output are plain data. The input may also hold files. */
  run(input: Input): Generator<void, Output, void>
  /** Gives the same output as `run`, and divides the work among the threads. */
  runOnThreads?(input: Input, threads: PassThreads): Promise<Output>
}

export interface PassThreads {
  readonly count: number
  /** @param thread below `count` */
  run<Input, Output>(pass: BlockPass<Input, Output>, input: Input, thread: number): Promise<Output>
}

/** Runs a pass without a pause. */
export function finishPass<Input, Output>(pass: BlockPass<Input, Output>, input: Input): Output {
  return withoutPauses(pass.run(input))
}

export function withoutPauses<Output>(blocks: Iterator<void, Output, void>): Output {
  for (;;) {
    const { done, value } = blocks.next()
    if (done) return value
  }
}

const sliceMs = 20

/** Works through `blocks` on this thread, and lets the event loop run every 20 ms. */
export async function withPauses<Output>(blocks: Iterator<void, Output, void>): Promise<Output> {
  for (let start = performance.now(); ; ) {
    const { done, value } = blocks.next()
    if (done) return value
    if (performance.now() - start < sliceMs) continue
    await setImmediate()
    start = performance.now()
  }
}

/** The coordinates that `inSlices` handles at once: a few milliseconds of work, even in new memory. */
const sliceLength = 2 ** 20

/** Calls `work` for consecutive ranges of `length` coordinates, with pauses between them. */
export function inSlices(length: number, work: (from: number, to: number) => void): Promise<void> {
  function* slices() {
    for (let from = 0; from < length; from += sliceLength) {
      if (from > 0) yield
      work(from, Math.min(length, from + sliceLength))
    }
  }
  return withPauses(slices())
}

/** Copies a vector, with pauses. */
export async function copyVector(
  vector: Float32Array,
  into: Float32Array = new Float32Array(vector.length),
): Promise<Float32Array> {
  await inSlices(vector.length, (from, to) =>
    copyInto(bytesOf(vector.subarray(from, to)), bytesOf(into.subarray(from))),
  )
  return into
}
