/**
 * The names that the release 8ddb182 exported from `medoid`, and that have moved or changed since. Each has its old
 * shape. The files beside this one convert between the old shapes and today's.
 */

export type {
  /** @deprecated Use `AgreementWait` from `medoid/protocol`. */
  AgreementWait as LearnWait,
} from '../agreement/averaging-agreement.ts'
export type {
  /** @deprecated Use `FaultModel` from `medoid/protocol`. */
  FaultModel as Setting,
} from '../agreement/contraction.ts'
export {
  /** @deprecated Use `describeGuarantee` from `medoid/protocol`. */
  describeGuarantee as whatIsProven,
  /** @deprecated Use `Halvings` from `medoid/protocol`. */
  type Halvings,
  /** @deprecated Use `Profile` from `medoid/protocol`. */
  type Profile,
  /** @deprecated Use `ProfileOptions` from `medoid/protocol`. */
  type ProfileOptions as Form,
} from '../agreement/profile.ts'
export type {
  /** @deprecated Use `ExchangeReport` from `medoid/protocol`. */
  ExchangeReport,
  /** @deprecated Use `Progress` from `medoid/protocol`. */
  Progress,
  /** @deprecated Use `StepTimes` from `medoid/protocol`. */
  StepTimes,
} from '../agreement/step-report.ts'
export type {
  /** @deprecated Use `AttackedRule` from `medoid/protocol`. */
  AttackedRule as Aggregate,
} from '../attack/vector-attack.ts'
export type {
  /** @deprecated Use `MeasuredDistances` from `medoid`. */
  MeasuredDistances as Measured,
} from '../gar/explain.ts'
export type {
  /** @deprecated Use `AggregateFunction` from `medoid/protocol`. */
  AggregateFunction as Gar,
  /** @deprecated Use `ExtraInputs` from `medoid/protocol`. */
  ExtraInputs as Given,
} from '../gar/gar.ts'
export {
  /** @deprecated Use `bytes` from `medoid/protocol`. */
  bytes,
  /** @deprecated Use `Codec` from `medoid/protocol`. */
  type Codec,
  /** @deprecated Use `Decoded` from `medoid/protocol`. */
  type Decoded,
  /** @deprecated Use `f32` from `medoid/protocol`. */
  f32,
  /** @deprecated Use `f64` from `medoid/protocol`. */
  f64,
  /** @deprecated Use `u64` from `medoid/protocol`. */
  u64,
} from '../messaging/codec.ts'
export type {
  /** @deprecated Use `WaitPolicy` from `medoid/protocol`. */
  WaitPolicy as Wait,
} from '../messaging/exchange.ts'
export {
  /** @deprecated Use `FaultKind` from `medoid/protocol`. */
  type FaultKind,
  /** @deprecated Use `faultKinds` from `medoid/protocol`. */
  faultKinds,
} from '../messaging/fault.ts'
export type {
  /** @deprecated Use `Clock` from `medoid/protocol`. */
  Clock,
  /** @deprecated Use `Member` from `medoid/protocol`. */
  Member,
  /** @deprecated Use `Milliseconds` from `medoid/protocol`. */
  Milliseconds,
  /** @deprecated Use `PeerId` from `medoid/protocol`. */
  PeerId,
  /** @deprecated Use `Step` from `medoid/protocol`. */
  Step,
} from '../messaging/mesh.ts'
export {
  /** @deprecated Use `QuadraticLearnerOptions` from `medoid/lab`. */
  type QuadraticLearnerOptions,
  /** @deprecated Use `quadraticLearner` from `medoid/lab`. */
  quadraticLearner,
} from '../model/quadratic-learner.ts'
export type {
  /** @deprecated Use `Traffic` from `medoid/protocol`. */
  Traffic as Said,
} from '../protocols/protocol.ts'
export {
  /** @deprecated Use `listRoles` from `medoid/protocol`. */
  listRoles as castOf,
} from '../protocols/roles.ts'
export type {
  /** @deprecated Use `CurvePoint` from `medoid/lab`. */
  CurvePoint,
  /** @deprecated Use `Measurement` from `medoid/lab`. */
  Measurement,
  /** @deprecated Use `RunOutcome` from `medoid/lab`. */
  RunOutcome as Outcome,
  /** @deprecated Use `RunResult` from `medoid/lab`. */
  RunResult,
} from '../research/results.ts'
export type {
  /** @deprecated Use `MeasuredContraction` from `medoid/lab`. */
  MeasuredContraction,
  /** @deprecated Use `SpreadRecord` from `medoid/lab`. */
  SpreadRecord,
  /** @deprecated Use `VectorSpread` from `medoid/lab`. */
  VectorSpread as Spread,
} from '../research/run-measurements.ts'
export type {
  /** @deprecated Use `ArmResult` from `medoid/lab`. */
  ArmResult,
  /** @deprecated Use `RunArmOptions` from `medoid/lab`. */
  RunArmOptions as RunOptions,
} from '../research/runs/run-arm.ts'
export {
  /** @deprecated Use `constantLatency` from `medoid/lab`. */
  constant as constantLatency,
  /** @deprecated Use `exponentialLatency` from `medoid/lab`. */
  exponential as exponentialLatency,
  /** @deprecated Use `Latency` from `medoid/lab`. */
  type Latency,
  /** @deprecated Use `Link` from `medoid/lab`. */
  type Link,
  /** @deprecated Use `logNormalLatency` from `medoid/lab`. */
  logNormal as logNormalLatency,
  /** @deprecated Use `uniformLatency` from `medoid/lab`. */
  uniform as uniformLatency,
} from '../research/simulator/links.ts'
export {
  /** @deprecated Use `hashTrace` from `medoid/lab`. */
  hashTrace as hashOfTrace,
} from '../research/simulator/trace.ts'
export {
  /** @deprecated Use `Random` from `medoid/protocol`. */
  type Random,
  /** @deprecated Use `seededRandom` from `medoid/protocol`. */
  seededRandom,
} from '../util/prng.ts'
export {
  /** @deprecated Use `AgreementOptions` from `medoid/protocol`. */
  type OldAgreementOptions as AgreementOptions,
  /** @deprecated Use `AgreementReport` from `medoid/protocol`. */
  type OldAgreementReport as AgreementReport,
  /** @deprecated Use `AgreementWait` from `medoid/protocol`. */
  type OldAgreementWait as AgreementWait,
  /** @deprecated Use `Contraction` from `medoid/protocol`. */
  type OldContraction as Contraction,
  /** @deprecated Use `Guarantee` from `medoid/protocol`. */
  type OldGuarantee as Assessment,
  /** @deprecated Use `LearnOptions` from `medoid/protocol`. */
  type OldLearnOptions as LearnOptions,
  /** @deprecated Use `PhaseGuarantee` from `medoid/protocol`. */
  type OldPhaseGuarantee as PhaseStanding,
  /** @deprecated Use `AgreementPlan` from `medoid/protocol`. */
  type OldPlan as Plan,
  /** @deprecated Use `StepReport` from `medoid/protocol`. */
  type OldStepReport as StepReport,
  /** @deprecated Use `assessLearn` from `medoid/protocol`. */
  oldAssessLearn as assess,
  /** @deprecated Use `averagingAgreement` from `medoid/protocol`. */
  oldAveragingAgreement as averagingAgreement,
  /** @deprecated Use `learn` from `medoid/protocol`. */
  oldLearn as learn,
  /** @deprecated Use `provenContraction` from `medoid/protocol`. */
  oldProvenContraction as contractionOf,
  /** @deprecated Use `roundsForHalvings` from `medoid/protocol`. */
  oldRoundsForHalvings as roundsFor,
} from './agreement.ts'
export {
  /** @deprecated Use `Attack` from `medoid/protocol`. */
  type OldAttack as Attack,
  /** @deprecated Use `AttackContext` from `medoid/protocol`. */
  type OldAttackContext as Conspiracy,
  /** @deprecated Use `ForgingOptions` from `medoid/protocol`. */
  type OldForgingOptions as ForgingOptions,
  /** @deprecated Use `PerRecipientAttack` from `medoid/protocol`. */
  type OldPerRecipientAttack as PersonalAttack,
  /** @deprecated Use `VectorAttack` from `medoid/protocol`. */
  type OldVectorAttack as VectorAttack,
  /** @deprecated Use `AttackView` from `medoid/protocol`. */
  type OldView as Sight,
  /** @deprecated Use `forgingScript` from `medoid/protocol`. */
  oldForgingScript as forgingScript,
  /** @deprecated Use `ownAdversary` from `medoid/protocol`. */
  oldOwnAdversary as ownAdversary,
  /** @deprecated Use `ownAttack` from `medoid/protocol`. */
  oldOwnAttack as ownAttack,
  /** @deprecated Use `parseAttack` from `medoid/protocol`. */
  oldParseAttack as parseAttack,
} from './attacks.ts'
export {
  /** @deprecated Use `isCodedError` from `medoid`. */
  oldIsCodedError as isCoded,
} from './error-codes.ts'
export {
  /** @deprecated Use `Delivery` from `medoid/protocol`. */
  type OldDelivery as Delivery,
  /** @deprecated Use `DescribeTag` from `medoid/protocol`. */
  type OldDescribe as Describe,
  /** @deprecated Use `TagDescription` from `medoid/protocol`. */
  type OldDescription as Description,
  /** @deprecated Use `ExchangeOptions` from `medoid/protocol`. */
  type OldExchangeOptions as ExchangeOptions,
  /** @deprecated Use `ExchangeResult` from `medoid/protocol`. */
  type OldExchangeResult as Gathered,
  /** @deprecated Use `Fault` from `medoid/protocol`. */
  type OldFault as Fault,
  /** @deprecated Use `Mesh` from `medoid/protocol`. */
  type OldMesh as Mesh,
  /** @deprecated Use `Tag` from `medoid/protocol`. */
  type OldTag as Tag,
  /** @deprecated Use `TagPattern` from `medoid/protocol`. */
  type OldTagPattern as TagPattern,
  /** @deprecated Use `exchange` from `medoid/protocol`. */
  oldExchange as exchange,
  /** @deprecated Use `formatTag` from `medoid/protocol`. */
  oldFormatTag as formatTag,
  /** @deprecated Use `parseTag` from `medoid/protocol`. */
  oldParseTag as parseTag,
  /** @deprecated Use `reliableBroadcast` from `medoid/protocol`. */
  oldReliableBroadcast as reliableBroadcast,
  /** @deprecated Use `witnessedExchange` from `medoid/protocol`. */
  oldWitnessedExchange as witnessedExchange,
} from './mesh.ts'
export {
  /** @deprecated Use `ModelShape` from `medoid/protocol`. */
  type OldModelName as ModelName,
  /** @deprecated Use `modelShape` from `medoid/protocol`. */
  oldModelOf as modelOf,
} from './models.ts'
export {
  /** @deprecated Use `Protocol` from `medoid/protocol`. */
  type OldProtocol as Protocol,
  /** @deprecated Use `ProtocolPlan` from `medoid/protocol`. */
  type OldProtocolPlan as ProtocolPlan,
  /** @deprecated Use `ProtocolRow` from `medoid/protocol`. */
  type OldProtocolRow as ProtocolRow,
  /** @deprecated Use `ProtocolRunOptions` from `medoid/protocol`. */
  type OldRunOptions as ProtocolRunOptions,
  /** @deprecated Use `describeLearn` from `medoid/protocol`. */
  oldDescribeLearn as describeLearn,
  /** @deprecated Use `parseProtocol` from `medoid/protocol`. */
  oldParseProtocol as parseProtocol,
  /** @deprecated Use `protocolRow` from `medoid/protocol`. */
  oldProtocolRow as protocolRow,
  /** @deprecated Use `protocolTable` from `medoid/protocol`. */
  oldProtocolTable as protocolTable,
} from './protocols.ts'
export {
  /** @deprecated Use `AgreementRule` from `medoid/protocol`. */
  type OldAgreementRule as AgreementRule,
  /** @deprecated Use `PreAggregator` from `medoid/protocol`. */
  type OldPreAggregator as PreAggregator,
  /** @deprecated Use `Rule` from `medoid/protocol`. */
  type OldRule as Rule,
  /** @deprecated Use `parseAgreementRule` from `medoid/protocol`. */
  oldParseAgreementRule as parseAgreementRule,
} from './rules.ts'
export {
  /** @deprecated Use `Arm` from `medoid/lab`. */
  type OldArm as Arm,
  /** @deprecated Use `ArmSettings` from `medoid/lab`. */
  type OldArmSettings as ArmSettings,
  /** @deprecated Use `Scenario` from `medoid/lab`. */
  type OldScenario as Scenario,
  /** @deprecated Use `ScenarioInput` from `medoid/lab`. */
  type OldScenarioInput as ScenarioInput,
  /** @deprecated Use `defineScenario` from `medoid/lab`. */
  oldDefineScenario as defineScenario,
  /** @deprecated Use `runArm` from `medoid/lab`. */
  oldRunArm as runArm,
  /** @deprecated Use `runComparison` from `medoid/lab`. */
  oldRunComparison as runComparison,
  /** @deprecated Use `runScenario` from `medoid/lab`. */
  oldRunScenario as runScenario,
} from './scenarios.ts'
export {
  /** @deprecated Use `Attacker` from `medoid/protocol`. */
  type OldAttacker as Liar,
  /** @deprecated Use `IntendedMessage` from `medoid/protocol`. */
  type OldIntent as Intent,
  /** @deprecated Use `OverheardMessage` from `medoid/protocol`. */
  type OldOverheard as Overheard,
  /** @deprecated Use `RunningScript` from `medoid/protocol`. */
  type OldRunningScript as Played,
  /** @deprecated Use `Script` from `medoid/protocol`. */
  type OldScript as Script,
  /** @deprecated Use `ScriptOptions` from `medoid/protocol`. */
  type OldScriptOptions as Stage,
  /** @deprecated Use `AdversaryWorld` from `medoid/protocol`. */
  type OldWorld as AdversaryWorld,
  /** @deprecated Use `overhearAll` from `medoid/protocol`. */
  oldOverhearAll as overhearAll,
  /** @deprecated Use `runScript` from `medoid/protocol`. */
  oldRunScript as play,
} from './scripts.ts'
export {
  /** @deprecated Use `Adversary` from `medoid/lab`. */
  type OldAdversary as Adversary,
  /** @deprecated Use `ReportedFault` from `medoid/lab`. */
  type OldReportedFault as Blame,
  /** @deprecated Use `SimOptions` from `medoid/lab`. */
  type OldSimOptions as SimOptions,
  /** @deprecated Use `SimulatedRun` from `medoid/lab`. */
  type OldSimulatedRun as SimulatedRun,
  /** @deprecated Use `SimulatedSwarmOptions` from `medoid/lab`. */
  type OldSimulatedSwarmOptions as SimulatedSwarmOptions,
  /** @deprecated Use `SimWorld` from `medoid/lab`. */
  type OldSimWorld as SimWorld,
  /** @deprecated Use `runSimulatedSwarm` from `medoid/lab`. */
  oldRunSimulatedSwarm as runSimulatedSwarm,
  /** @deprecated Use `simulate` from `medoid/lab`. */
  oldSimulate as simulate,
  /** @deprecated Use `wiretap` from `medoid/lab`. */
  oldWiretap as wiretap,
} from './simulator.ts'
export {
  /** @deprecated Use `SwarmOrigin` from `medoid`. */
  type AnyOrigin as Origin,
  /** @deprecated Use `resolveSwarm` from `medoid`. */
  oldCheckSettings as checkSettings,
} from './swarms.ts'
