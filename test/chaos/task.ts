/** What the swarm learns under chaos: a linear classifier of noisy points, so small that it costs almost no CPU. */
import { parseAttack } from '../../src/attack/parse-attack.ts'
import type { Learner } from '../../src/model/learner.ts'
import { type Random, seededRandom } from '../../src/util/prng.ts'
import { initSwarm } from '../init-swarm.ts'

/** The settings of one run. */
export interface Task {
  readonly seed: number
  readonly n: number
  /** @default that of `medoid init` */
  readonly protocol: string | undefined
  readonly steps: number
}

/** The attacker's position, and an attack that ruins plain averaging. */
export const liar = { position: 3, attack: parseAttack('sign-flip:scale=10') }
/** The last steps have no faults, and a learning rate of 0: a model that the faults ruined is not learned anew. */
export const calmSteps = 48

const classes = 10
const features = 32
const dimension = classes * features
const batch = 8
const testSamples = 2000

/** The swarm of a run. Its rules, momentum, deadlines, window and saves are those of `medoid init`. */
export function swarmOf({ seed, n, protocol, steps }: Task) {
  return initSwarm({
    ...{ n, seed, model: dimension, training: { steps }, agreement: { protocol } },
    evaluation: { everySteps: 0 },
    // Whole models are pulled, like those of a real size.
    limits: { inlineBytes: 1024, readyTimeoutMs: 600_000, lingerMs: 240_000 },
  })
}

/** The learner of the member at `position`, which draws its own samples. */
export function taskLearner({ seed, steps }: Task, position: number): Learner {
  const shared = seededRandom(seed, 'task')
  const centers = Float32Array.from({ length: dimension }, () => 0.6 * shared.normal())
  let weights = Float32Array.from({ length: dimension }, () => 0.3 * shared.normal())
  const row = (matrix: Float32Array, label: number) =>
    matrix.subarray(label * features, (label + 1) * features)
  const classifySample = (random: Random) => {
    const label = random.below(classes)
    const x = row(centers, label).map((center) => center + random.normal())
    const scores = Array.from({ length: classes }, (_, c) =>
      row(weights, c).reduce((sum, w, i) => sum + w * Number(x[i]), 0),
    )
    const best = Math.max(...scores)
    const total = scores.reduce((sum, score) => sum + Math.exp(score - best), 0)
    return {
      label,
      x,
      isRight: scores[label] === best,
      p: scores.map((score) => Math.exp(score - best) / total),
    }
  }
  return {
    dimension,
    size: () => 100 * (1 + (position % 3)),
    async gradient({ step }) {
      const random = seededRandom(seed, 'batch', position, step)
      const gradient = new Float32Array(dimension)
      for (let sample = 0; sample < batch; sample++) {
        const { label, x, p } = classifySample(random)
        for (let i = 0; i < dimension; i++) {
          const c = Math.floor(i / features)
          gradient[i] =
            Number(gradient[i]) + ((Number(p[c]) - Number(c === label)) * Number(x[i % features])) / batch
        }
      }
      return gradient
    },
    async apply(direction, step) {
      const rate = 0.5 * Math.max(0, 1 - step / (steps - calmSteps))
      weights = weights.map((w, i) => w - rate * Number(direction[i]))
    },
    parameters: async () => weights.slice(),
    async load(parameters) {
      weights = parameters.slice()
    },
    async evaluate() {
      const random = seededRandom(seed, 'test')
      const results = Array.from({ length: testSamples }, () => classifySample(random))
      return {
        samples: testSamples,
        accuracy: results.filter(({ isRight }) => isRight).length / testSamples,
        loss: results.reduce((sum, { p, label }) => sum - Math.log(Number(p[label])), 0) / testSamples,
      }
    },
    async close() {},
  }
}
