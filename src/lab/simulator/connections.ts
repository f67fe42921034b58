/** Which members can reach each other: broken connections, partitions and crashed processes. */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { simError } from './errors.ts'

/**
 * The bit that is set in an entry of `#broken` when `break()` has cut the connection. The lower bits of the entry count
 * the network partitions that currently separate the two members.
 */
const manuallyBroken = 0x8000

export class Connections {
  readonly #peers: readonly PeerId[]
  /**
   * Records for each pair of members why their connection is broken. An entry of 0 means that the connection works.
   *
   * An entry packs two fields into 16 bits:
   * - The top bit (`manuallyBroken`) is set if `break()` has cut the connection.
   * - The lower 15 bits count the network partitions that currently separate the pair.
   *
   * The entries form a symmetric matrix, stored row by row.
   */
  readonly #broken: Uint16Array
  readonly #gone = new Set<number>()
  readonly #reachable = new Map<number, ReadonlySet<PeerId>>()
  readonly #everyone: ReadonlySet<PeerId>
  #brokenPairs = 0

  constructor(peers: readonly PeerId[]) {
    this.#peers = peers
    this.#broken = new Uint16Array(peers.length ** 2)
    this.#everyone = new Set(peers)
  }

  get areAllUp(): boolean {
    return this.#brokenPairs === 0 && this.#gone.size === 0
  }

  isUp(a: number, b: number): boolean {
    return this.areAllUp || (!this.#gone.has(b) && this.#at(a, b) === 0)
  }

  isGone(member: number): boolean {
    return this.#gone.has(member)
  }

  reachableFrom(member: number): ReadonlySet<PeerId> {
    if (this.areAllUp) return this.#everyone
    const known = this.#reachable.get(member)
    if (known !== undefined) return known
    const reachable = new Set(this.#peers.filter((_, other) => other === member || this.isUp(member, other)))
    this.#reachable.set(member, reachable)
    return reachable
  }

  /** Breaks the connection between two members. Returns whether they could reach each other before. */
  break(a: number, b: number): boolean {
    return this.#set(a, b, this.#at(a, b) | manuallyBroken)
  }

  mend(a: number, b: number): boolean {
    return this.#set(a, b, this.#at(a, b) & ~manuallyBroken)
  }

  /**
   * Records that one more network partition separates the members `a` and `b`; `join` undoes this. Returns true if this
   * call cuts their connection, and false if another partition or `break()` had already cut it.
   */
  part(a: number, b: number): boolean {
    return this.#set(a, b, this.#at(a, b) + 1)
  }

  join(a: number, b: number): boolean {
    return this.#set(a, b, this.#at(a, b) - 1)
  }

  setGone(member: number, isGone: boolean): void {
    this.#assertPosition(member)
    if (isGone) this.#gone.add(member)
    else this.#gone.delete(member)
    this.#reachable.clear()
  }

  #at(a: number, b: number): number {
    return this.#broken[a * this.#peers.length + b] ?? 0
  }

  /**
   * Throws if a member's index is out of range. Without this check, a lookup could silently return the entry for a
   * different pair of members.
   */
  #assertPosition(member: number): void {
    if (this.#peers[member] === undefined) throw new RangeError(`there is no member ${member}`)
  }

  #set(a: number, b: number, value: number): boolean {
    for (const member of [a, b]) this.#assertPosition(member)
    const before = this.#at(a, b)
    const n = this.#peers.length
    this.#broken[a * n + b] = value
    this.#broken[b * n + a] = value
    this.#brokenPairs += Number(value !== 0) - Number(before !== 0)
    if ((value !== 0) === (before !== 0)) return false
    this.#reachable.delete(a)
    this.#reachable.delete(b)
    return true
  }
}

/**
 * A network partition: members on different sides cannot reach each other from `fromMs` until `untilMs`. Each side
 * lists the indices of its members.
 */
export interface Partition {
  readonly sides: readonly (readonly number[])[]
  readonly fromMs: Milliseconds
  readonly untilMs: Milliseconds
}

/**
 * Checks a network partition and returns it. It must end after it starts, and list only existing members, none twice.
 *
 * @throws SIM_BAD_PARTITION
 */
export function checkPartition(partition: Partition, n: number): Partition {
  const { sides, fromMs, untilMs } = partition
  const wrong = (field: string, value: number, allowed: string) =>
    simError({ code: 'SIM_BAD_PARTITION', field, value, allowed })
  if (!(untilMs > fromMs)) throw wrong('untilMs', untilMs, `more than its fromMs, ${fromMs}`)
  const onSides = new Set<number>()
  for (const position of sides.flat()) {
    if (!Number.isInteger(position) || position < 0 || position >= n)
      throw wrong('sides', position, `positions from 0 to ${n - 1}`)
    if (onSides.has(position)) throw wrong('sides', position, 'each member once')
    onSides.add(position)
  }
  return partition
}
