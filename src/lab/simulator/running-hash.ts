/**
 * A 64-bit hash of a sequence of numbers and texts, to tell whether two runs were equal. It is fast and not
 * cryptographic.
 *
 * The hash has two lanes of 32 bits. Each added word costs one multiplication and one rotation per lane. The finalizer
 * comes from MurmurHash3 (Appleby, public domain). All arithmetic is on integers, so every JavaScript engine gives the
 * same hash.
 */
export class RunningHash {
  #a = 0x243f6a88
  #b = 0x85a308d3
  #words = 0

  /** Adds the low 32 bits of an integer. */
  addWord(value: number): void {
    const a = Math.imul(this.#a ^ value, 0x9e3779b1)
    const b = Math.imul(this.#b ^ value, 0x85ebca77)
    this.#a = (a << 13) | (a >>> 19)
    this.#b = ((b << 17) | (b >>> 15)) ^ a
    this.#words += 1
  }

  /** Adds an integer from 0 to 2^53. */
  addInteger(value: number): void {
    this.addWord(value | 0)
    this.addWord(Math.floor(value / 0x100000000))
  }

  addText(value: string): void {
    this.addWord(value.length)
    for (let i = 0; i < value.length; i++) this.addWord(value.charCodeAt(i))
  }

  /** A 32-bit hash of everything added so far. */
  hash32(): number {
    return scramble(this.#a ^ this.#b ^ this.#words)
  }

  /** The 64-bit hash of everything added so far, as two 32-bit words. More values can be added afterwards. */
  hash64(): readonly [number, number] {
    const a = scramble(this.#a ^ this.#words)
    return [a, scramble(this.#b ^ a)]
  }

  /** `hash64` as 16 hexadecimal digits. */
  digest(): string {
    return this.hash64()
      .map((lane) => lane.toString(16).padStart(8, '0'))
      .join('')
  }
}

/** MurmurHash3's 32-bit finalizer: every bit of the result depends on every bit of `word`. */
export function scramble(word: number): number {
  let h = word ^ (word >>> 16)
  h = Math.imul(h, 0x85ebca6b)
  h ^= h >>> 13
  h = Math.imul(h, 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
