/**
 * `medoid`: run a peer from a program, and aggregate vectors by robust rules.
 *
 * There are two more entry points:
 * - `medoid/protocol`, to write a protocol, a rule or an attack;
 * - `medoid/lab`, to simulate whole swarms.
 *
 * Names that no entry point exports may change without notice.
 */

export { runDaemon } from './daemon/daemon.ts'
export type { AttackChoice } from './daemon/learner/attacker.ts'
export type { SwarmOrigin } from './daemon/membership/find-swarm.ts'
export type { DaemonOptions } from './daemon/start/options.ts'
export { askStatus } from './daemon/status/control-socket.ts'
export type { DaemonReport, DaemonStatus } from './daemon/status/status.ts'
export type { OwnRuleCopy } from './daemon/swarm/own-rule-setting.ts'
export { type ResolvedSwarm, resolveSwarm } from './daemon/swarm/resolve-swarm.ts'
export { formatSwarmFile, parseSwarmFile, readSwarmFile } from './daemon/swarm/swarm-file.ts'
export type { SwarmInput, SwarmSettings } from './daemon/swarm/swarm-schema.ts'
export { openVectorFile, type VectorFile } from './data/formats/vector-file.ts'
export { type AggregateOptions, aggregate, type RuleName, type RuleOptions } from './gar/aggregate.ts'
export { type Explanation, explain, type MeasuredDistances } from './gar/explain.ts'
export { type OwnRule, ownRule } from './gar/own-rule.ts'
export { type Pipeline, parseRule } from './gar/pipeline.ts'
export {
  type Aggregator,
  type AggregatorOptions,
  createAggregator,
  type ThreadedOptions,
} from './gar/threads/aggregator.ts'
export { aggregateStream, type StreamOptions, type VectorSource } from './gar/threads/stream.ts'
export { readModel } from './model/files/model-file.ts'
export type { Evaluation, GradientOptions, Learner } from './model/learner.ts'
export type { LearnerOptions, LearnerSummary, LocalLearner } from './model/learner-options.ts'
export type { PrivateLearner } from './model/private/own-learner.ts'
export { startLearner } from './model/thread/worker-learner.ts'
export { CodedError, isCodedError } from './util/coded-error.ts'
export { createLog, type Log, silentLog } from './util/log.ts'
