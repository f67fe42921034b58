/**
 * Adapts a search's vector to its rounding. The noise of one bit moves a vector away from the honest ones, so a rule may drop
 * what it would have accepted. The attack therefore also tries vectors nearer to the honest mean, each as members get it.
 */
import type { Step } from '../../messaging/mesh.ts'
import type { ForgedRounding } from '../../messaging/plain-view.ts'
import { combine32, mean32, medianNorm, norm32 } from './float32-vectors.ts'
import type { MixProblem } from './mix-search.ts'
import { mostHarmful } from './most-harmful.ts'

/** The shares of the search's vector in the candidates. The rest is the honest mean. */
const shares = [1, 0.8, 0.55]

/** Beyond this factor from the honest norms, a vector counts on `normalise`, and only its direction matters. */
const farFactor = 10

interface Sending {
  readonly rounding: ForgedRounding
  readonly round: Step
  readonly buffers: number
}

export function bestRounded(forged: Float32Array, problem: MixProblem, sending: Sending): Float32Array {
  const { rounding, round, buffers } = sending
  const parameters = forged.length - buffers
  const withoutBuffers = (vector: Float32Array) => vector.subarray(0, parameters)
  const ratio = norm32(withoutBuffers(forged)) / medianNorm(problem.expected.map(withoutBuffers))
  const scale = Number.isFinite(ratio) && Math.max(ratio, 1 / ratio) > farFactor ? ratio : 1

  const mean = mean32(problem.expected)
  const vectors = shares.map((share) => {
    const mixed = combine32([forged, mean], [share, scale * (1 - share)])
    mixed.set(forged.subarray(parameters), parameters)
    return mixed
  })
  return rounding.choose(vectors, round, (received) => mostHarmful(received, problem)) ?? forged
}
