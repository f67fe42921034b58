/**
 * Measures how well a member's updates reveal the records that are easiest to find (after Andrew et al., "One-shot
 * empirical privacy estimation for federated learning", 2023).
 *
 * Canary j is in the data by a coin toss. Its gradient is 100 C in coordinate j, and 0 elsewhere. Only the model and the
 * data are made up: sampling, clipping, noise, momentum and encoding are those of a member.
 */
import { randomInt } from 'node:crypto'
import { memoryDataset } from '../../data/samples.ts'
import { onnxruntimeEngine } from '../../model/engines/onnxruntime.ts'
import type { Graph } from '../../model/graph/graph.ts'
import { plainSgd } from '../../model/optimisers.ts'
import type { RealPrivacy } from '../../model/private/options.ts'
import { learnerWith, openPrivateGradients } from '../../model/private/private-learner.ts'
import { GraphNetwork } from '../../model/training/graph-network.ts'
import { withMomentumAt } from '../../model/training/momentum.ts'
import type { PrivacyTarget } from '../../privacy/accountant.ts'
import type { Protocol } from '../../protocols/protocol.ts'
import { observePositions } from './observe.ts'
import { gaussianEpsilon, momentsOf } from './statistics.ts'

export const canaries = 20_000

export interface CanaryOptions {
  readonly target: PrivacyTarget
  readonly privacy: RealPrivacy
  readonly protocol: Protocol
  /** @default 1 */
  readonly momentum: number
  readonly signal: AbortSignal
}

export interface CanaryResult {
  readonly passed: boolean
  readonly finding: string
  /** The distance between the scores of canaries inside and outside the data, in standard deviations. */
  readonly mu: number
  /** The `mu` above which the test fails. */
  readonly limit: number
  /** The epsilon that `mu` means. */
  readonly epsilon: number
}

export function testCanaries(options: CanaryOptions): Promise<CanaryResult> {
  return judgeCanaries(options.target, options.privacy.noise, (inside) => scoresOf(inside, options))
}

/**
 * @param noise what the accountant demands
 * @param train trains on the canaries `inside`, and returns the score of every canary
 */
export async function judgeCanaries(
  target: PrivacyTarget,
  noise: number,
  train: (inside: Int32Array) => Promise<Float64Array>,
): Promise<CanaryResult> {
  const isInside = Array.from({ length: canaries }, () => randomInt(2) === 1)
  const scores = await train(Int32Array.from(isInside.keys()).filter((j) => isInside[j]))
  const inside = momentsOf(scores.filter((_, j) => isInside[j]))
  const outside = momentsOf(scores.filter((_, j) => !isInside[j]))
  const mu = (inside.mean - outside.mean) / Math.sqrt((inside.variance + outside.variance) / 2)
  // Three standard errors: a correct member fails at most once in 700 audits.
  const margin = 3 * Math.sqrt((4 + (mu * mu) / 2) / canaries)
  const limit = (target.sampling * Math.sqrt(target.steps)) / noise + margin
  // The limit trusts the accountant's noise. The comparison with the claim does not.
  const passed = mu <= limit && gaussianEpsilon(mu - margin, target.delta) <= target.epsilon
  const epsilon = gaussianEpsilon(mu, target.delta)
  const finding = `the updates read as epsilon ${epsilon.toFixed(2)}; planted records stand out by ${mu.toFixed(3)} deviations, and the noise allows ${limit.toFixed(3)}`
  return { passed, finding, mu, limit, epsilon }
}

/** Returns for each coordinate how far the member's positions have moved against the canary's gradient. */
async function scoresOf(
  inside: Int32Array,
  { target, privacy, protocol, momentum, signal }: CanaryOptions,
): Promise<Float64Array> {
  const { localSteps: local = 1, updateBits: bits = 4 } = protocol
  const train = memoryDataset({
    inputs: [{ name: 'canary', type: 'int32', shape: [inside.length], data: inside }],
  })
  const network = new GraphNetwork({
    model: canaryModel(100 * privacy.clip),
    engine: onnxruntimeEngine(),
    loss: { kind: 'output' },
    seed: 0,
  })
  const gradients = await openPrivateGradients(network, train, privacy)
  try {
    const { learner } = learnerWith(gradients, {
      network,
      train,
      test: train,
      seed: 0,
      member: 0,
      batch: 1,
      optimiser: plainSgd,
      schedule: { kind: 'constant', rate: 1 },
    })
    const member = withMomentumAt(protocol.momentum ?? 'worker', learner, { momentum })
    const scores = new Float64Array(canaries)
    for await (const position of observePositions(member, {
      rounds: target.steps / local,
      local,
      bits,
      // With error feedback, quantisation hides almost nothing from the sum of the positions.
      isExact: true,
      signal,
    }))
      for (let j = 0; j < canaries; j++) scores[j] = (scores[j] as number) - (position[j] as number)
    return scores
  } finally {
    await gradients.close()
    await network.close()
  }
}

/** The loss of canary j is `length` times weight j. */
function canaryModel(length: number): Graph {
  const node = (operation: string, inputs: readonly string[], output: string) => ({
    operation,
    layer: '',
    inputs,
    outputs: [output],
    attributes: {},
  })
  return {
    opset: 18,
    inputs: [{ name: 'canary', type: 'int32', shape: ['batch'] }],
    outputs: [{ name: 'loss' }],
    nodes: [node('Gather', ['weights', 'canary'], 'own'), node('Mul', ['own', 'length'], 'loss')],
    initializers: new Map([
      ['weights', { type: 'float32', shape: [canaries, 1], data: new Float32Array(canaries) }],
      ['length', { type: 'float32', shape: [], data: Float32Array.of(length) }],
    ]),
    roles: new Map([
      ['weights', 'parameter'],
      ['length', 'constant'],
    ]),
  }
}
