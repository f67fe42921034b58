/**
 * The pre-aggregator `fill`. It fills in for idle members, such as a site with one class. Different honest updates are
 * nearly orthogonal, so a vector of zeros is closer to each than they are to each other, and would be a rule's favourite.
 *
 * Updates also look idle if the recipient's group holds one model, and another group holds a distant one. If both groups
 * filled, they would swap their models in every round. But the other group's inputs are then nearly equal.
 *
 * - Formula: an input is idle if its norm is below a fifth of the median norm. Of two middle norms, the larger counts.
 *   Each idle input becomes the mean of the active inputs. Exception: nothing changes if k > f inputs are idle, and k
 *   active inputs lie around one of them, within two fifths of its norm.
 * - Cost: O(n d); O(n^2 d) if more than f inputs are idle.
 * - Bound: n >= 2f+1. The mean contains the attackers' vectors. So clip those first, and clamp the result:
 *   `arc>fill>caf>clamp`.
 */
import type { PreAggregator } from '../gar.ts'
import type { Matrix } from '../matrix.ts'
import { allIndices } from './indices.ts'

/** An input is idle below this share of the median norm. The quantisation error of a 4-bit update is about a tenth. */
const idleShare = 1 / 5

/** Members that find each other idle are at most twice `idleShare` apart. */
const groupRadius = 2 * idleShare

export const fillIdle: PreAggregator = function* ({ n, f }) {
  const norms = (yield { kind: 'squared-distances-to', point: { kind: 'zero' } }).map(Math.sqrt)
  const active = activeInputs(norms)
  // Most rounds need no pass for the distances.
  const kept =
    n - active.length > f ? keptInputs(norms, { n, values: yield { kind: 'squared-distances' } }, f) : active
  return { kind: 'means', of: allIndices(n).map((i) => (kept.includes(i) ? [i] : kept)) }
}

/** Returns the positions of the inputs that `fill` keeps, from their norms and squared distances. */
export function keptInputs(norms: Float64Array, distances: Matrix, f: number): number[] {
  const { n, values } = distances
  const active = activeInputs(norms)
  const idle = n - active.length
  // A group of at most f members cannot pull the others to its model, so it may adopt theirs.
  if (idle <= f) return active
  // One input is no evidence of a group, unless it is the only active one.
  const groupSize = Math.min(Math.max(2, idle), active.length)
  const isCentreOfGroup = (i: number): boolean => {
    const squaredRadius = (groupRadius * (norms[i] as number)) ** 2
    return active.filter((j) => (values[i * n + j] as number) <= squaredRadius).length >= groupSize
  }
  return active.some(isCentreOfGroup) ? allIndices(n) : active
}

function activeInputs(norms: Float64Array): number[] {
  const shortest = idleShare * (norms.toSorted()[Math.floor(norms.length / 2)] as number)
  return allIndices(norms.length).filter((i) => !((norms[i] as number) < shortest))
}
