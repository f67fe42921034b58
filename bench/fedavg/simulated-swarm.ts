/**
 * For simulated_swarm.py: runs the swarm of `medoid init` in the simulator, while Python trains the sites.
 *
 * Python first sends the initial model. Each request is a site's index and its model, and Python answers with the
 * trained model. The index -1 announces the final model of site 0. All values are float32.
 */
import { parseAttack } from '../../src/attack/parse-attack.ts'
import { newSwarm } from '../../src/commands/swarm/init.ts'
import { chooseTables } from '../../src/daemon/swarm/choose-tables.ts'
import { resolveSwarm } from '../../src/daemon/swarm/resolve-swarm.ts'
import type { TensorRange } from '../../src/gar/leeway.ts'
import { runSimulatedSwarm } from '../../src/lab/run/simulated-swarm.ts'
import { simulationOptions } from '../../src/lab/run/simulation-options.ts'
import type { Learner } from '../../src/model/learner.ts'
import { receiveVector, sendVector } from './pipe.ts'

interface Job {
  /** Values of `medoid init --set`. */
  readonly settings: readonly string[]
  readonly sizes: readonly number[]
  readonly dimension: number
  readonly tables: readonly TensorRange[]
  readonly buffers: number
  /** The attack of the last site, or `none`. */
  readonly attack: string
}

/** Returns the swarm as a founder with a script would sign it. */
function swarmOf({ settings, sizes, dimension, tables, buffers }: Job) {
  const written = newSwarm([
    `n=${sizes.length}`,
    `model=${dimension}`,
    `scriptModel.buffers=${buffers}`,
    // A round calls a script once.
    'agreement.protocol=local-steps:local=1',
    // No site is late, and an attacker can wait for all honest updates.
    'synchrony.deadlineMs=60000',
    ...settings,
  ])
  const lookupTables = chooseTables(written, { layout: tables, tables: tables.map(({ name }) => name) })
  return resolveSwarm({ ...written.settings, lookupTables })
}

function send(site: number, model: Float32Array): void {
  sendVector(Float32Array.of(site))
  sendVector(model)
}

let lastTraining: Promise<unknown> = Promise.resolve()

/** Python trains one site at a time. */
function train(site: number, model: Float32Array): Promise<Float32Array> {
  const training = lastTraining.then(() => {
    send(site, model)
    return receiveVector(model.length)
  })
  lastTraining = training
  return training
}

/** `apply` trains, because a round trip through a gradient would round the trained model. */
function pythonLearner(site: number, size: number, first: Float32Array): Learner {
  let model = first
  return {
    dimension: first.length,
    size: () => size,
    gradient: async () => new Float32Array(first.length),
    async apply() {
      model = await train(site, model)
    },
    parameters: async () => model.slice(),
    async load(loaded) {
      model = loaded.slice()
    },
    evaluate: () => Promise.reject(new Error('only Python evaluates')),
    async close() {},
  }
}

const job: Job = JSON.parse(process.argv[2] ?? '')
const attack = job.attack === 'none' ? undefined : parseAttack(job.attack)
if (attack?.poison) throw new Error(`${job.attack} changes the data, which only Python has`)
const first = await receiveVector(job.dimension)
const { models, attackers = [] } = await runSimulatedSwarm({
  ...simulationOptions(swarmOf(job)),
  learner: (site) => pythonLearner(site, job.sizes[site] ?? 0, first),
  attacks: new Map(attack && [[job.sizes.length - 1, attack]]),
  measure: 'nothing',
})
for (const warning of attackers.flatMap(({ warnings }) => warnings)) console.error(warning)
send(-1, models.get(0) as Float32Array)
