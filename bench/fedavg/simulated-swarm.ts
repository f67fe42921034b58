/**
 * For simulated_swarm.py: runs the swarm of `medoid init` in the simulator, while Python trains the sites.
 *
 * Python first sends the initial model. Each request is a site's index and its model, and Python answers with the
 * trained model. The index -1 announces the final model of site 0. All values are float32.
 */
import { parseAttack } from '../../src/attack/parse-attack.ts'
import type { TensorRange } from '../../src/gar/leeway.ts'
import { runSimulatedSwarm } from '../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../src/lab/runs/simulation-options.ts'
import { receiveVector, sendVector } from './pipe.ts'
import { newScriptSwarm, type ScriptShape, scriptLearner, withScriptTables } from './script-swarm.ts'

interface Job extends ScriptShape {
  /** Values of `medoid init --set`. */
  readonly settings: readonly string[]
  readonly sizes: readonly number[]
  readonly tables: readonly TensorRange[]
  /** The attack of the last site, or `none`. */
  readonly attack: string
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

const job: Job = JSON.parse(process.argv[2] ?? '')
const attack = job.attack === 'none' ? undefined : parseAttack(job.attack)
if (attack?.poison) throw new Error(`${job.attack} changes the data, which only Python has`)
const first = await receiveVector(job.dimension)
const written = newScriptSwarm([`n=${job.sizes.length}`, ...job.settings], job)
const { models, attackers = [] } = await runSimulatedSwarm({
  ...simulationOptions(withScriptTables(written, job.tables)),
  learner: (site) => scriptLearner(first, job.sizes[site] ?? 0, (model) => train(site, model)),
  attacks: new Map(attack && [[job.sizes.length - 1, attack]]),
  measure: 'nothing',
})
for (const warning of attackers.flatMap(({ warnings }) => warnings)) console.error(warning)
send(-1, models.get(0) as Float32Array)
