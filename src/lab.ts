/// <reference types="node" preserve="true" />
/**
 * `medoid/lab`: simulate whole swarms in virtual time, with attackers in them, from one seed.
 *
 * docs/guides/simulate.md explains scenarios, sweeps and their results.
 *
 * @module medoid/lab
 */

export type { MeanMinMax } from './lab/report/mean-min-max.ts'
export type { SimulatedSiteSummary, WorstSite } from './lab/report/sites/site-results.ts'
export type { ArmSummary } from './lab/report/summary.ts'
export type {
  CurvePoint,
  FinalMeasurement,
  Measurement,
  RunOutcome,
  RunResult,
  SiteMeasurement,
} from './lab/results.ts'
export type { MeasuredContraction, SpreadRecord, VectorSpread } from './lab/run-measurements.ts'
export type { ArmResult, RunArmOptions, SimulatedScriptOptions } from './lab/runs/run-arm.ts'
export type { Adversary } from './lab/runs/simulated-attackers.ts'
export {
  runSimulatedSwarm,
  type SimulatedRun,
  type SimulatedSwarmOptions,
} from './lab/runs/simulated-swarm.ts'
export type { Criterion, FinalFigures, ScenarioClaim } from './lab/scenarios/claim.ts'
export { type Arm, defineScenario, type Scenario, type ScenarioInput } from './lab/scenarios/scenario.ts'
export type { ArmSettings } from './lab/scenarios/scenario-schema.ts'
export {
  constant as constantLatency,
  exponential as exponentialLatency,
  type Latency,
  type Link,
  logNormal as logNormalLatency,
  uniform as uniformLatency,
} from './lab/simulator/links.ts'
export { hashTrace } from './lab/simulator/trace.ts'
export { wiretap } from './lab/simulator/wiretap.ts'
export { type ReportedFault, type SimOptions, type SimWorld, simulate } from './lab/simulator/world.ts'
export {
  type InitOptions,
  type InitScenario,
  type InitSettings,
  initScenario,
  initSettings,
} from './lab/sweeps/init-settings.ts'
export { type RunScenarioOptions, runComparison, runScenario } from './lab/sweeps/run-scenario.ts'
export { runAnyArm as runArm } from './lab/sweeps/scripts/run-any-arm.ts'
export {
  type SimulateSwarmOptions,
  type SwarmSimulation,
  simulateSwarm,
} from './lab/sweeps/simulate-swarm.ts'
export { type QuadraticLearnerOptions, quadraticLearner } from './model/quadratic-learner.ts'
