/** What the swarm learns under chaos: a small linear classifier of noisy points, and weights that count the rounds. */
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import type { Learner } from '../../../src/model/learner.ts'
import { type Random, seededRandom } from '../../../src/util/prng.ts'
import { initSwarm } from '../../harness/init-swarm.ts'
import { counterLengths, counterSpeeds, type Encoding } from '../lost-training/counters.ts'

/** The settings of one run. */
export interface Task {
  readonly seed: number
  readonly n: number
  /** @default that of `medoid init` */
  readonly protocol: string | undefined
  readonly steps: number
  /** Decides the number of counters. */
  readonly encoding: Encoding
  readonly saveEverySteps: number
  /** Without an attacker, f is 0. */
  readonly hasAttacker: boolean
}

/** The settings that a seed selects. The three cycles have coprime lengths, so all combinations occur. */
export function variantOf(seed: number): Pick<Task, 'encoding' | 'saveEverySteps' | 'hasAttacker'> {
  const encodings = Object.keys(counterLengths) as Encoding[]
  return {
    encoding: encodings[seed % encodings.length] ?? 'exact',
    saveEverySteps: [1, 2, 5, 2, 10][seed % 5] ?? 2,
    hasAttacker: seed % 4 !== 0,
  }
}

/** The attacker's position, and an attack that ruins plain averaging. */
export const liar = { position: 3, attack: parseAttack('sign-flip:scale=10') }
export const isLiar = ({ hasAttacker }: Task, position: number) => hasAttacker && position === liar.position
/** The last steps have no faults, and a learning rate of 0: a model that the faults ruined is not learned anew. */
export const calmSteps = 48

const classes = 10
const features = 32
const classifierLength = classes * features
const batch = 8
const testSamples = 2000

/** The counters move so little that the rule still judges an update by the classifier. */
export const speedsOf = ({ encoding }: Task) => counterSpeeds(encoding, 1e-4)

/** The counters come first, and then the classifier. */
export const dimensionOf = ({ encoding }: Task) => counterLengths[encoding] + classifierLength

/** The swarm of a run. Its rules, momentum, deadlines and window are those of `medoid init`. */
export function swarmOf(task: Task) {
  const { seed, n, protocol, steps, saveEverySteps, hasAttacker } = task
  return initSwarm({
    ...{ n, seed, model: dimensionOf(task), training: { steps }, agreement: { protocol }, saveEverySteps },
    ...(!hasAttacker && { f: 0 }),
    evaluation: { everySteps: 0 },
    // Whole models are pulled, like those of a real size.
    limits: { inlineBytes: 1024, readyTimeoutMs: 600_000, lingerMs: 240_000 },
  })
}

/** The learner of the member at `position`, which draws its own samples. */
export function taskLearner(task: Task, position: number): Learner {
  const { seed, steps } = task
  const dimension = dimensionOf(task)
  const speeds = speedsOf(task).flat()
  const shared = seededRandom(seed, 'task')
  const centers = Float32Array.from({ length: classifierLength }, () => 0.6 * shared.normal())
  const parameters = new Float32Array(dimension)
  const weights = parameters.subarray(speeds.length)
  weights.set(weights.map(() => 0.3 * shared.normal()))
  let countedStep = 0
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
      const whole = new Float32Array(dimension)
      const gradient = whole.subarray(speeds.length)
      for (let sample = 0; sample < batch; sample++) {
        const { label, x, p } = classifySample(random)
        for (let i = 0; i < classifierLength; i++) {
          const c = Math.floor(i / features)
          gradient[i] =
            Number(gradient[i]) + ((Number(p[c]) - Number(c === label)) * Number(x[i % features])) / batch
        }
      }
      return whole
    },
    async apply(direction, step) {
      const rate = 0.5 * Math.max(0, 1 - step / (steps - calmSteps))
      weights.set(weights.map((w, i) => w - rate * Number(direction[speeds.length + i])))
      // A round may have several local steps. Only the first one moves the counters.
      if (step === countedStep) return
      countedStep = step
      for (let i = 0; i < speeds.length; i++) parameters[i] = Number(parameters[i]) + Number(speeds[i])
    },
    parameters: async () => parameters.slice(),
    async load(loaded) {
      parameters.set(loaded)
      countedStep = 0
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
