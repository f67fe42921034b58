/**
 * Splits gradients into numbered chunks, for a transport that may lose some of them. A chunk arrives whole or not at
 * all.
 *
 * The receiver records which chunks have arrived. So it need not mark lost coordinates with a special value such as
 * NaN.
 */
import { f32 } from '../../../messaging/codec.ts'
import type { DescribeTag, Step, Tag, TagDescription } from '../../../messaging/mesh.ts'
import { describeRendezvous } from '../../../protocols/rendezvous.ts'

export interface Chunking {
  readonly dimension: number
  /** Number of coordinates of a chunk. The last chunk may be shorter. */
  readonly length: number
}

export interface CoordinateRange {
  readonly from: number
  readonly to: number
}

export function chunkingOf(dimension: number, chunkBytes: number): Chunking {
  return { dimension, length: chunkBytes / Float32Array.BYTES_PER_ELEMENT }
}

export function chunksPerGradient({ dimension, length }: Chunking): number {
  return Math.ceil(dimension / length)
}

export function chunkRange({ dimension, length }: Chunking, part: number): CoordinateRange {
  return { from: Math.min(dimension, part * length), to: Math.min(dimension, (part + 1) * length) }
}

export class PartialVector {
  readonly chunking: Chunking
  /** The vector at its full length, with 0 for each coordinate that has not arrived. Read-only. */
  readonly values: Float32Array
  /** Records which chunks have arrived. Chunk i sets bit i % 8 of byte floor(i / 8). */
  readonly #bitmap: Uint8Array
  #count = 0

  constructor(chunking: Chunking) {
    this.chunking = chunking
    this.values = new Float32Array(chunking.dimension)
    this.#bitmap = new Uint8Array(Math.ceil(chunksPerGradient(chunking) / 8))
  }

  get count(): number {
    return this.#count
  }

  get isWhole(): boolean {
    return this.#count === chunksPerGradient(this.chunking)
  }

  has(part: number): boolean {
    return (((this.#bitmap[part >> 3] ?? 0) >> (part & 7)) & 1) === 1
  }

  take(part: number, chunk: Float32Array): void {
    if (this.has(part)) return
    this.values.set(chunk, chunkRange(this.chunking, part).from)
    this.#bitmap[part >> 3] = (this.#bitmap[part >> 3] ?? 0) | (1 << (part & 7))
    this.#count += 1
  }

  missing(): number[] {
    return Array.from({ length: chunksPerGradient(this.chunking) }, (_, part) => part).filter(
      (part) => !this.has(part),
    )
  }

  chunk(part: number): Float32Array | undefined {
    if (!this.has(part)) return undefined
    const { from, to } = chunkRange(this.chunking, part)
    return this.values.subarray(from, to)
  }
}

export function fillGaps(newer: PartialVector, older: PartialVector): PartialVector {
  if (newer.isWhole) return newer
  const filled = new PartialVector(newer.chunking)
  for (let part = 0; part < chunksPerGradient(newer.chunking); part++) {
    const chunk = newer.chunk(part) ?? older.chunk(part)
    if (chunk !== undefined) filled.take(part, chunk)
  }
  return filled
}

export const chunkTag = (step: Step, part: number): Tag => ({ ...chunkTagPattern(step), part })
export const chunkTagPattern = (step: Step) => ({ step, phase: 'gradient', kind: 'chunk', round: 0 })

/**
 * Returns a function that gives the size limit, encoding and audience of each AggregaThor message, by tag.
 *
 * @param chunking how gradients are split into chunks; undefined if they are sent whole
 */
export function describeAggregathor(dimension: number, chunking: Chunking | undefined): DescribeTag {
  const model = describeVector(dimension, 'all')
  const gradient = describeVector(dimension, 'recipients')
  return (tag) => {
    const { phase, kind, round, origin, part } = tag
    if (phase !== 'gradient' && phase !== 'model') return describeRendezvous(tag)
    if (round !== 0 || origin !== undefined) return undefined
    if (phase === 'gradient' && chunking !== undefined)
      return kind === 'chunk' && part !== undefined ? describeChunk(chunking, part) : undefined
    if (kind !== 'value' || part !== undefined) return undefined
    return phase === 'model' ? model : gradient
  }
}

function describeChunk(chunking: Chunking, part: number): TagDescription | undefined {
  const { from, to } = chunkRange(chunking, part)
  return from < to ? describeVector(to - from, 'recipients') : undefined
}

function describeVector(length: number, audience: TagDescription['audience']): TagDescription {
  return { maxBytes: 4 * length, codec: f32(length), audience, isPublic: true }
}
