/**
 * Attacks that steer the rule's result in one harmful direction. They send the honest mean plus a step in that
 * direction, and try several lengths on the rule. They keep the length that moves the result furthest that way. The
 * attacks of searching-attacks.ts maximise the distance from the honest mean instead, which need not be harmful.
 */
import {
  type AttackView,
  type FloatVector,
  gainOf,
  meanVector,
  moveAlong,
  norm,
  scalarProduct,
  standardDeviation,
  type VectorAttack,
} from './vector-attack.ts'

/** The lengths of the step that are tried, in median lengths of the honest vectors. */
const lengths = [0.1, 0.2, 0.35, 0.5, 0.7, 1, 1.4, 2, 4]

/** @param directionOf gets the honest mean, weighted by size if sizes are known */
function steer(directionOf: (view: AttackView, center: Float64Array) => Float64Array): VectorAttack {
  return (view) => {
    const center = meanBySize(view)
    const direction = directionOf(view, center)
    const typical = Float64Array.from(view.honest, norm).sort()[view.honest.length >> 1] ?? 0
    const unit = typical / (norm(direction) || Number.POSITIVE_INFINITY)
    const at = (length: number) => Float32Array.from(moveAlong(center, direction, length * unit))
    // A daemon may have seen too few vectors to try the rule.
    if (view.honest.length <= view.attackers) return at(1)
    const gains = lengths.map((length) => gainOf(at(length), view, direction))
    return at(lengths[gains.indexOf(Math.max(...gains))] ?? 1)
  }
}

function meanBySize({ honest, sizes }: AttackView): Float64Array {
  if (!sizes?.every((size) => size > 0)) return meanVector(honest)
  const total = sizes.reduce((sum, size) => sum + size, 0)
  let mean: Float64Array = new Float64Array(honest[0]?.length ?? 0)
  for (const [j, vector] of honest.entries()) mean = moveAlong(mean, vector, (sizes[j] as number) / total)
  return mean
}

/**
 * Steers against one honest vector, or against the mean of `all`. `largest` is the vector of the member with the largest
 * size, and among equal or unknown sizes the longest. An index beyond the end means the last vector.
 */
export function oppose(target: number | 'largest' | 'all'): VectorAttack {
  return steer(({ honest, sizes }, center) => {
    const ranked = honest.map((vector, j) => ({ vector, size: sizes?.[j] ?? 0 }))
    if (target === 'largest') ranked.sort((a, b) => a.size - b.size || norm(a.vector) - norm(b.vector))
    const chosen = (typeof target === 'number' ? ranked[target] : undefined) ?? ranked.at(-1)
    return Float64Array.from(target === 'all' ? center : (chosen?.vector ?? center), (x) => -x)
  })
}

/**
 * Steers up the loss, at right angles to every honest vector, so that no honest member is opposed. The attackers' own
 * training shows the way down. It stands in for the honest loss, so their data must resemble the honest members' data.
 */
export const sideways: VectorAttack = steer(({ honest, colluding }) => {
  const basis: Float64Array[] = []
  for (const vector of honest) basis.push(orthogonalPart(vector, basis))
  return orthogonalPart(meanVector(colluding), basis).map((x) => -x)
})

/** Returns `vector` without its parts along the orthogonal vectors of `basis`; zero if only rounding errors remain. */
function orthogonalPart(vector: FloatVector, basis: readonly Float64Array[]): Float64Array {
  let rest: Float64Array = Float64Array.from(vector)
  for (const axis of basis)
    rest = moveAlong(rest, axis, -scalarProduct(rest, axis) / (scalarProduct(axis, axis) || 1))
  return norm(rest) > 1e-6 * norm(vector) ? rest : rest.fill(0)
}

/**
 * Steers only the coordinates that one honest member moves more than all others together, such as the rows of its own
 * customers. The clamp's leeway opens them to attackers, and nobody else corrects them.
 */
export const rareRows = (aim: 'undo' | 'shift'): VectorAttack =>
  steer(({ honest }, center) =>
    center.map((mean, k) => {
      const total = honest.reduce((sum, vector) => sum + Math.abs(vector[k] as number), 0)
      if (honest.every((vector) => 2 * Math.abs(vector[k] as number) <= total)) return 0
      return aim === 'undo' ? -mean : 1
    }),
  )

/** Steers all coordinates the same way in every round, each in proportion to its honest standard deviation. */
export const drift: VectorAttack = steer(({ honest }, center) => standardDeviation(honest, center, 1))
