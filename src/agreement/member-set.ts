/** Encodes a set of members as a bitmap. Bit i stands for member i. Bit 0 is the lowest bit of the first byte. */
import type { PeerId } from '../messaging/mesh.ts'

export function memberSetBytes(n: number): number {
  return Math.ceil(n / 8)
}

export function encodeMemberSet(set: ReadonlySet<PeerId>, members: readonly PeerId[]): Uint8Array {
  const bitmap = new Uint8Array(memberSetBytes(members.length))
  for (const [i, peer] of members.entries())
    if (set.has(peer)) bitmap[i >> 3] = (bitmap[i >> 3] ?? 0) | (1 << (i & 7))
  return bitmap
}

/** Returns the members whose bit is set, in the order of `members`. Bits beyond the last member are ignored. */
export function decodeMemberSet(bitmap: Uint8Array, members: readonly PeerId[]): readonly PeerId[] {
  return members.filter((_, i) => ((bitmap[i >> 3] ?? 0) & (1 << (i & 7))) !== 0)
}
