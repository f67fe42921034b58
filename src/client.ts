/**
 * `medoid/client` trains your own TensorFlow.js model in a swarm. docs/start/typescript.md is its guide.
 *
 * ```js
 * import * as medoid from 'medoid/client'
 *
 * const swarm = await medoid.join(model)
 * while (await swarm.receive()) {
 *   await model.fit(xs, ys)
 *   await swarm.send({ samples: xs.shape[0] })
 * }
 * ```
 *
 * It loads neither the daemon nor a TensorFlow.js of its own.
 *
 * @module medoid/client
 */
import { watchDevice } from './client/webgpu-device.ts'
import { guardCopy } from './client/write-guard.ts'
import { restoreUtilities } from './model/engines/restore-utilities.ts'

export type {
  ClientOptions as JoinOptions,
  Evaluate,
  LossOfRecord,
  Metric,
  Metrics,
  Optimizer,
  PrivateSwarm,
  Swarm,
} from './client/api.ts'
export { type BalancedLoss, balancedLoss } from './client/balanced-loss.ts'
export type { Features, Statistics } from './client/column-moments.ts'
export { commonStatistics } from './client/common-statistics.ts'
export {
  dataset,
  evaluatesOnly,
  member,
  nameOfMember as name,
  partitionOfMember as partition,
  phase,
  stateDirectory,
  swarmSize as members,
} from './client/environment.ts'
export { joinSwarm as join } from './client/join.ts'
export { loadStatistics } from './client/load-statistics.ts'
export { loadWeights } from './client/load-weights.ts'
export type { Model, ShapedArray } from './client/model-types.ts'
export { saveModel } from './client/save-model.ts'
export { config, seed } from './client/settings.ts'

// A script builds its model before `join`, so the native bindings need this as soon as the client loads.
restoreUtilities()
// It may also prepare its data on WebGPU before `join`.
watchDevice()
// It may write a cache before `join`.
guardCopy()
