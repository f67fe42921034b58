/// <reference types="node" preserve="true" />
/**
 * `medoid/protocol`: the functions and types for writing a protocol, an aggregation rule or an attack.
 *
 * A protocol is one async generator over a `Mesh` (the other members) and a `Learner` (the model and the local data).
 * src/README.md explains `Mesh` and `Learner`. CONTRIBUTING.md lists the files that a new protocol, rule or
 * attack touches.
 *
 * @module medoid/protocol
 */

export {
  type AgreementOptions,
  type AgreementWait,
  averagingAgreement,
} from './agreement/averaging-agreement.ts'
export {
  type Contraction,
  type FaultModel,
  provenContraction,
  roundsForHalvings,
} from './agreement/contraction.ts'
export { type AgreementPlan, assessLearn, type Guarantee, type PhaseGuarantee } from './agreement/guard.ts'
export { type LearnOptions, learn } from './agreement/learn.ts'
export { describeGuarantee, type Halvings, type Profile, type ProfileOptions } from './agreement/profile.ts'
export { reliableBroadcast } from './agreement/reliable-broadcast.ts'
export { type AgreementRule, parseAgreementRule } from './agreement/rule.ts'
export type {
  AgreementReport,
  ExchangeReport,
  Progress,
  StepReport,
  StepTimes,
} from './agreement/step-report.ts'
export { witnessedExchange } from './agreement/witnessed-exchange.ts'
export type { AttackContext } from './attack/attack-context.ts'
export { forgingScript } from './attack/forging-script.ts'
export { type OwnAsyncAttack, type OwnAttack, ownAdversary, ownAttack } from './attack/own-attack.ts'
export { type Attack, parseAttack } from './attack/parse-attack.ts'
export {
  type AdversaryWorld,
  type Attacker,
  type ForgingOptions,
  type IntendedMessage,
  type OverheardMessage,
  overhearAll,
  type RunningScript,
  runScript,
  type Script,
  type ScriptOptions,
} from './attack/script.ts'
export type {
  AsyncAttackFactory,
  AttackedRule,
  AttackFactory,
  AttackView,
  ModelAccess,
  PerRecipientAttack,
  RoundFacts,
  VectorAttack,
} from './attack/vector-attack.ts'
export type { AggregateFunction, ExtraInputs, PreAggregator, Rule } from './gar/gar.ts'
export { type OwnRule, ownRule } from './gar/own-rule.ts'
export { type Pipeline, parseRule } from './gar/pipeline.ts'
export type { RuleView } from './gar/rule-state.ts'
export { type RuleFactory, type StatefulRule, statefulRule } from './gar/stateful-rule.ts'
export { bytes, type Codec, type Decoded, f32, f64, u64 } from './messaging/codec.ts'
export { type ExchangeOptions, type ExchangeResult, exchange, type WaitPolicy } from './messaging/exchange.ts'
export { type FaultKind, faultKinds } from './messaging/fault.ts'
export type {
  Clock,
  Delivery,
  DescribeTag,
  Fault,
  Member,
  Mesh,
  Milliseconds,
  PeerId,
  Step,
  Tag,
  TagDescription,
  TagPattern,
} from './messaging/mesh.ts'
export { formatTag, parseTag } from './messaging/tag.ts'
export { type ModelShape, modelShape } from './model/files/model-file.ts'
export type { Evaluation, GradientOptions, Learner, Probe, ProbeOptions } from './model/learner.ts'
export { describeLearn } from './protocols/learn-row.ts'
export {
  type Protocol,
  type ProtocolPlan,
  type ProtocolRow,
  protocolRow,
  type RecoveryMethod,
  type RunOptions as ProtocolRunOptions,
  type Traffic,
} from './protocols/protocol.ts'
export { parseProtocol, protocolTable } from './protocols/protocol-table.ts'
export { listRoles } from './protocols/roles.ts'
export { CodedError, isCodedError } from './util/coded-error.ts'
export { type Random, seededRandom } from './util/prng.ts'
