/**
 * An attacker that sends each member another vector can leave all honest models slightly different, so that no digest
 * has more than f signers. Members then compare their models, and vouch for the nearest ones.
 *
 * A member vouches for a model only if more than f members' models are at least as far from its own. One of these is
 * honest, so no attacker's model passes that is farther away than honest ones are. Each of the h >= 2f + 1 honest members
 * vouches for at least h - f honest models, so one of those gets more than f vouchers.
 */
import type { PeerId } from '../../messaging/mesh.ts'
import { relativeDistance, type WeightFile } from './weights.ts'

/**
 * Whether a model with more than f honest signers may be missing. Attackers alone cannot cause a comparison.
 *
 * @param all the digests that members have signed, with `own`
 * @param recordF the f of the record, which removals do not lower
 */
export function needsComparison(own: string, all: readonly string[], f: number, recordF = f): boolean {
  const most = Math.max(...Array.from(Map.groupBy(all, String).values(), ({ length }) => length))
  return most <= f + recordF && all.filter((weights) => weights !== own).length > f
}

/**
 * @param others the digest of each member whose model differs from `own`
 * @param fetch returns a member's weights, or undefined if they do not arrive
 */
export async function findNearModels(
  own: WeightFile,
  others: ReadonlyMap<PeerId, string>,
  f: number,
  fetch: (peer: PeerId) => Promise<Uint8Array | undefined>,
): Promise<{ weights: string; distance: number }[]> {
  const distances = new Map<string, number>()
  const queue = others.entries()
  const compare = async () => {
    for (const [peer, weights] of queue) {
      const data = distances.has(weights) ? undefined : await fetch(peer)
      if (data?.length !== own.bytes || (await own.digest(data)) !== weights) continue
      const distance = await relativeDistance(own, data)
      if (Number.isFinite(distance)) distances.set(weights, distance)
    }
  }
  // Attackers can stall f transfers until the deadline. More than f + 1 at once would only cost memory.
  await Promise.all(Array.from({ length: f + 1 }, compare))
  const ofMembers = [...others.values()].flatMap((weights) => distances.get(weights) ?? [])
  const limit = ofMembers.sort((a, b) => b - a)[f] ?? -1
  return [...distances]
    .flatMap(([weights, distance]) => (distance <= limit ? { weights, distance } : []))
    .sort((a, b) => a.distance - b.distance)
}
