/** Errors of the thread pool, of its memory and of vector streams. */
import { createErrorFactory, type Sentences } from '../../util/coded-error.ts'

export type AggregatorProblem =
  | { readonly code: 'AGGREGATOR_BAD_THREADS'; readonly threads: number; readonly maxThreads: number }
  | { readonly code: 'AGGREGATOR_BAD_STRIPES'; readonly stripes: number }
  | { readonly code: 'AGGREGATOR_BAD_SIZE'; readonly n: number; readonly d: number }
  | { readonly code: 'AGGREGATOR_MEMORY_FULL'; readonly wantedBytes: number; readonly usedBytes: number }
  | { readonly code: 'AGGREGATOR_NOT_ALLOCATED'; readonly position: number }
  | { readonly code: 'AGGREGATOR_BAD_RESULT'; readonly length: number; readonly expected: number }
  | { readonly code: 'AGGREGATOR_WORKER_DIED'; readonly reason: string }
  | { readonly code: 'AGGREGATOR_CLOSED' }
  | {
      readonly code: 'AGGREGATOR_BAD_BLOCK'
      readonly from: number
      readonly rows: number
      readonly expected: number
    }
  | { readonly code: 'AGGREGATOR_RAGGED_BLOCK'; readonly from: number; readonly position: number }
  | { readonly code: 'AGGREGATOR_WRONG_LENGTH'; readonly coordinates: number; readonly expected: number }

export const aggregatorSentences: Sentences<AggregatorProblem> = {
  /** The number of threads is invalid. */
  AGGREGATOR_BAD_THREADS: ({ threads, maxThreads }) =>
    `${threads} is not a valid number of threads. Give a whole number from 1 to ${maxThreads}.`,
  /** The number of stripes is invalid. */
  AGGREGATOR_BAD_STRIPES: ({ stripes }) =>
    `A block of a stream cannot have ${stripes} stripes. Give a whole number from 1 up.`,
  /** The number of vectors or coordinates is invalid. */
  AGGREGATOR_BAD_SIZE: ({ n, d }) =>
    `Cannot allocate ${n} vectors of ${d} coordinates. Give whole numbers from 1 up.`,
  /** The machine's memory, or the threads' shared 4 GiB, is used up. */
  AGGREGATOR_MEMORY_FULL: ({ wantedBytes, usedBytes }) =>
    `Cannot allocate ${wantedBytes} bytes: threads can share 4 GiB, and ${usedBytes} bytes are in use. Release vectors, or use aggregateStream.`,
  /** A vector was released, or is only part of an allocation. */
  AGGREGATOR_NOT_ALLOCATED: ({ position }) =>
    `Vector ${position} was not allocated by this aggregator, is only a part of such a vector, or was released. Pass the vectors that allocate returned.`,
  /** `into` needs the right length, and its own allocation. */
  AGGREGATOR_BAD_RESULT: ({ length, expected }) =>
    `The result vector (${length} coordinates) has the wrong length or no allocation of its own. Allocate a separate vector of ${expected} coordinates.`,
  /** A thread ended unexpectedly. */
  AGGREGATOR_WORKER_DIED: ({ reason }) =>
    `A thread of the aggregator ended unexpectedly (${reason}). Close the aggregator and create another one.`,
  /** The aggregator is closed. */
  AGGREGATOR_CLOSED: () => 'The aggregator is closed. Create another one.',
  /** A stream's block has the wrong number of rows. */
  AGGREGATOR_BAD_BLOCK: ({ from, rows, expected }) =>
    `The block at coordinate ${from} has ${rows} rows, but the source declares ${expected}. Put a part of each vector in every block.`,
  /** The rows of a block differ in length. */
  AGGREGATOR_RAGGED_BLOCK: ({ from, position }) =>
    `In the block at coordinate ${from}, row ${position} differs in length from row 0. Cut all vectors at the same coordinates.`,
  /** A stream has the wrong number of coordinates. */
  AGGREGATOR_WRONG_LENGTH: ({ coordinates, expected }) =>
    `The source gave ${coordinates} coordinates, but declares ${expected}. Give the same complete vectors in every pass.`,
}

export const aggregatorError = createErrorFactory(aggregatorSentences)
