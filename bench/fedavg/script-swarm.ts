/** The parts of a simulated swarm whose sites train in Python. */

import type { TensorRange } from '../../src/gar/leeway.ts'
import type { Learner } from '../../src/model/learner.ts'
import { newSwarm } from '../../src/settings/init/new-swarm.ts'
import { chooseTables } from '../../src/settings/swarm-file/choose-tables.ts'
import { type ResolvedSwarm, resolveSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'

export interface ScriptShape {
  readonly dimension: number
  /** How many of the model's last values are buffers. */
  readonly buffers: number
}

/** Returns the swarm that `medoid init` writes for a script, with these values of `--set`. */
export function newScriptSwarm(set: readonly string[], { dimension, buffers }: ScriptShape): ResolvedSwarm {
  return newSwarm([
    `model=${dimension}`,
    `scriptModel.buffers=${buffers}`,
    // A round calls a script once.
    'agreement.protocol=local-steps:local=1',
    ...set,
  ])
}

/** Returns the swarm as a founder would sign it, whose script has these embedding tables. */
export function withScriptTables(written: ResolvedSwarm, tables: readonly TensorRange[]): ResolvedSwarm {
  const lookupTables = chooseTables(written, { layout: tables, tables: tables.map(({ name }) => name) })
  return resolveSwarm({ ...written.settings, lookupTables, defaults: 'plain' })
}

/** `apply` trains, because a round trip through a gradient would round the trained model. */
export function scriptLearner(
  first: Float32Array,
  size: number,
  train: (model: Float32Array) => Promise<Float32Array>,
): Learner {
  let model = first
  return {
    dimension: first.length,
    size: () => size,
    gradient: async () => new Float32Array(first.length),
    async apply() {
      model = await train(model)
    },
    parameters: async () => model.slice(),
    async load(loaded) {
      model = loaded.slice()
    },
    evaluate: () => Promise.reject(new Error('only Python evaluates')),
    async close() {},
  }
}

/** A script as LEARN sees it: its gradient is the received model minus the trained one. */
export function differenceLearner(...[first, size, train]: Parameters<typeof scriptLearner>): Learner {
  const learner = scriptLearner(first, size, train)
  const modelMinus = async (vector: Float32Array) =>
    (await learner.parameters()).map((value, k) => value - (vector[k] as number))
  return {
    ...learner,
    gradient: async () => modelMinus(await train(await learner.parameters())),
    apply: async (direction) => learner.load(await modelMinus(direction)),
  }
}
