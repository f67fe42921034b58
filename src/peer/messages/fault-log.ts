/**
 * Counts the faults of members by kind. The number of entries is limited, because attackers can commit any number of
 * faults.
 */
import type { FaultKind } from '../../messaging/fault.ts'
import type { Fault, PeerId } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { maxCountedFaults } from '../limits/gossip.ts'

/** All faults of one kind by one peer. */
export interface FaultCount {
  readonly peer: PeerId
  readonly kind: FaultKind
  readonly count: number
  /** The message tag of the earliest fault that had a tag. */
  readonly firstTag?: string
  /** The message tag of the most recent fault that had a tag. */
  readonly lastTag?: string
}

export class FaultLog {
  readonly #counts = new Map<string, FaultCount>()

  add({ peer, kind, tag }: Fault): void {
    const key = `${peer} ${kind}`
    const before = this.#counts.get(key)
    if (before === undefined && this.#counts.size >= maxCountedFaults) return
    const text = tag === undefined ? undefined : formatTag(tag)
    const firstTag = before?.firstTag ?? text
    const lastTag = text ?? before?.lastTag
    this.#counts.set(key, {
      peer,
      kind,
      count: (before?.count ?? 0) + 1,
      ...(firstTag === undefined ? {} : { firstTag }),
      ...(lastTag === undefined ? {} : { lastTag }),
    })
  }

  counts(): readonly FaultCount[] {
    return [...this.#counts.values()]
  }
}
