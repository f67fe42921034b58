/// <reference types="node" preserve="true" />
/**
 * `medoid/lab`: simulate whole swarms in virtual time, with attackers in them, from one seed.
 *
 * docs/reference/SCENARIOS.md explains scenarios, sweeps and their results.
 *
 * @module medoid/lab
 */

export { runComparison, runScenario } from './commands/research/run-scenario.ts'
export {
  type InitScenario,
  type InitSettings,
  initScenario,
  initSettings,
} from './commands/swarm/init-settings.ts'
export type { CurvePoint, FinalMeasurement, Measurement, RunOutcome, RunResult } from './lab/results.ts'
export { type ArmResult, type RunArmOptions, runArm } from './lab/run/run-arm.ts'
export type { Adversary } from './lab/run/simulated-attackers.ts'
export {
  runSimulatedSwarm,
  type SimulatedRun,
  type SimulatedSwarmOptions,
} from './lab/run/simulated-swarm.ts'
export type { MeasuredContraction, SpreadRecord, VectorSpread } from './lab/run-measurements.ts'
export { type Arm, defineScenario, type Scenario, type ScenarioInput } from './lab/scenario/scenario.ts'
export type { ArmSettings } from './lab/scenario/scenario-schema.ts'
export { type QuadraticLearnerOptions, quadraticLearner } from './model/quadratic-learner.ts'
export {
  constant as constantLatency,
  exponential as exponentialLatency,
  type Latency,
  type Link,
  logNormal as logNormalLatency,
  uniform as uniformLatency,
} from './sim/links.ts'
export { hashTrace } from './sim/trace.ts'
export { wiretap } from './sim/wiretap.ts'
export { type ReportedFault, type SimOptions, type SimWorld, simulate } from './sim/world.ts'
