/// <reference types="node" preserve="true" />
/**
 * `medoid`: run a peer from a program, and aggregate vectors by robust rules.
 *
 * ```ts
 * import { runDaemon } from 'medoid'
 *
 * const report = await runDaemon({ data: 'my-peer', origin: { kind: 'join', address } })
 * ```
 *
 * There are three more entry points:
 * - `medoid/client`, to connect a training script to its daemon;
 * - `medoid/protocol`, to write a protocol, a rule or an attack;
 * - `medoid/lab`, to simulate whole swarms.
 *
 * Names that no entry point exports may change without notice.
 *
 * @module medoid
 */

// Run a peer.

export type { EmbeddedPeerOptions as DaemonOptions } from './daemon/embedded/embedded-options.ts'
export { runEmbeddedPeer as runDaemon } from './daemon/embedded/embedded-peer.ts'
export type { DaemonWarning } from './daemon/embedded/embedded-warnings.ts'
export type { PeerReport as DaemonReport } from './daemon/launch/conclude-peer.ts'
export type { AttackChoice } from './daemon/learner/attacker.ts'
export type { SwarmOrigin } from './daemon/membership/find-swarm.ts'
export { askStatus } from './daemon/status/control-socket.ts'
export type { DaemonStatus } from './results/status/status.ts'
export type { OwnRuleCopy } from './settings/swarm-file/own-rule-setting.ts'
export { type ResolvedSwarm, resolveSwarm } from './settings/swarm-file/resolve-swarm.ts'
export { formatSwarmFile, parseSwarmFile, readSwarmFile } from './settings/swarm-file/swarm-file.ts'
export type { SwarmInput, SwarmSettings } from './settings/swarm-file/swarm-schema.ts'

// Train a model.

export { readStoredModel as readModel } from './model/files/read-stored-model.ts'
export type { Evaluation, GradientOptions, Learner, Probe, ProbeOptions } from './model/learner.ts'
export type { LearnerOptions, LearnerSummary, LocalLearner } from './model/learner-options.ts'
export type { PrivateLearner } from './model/private/own-learner.ts'
export { startLearner } from './model/thread/worker-learner.ts'

// Aggregate vectors.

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

// Errors and logs.

export { CodedError, isCodedError } from './util/coded-error.ts'
export { createLog, type Log, silentLog } from './util/log.ts'
