/**
 * A swarm that trains a learner of your own, in one program: four peers fit a line to their own measurements.
 *
 *     npx node examples/own-learner.ts
 *
 * Usually each peer runs on its own machine, with its own data. The founder gives the others its address.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Learner, resolveSwarm, runDaemon, type SwarmOrigin } from 'medoid'

interface Measurement {
  readonly x: number
  readonly y: number
}

/** Fits y = a x + b by gradient descent on half the mean squared error. */
function lineLearner(data: readonly Measurement[]): Learner {
  let [a, b] = [0, 0]
  const errors = () => data.map(({ x, y }) => ({ x, error: a * x + b - y }))
  const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length
  return {
    dimension: 2,
    gradient: async () =>
      Float32Array.of(
        mean(errors().map(({ x, error }) => x * error)),
        mean(errors().map(({ error }) => error)),
      ),
    async apply([da = 0, db = 0]) {
      a -= 0.5 * da
      b -= 0.5 * db
    },
    parameters: async () => Float32Array.of(a, b),
    async load([newA = 0, newB = 0]) {
      ;[a, b] = [newA, newB]
    },
    evaluate: async () => ({
      loss: mean(errors().map(({ error }) => error ** 2 / 2)),
      accuracy: 0,
      samples: data.length,
    }),
    close: async () => {},
  }
}

/** Peer k has measured y = 3 x - 1 at four places, with an error of its own. */
const measurements = (k: number) =>
  [-1, -0.5, 0.5, 1].map((x) => ({ x: x + k / 100, y: 3 * (x + k / 100) - 1 + (k - 1.5) / 10 }))

const directory = await mkdtemp(join(tmpdir(), 'medoid-own-learner-'))
const learners = [0, 1, 2, 3].map((k) => lineLearner(measurements(k)))
const listen = ['/ip4/127.0.0.1/tcp/0']

const swarm = resolveSwarm({
  n: 4,
  f: 1,
  // The number of parameters of the learner.
  model: 2,
  training: { steps: 20, momentum: 0 },
  synchrony: { late: 0 },
})
const address = Promise.withResolvers<string>()
const run = (k: number, origin: SwarmOrigin) =>
  runDaemon({
    data: join(directory, `peer-${k}`),
    origin,
    learner: learners[k],
    listen,
    onRunning: (status) => address.resolve(status().addresses[0] ?? ''),
  })

const founder = run(0, { kind: 'found', swarm })
const joiners = [1, 2, 3].map(async (k) => run(k, { kind: 'join', address: await address.promise }))
await Promise.all([founder, ...joiners])
for (const learner of learners) {
  const [a = 0, b = 0] = await learner.parameters()
  console.log(`y = ${a.toFixed(2)} x + ${b.toFixed(2)}`)
}
await rm(directory, { recursive: true })
