/**
 * The trace of a run: one line for each delivery, in the order of time. Deliveries that the receiver refused are
 * included.
 *
 *     12.345 p003>p001 p002 1/gradient/value/0 0 48 0d9f3be26c7a1584
 *
 * The fields are: virtual time in ms; sender>receiver; original sender; tag; variant; length in bytes; digest. The
 * variant is 0, unless the original sender sent different payloads under one tag: these are numbered 0, 1, and so on.
 *
 * Each run also reports a hash of all its lines, so equal hashes mean equal runs. `hashTrace` recomputes this hash
 * from a saved trace.
 */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { simError } from './errors.ts'
import { RunningHash } from './running-hash.ts'

/** Called with one line of text for each message that the simulator delivers. The line has no trailing newline. */
export type TraceSink = (line: string) => void

export interface TraceClock {
  now(): Milliseconds
}

export interface TracedPublication {
  readonly byteLength: number
  readonly traceEntry: TraceEntry
}

interface Note {
  readonly atMicros: number
  readonly via: number
  readonly to: number
  readonly publication: TracedPublication
}

export const tailLength = 40

export class Trace {
  readonly #clock: TraceClock
  readonly #peers: readonly PeerId[]
  readonly #sink: TraceSink | undefined
  readonly #hash = new TraceHash()
  readonly #ring: Note[] = []
  readonly #sentMessages: Float64Array
  readonly #sentBytes: Float64Array
  #deliveries = 0

  constructor(clock: TraceClock, peers: readonly PeerId[], sink?: TraceSink) {
    this.#clock = clock
    this.#peers = peers
    this.#sink = sink
    this.#sentMessages = new Float64Array(peers.length)
    this.#sentBytes = new Float64Array(peers.length)
  }

  get deliveries(): number {
    return this.#deliveries
  }

  get hash(): string {
    return this.#hash.digest()
  }

  sentBy(position: number): { readonly messages: number; readonly bytes: number } {
    return { messages: this.#sentMessages[position] ?? 0, bytes: this.#sentBytes[position] ?? 0 }
  }

  record(via: number, to: number, publication: TracedPublication): void {
    this.#sentMessages[via] = (this.#sentMessages[via] ?? 0) + 1
    this.#sentBytes[via] = (this.#sentBytes[via] ?? 0) + publication.byteLength
    const atMicros = Math.round(1000 * this.#clock.now())
    this.#hash.add(atMicros, via, to, publication.traceEntry)
    const note = { atMicros, via, to, publication }
    this.#ring[this.#deliveries % tailLength] = note
    this.#deliveries += 1
    this.#sink?.(this.#format(note))
  }

  tail(): readonly string[] {
    const start = Math.max(0, this.#deliveries - tailLength)
    return Array.from({ length: this.#deliveries - start }, (_, i) => this.#ring[(start + i) % tailLength])
      .filter((note) => note !== undefined)
      .map((note) => this.#format(note))
  }

  #format({ atMicros, via, to, publication }: Note): string {
    return formatTraceLine(atMicros, this.#peers[via] ?? '', this.#peers[to] ?? '', publication.traceEntry)
  }
}

/** The part of a trace line that is the same for all deliveries of one message. */
export interface TraceEntry {
  /** The end of the line: original sender, tag, variant, length and digest. */
  readonly text: string
  /** The 64-bit hash of `text`, as two 32-bit halves. */
  readonly hash: readonly [number, number]
}

export function traceEntry(text: string): TraceEntry {
  const hash = new RunningHash()
  hash.addText(text)
  return { text, hash: hash.hash64() }
}

export function formatTraceLine(atMicros: number, via: PeerId, to: PeerId, { text }: TraceEntry): string {
  return `${(atMicros / 1000).toFixed(3)} ${via}>${to} ${text}`
}

export class TraceHash {
  readonly #hash = new RunningHash()

  add(atMicros: number, via: number, to: number, { hash: [high, low] }: TraceEntry): void {
    this.#hash.addInteger(atMicros)
    this.#hash.addWord(via * 0x10000 + to)
    this.#hash.addWord(high)
    this.#hash.addWord(low)
  }

  digest(): string {
    return this.#hash.digest()
  }
}

const line = /^(\d+)\.(\d{3}) p(\d+)>p(\d+) (.+)$/

/**
 * Computes the trace hash of a run from the lines of its trace. Empty lines are ignored.
 *
 * @throws SIM_BAD_TRACE
 */
export function hashTrace(lines: Iterable<string>): string {
  const hash = new TraceHash()
  for (const text of lines) {
    if (text === '') continue
    const [, ms, micros, via, to, publication] = line.exec(text) ?? []
    if (publication === undefined) throw simError({ code: 'SIM_BAD_TRACE', line: text })
    hash.add(Number(`${ms}${micros}`), Number(via), Number(to), traceEntry(publication))
  }
  return hash.digest()
}

const prime1 = 0x9e3779b1 | 0
const prime2 = 0x85ebca77 | 0

/**
 * Returns a payload's hash as 16 hexadecimal digits. The hash need not be cryptographic, because nobody can forge
 * payloads in a simulator.
 *
 * The algorithm is based on XXH32 (Collet, BSD 2-Clause), which is fast: hashing the gradient
 * of an MLP (318 KB) takes 0.05 ms. Integer arithmetic gives the same digits on every JavaScript engine.
 */
export function digestPayload(payload: Uint8Array): string {
  const { buffer, byteOffset, byteLength } = alignToWord(payload)
  const words = new Int32Array(buffer, byteOffset, byteLength >>> 2)
  const inLanes = words.length & ~3
  const hash = new RunningHash()
  for (const lane of lanesOf(words.subarray(0, inLanes))) hash.addWord(lane)
  hash.addWord(byteLength)
  for (const byte of payload.subarray(4 * inLanes)) hash.addWord(byte)
  return hash.digest()
}

/**
 * The inner loop of `digestPayload`. Keep it a separate, integer-only function: that more than doubles its speed in V8.
 */
function lanesOf(words: Int32Array): readonly [number, number, number, number] {
  let a = 0x243f6a88 | 0
  let b = 0x85a308d3 | 0
  let c = 0x13198a2e | 0
  let d = 0x03707344 | 0
  for (let i = 0; i < words.length; i += 4) {
    a = (a + Math.imul(words[i] as number, prime2)) | 0
    b = (b + Math.imul(words[i + 1] as number, prime2)) | 0
    c = (c + Math.imul(words[i + 2] as number, prime2)) | 0
    d = (d + Math.imul(words[i + 3] as number, prime2)) | 0
    a = Math.imul((a << 13) | (a >>> 19), prime1)
    b = Math.imul((b << 13) | (b >>> 19), prime1)
    c = Math.imul((c << 13) | (c >>> 19), prime1)
    d = Math.imul((d << 13) | (d >>> 19), prime1)
  }
  return [a, b, c, d]
}

/** Returns `payload`, or a copy if `payload` lacks the 4-byte alignment that an Int32Array requires. */
function alignToWord(payload: Uint8Array): Uint8Array {
  return payload.byteOffset % 4 === 0 ? payload : new Uint8Array(payload)
}
