/** Errors of scenarios and of result directories. */
import { createErrorFactory, printable, type Sentences } from '../util/coded-error.ts'
import { moduleRemedy } from '../util/module-file.ts'

export type ScenarioProblem =
  | { readonly code: 'SCENARIO_UNREADABLE'; readonly path: string; readonly reason: string }
  | { readonly code: 'SCENARIO_NOT_YAML'; readonly reason: string }
  | { readonly code: 'SCENARIO_NONE_IN_MODULE'; readonly path: string }
  | { readonly code: 'SCENARIO_UNKNOWN_FIELD'; readonly field: string; readonly known: readonly string[] }
  | {
      readonly code: 'SCENARIO_BAD_VALUE'
      readonly field: string
      readonly value: string
      readonly allowed: string
    }
  | {
      readonly code: 'SCENARIO_BAD_NAME'
      readonly field: string
      readonly value: string
      readonly reason: string
    }
  | {
      readonly code: 'SCENARIO_CANNOT_SIMULATE'
      readonly path: string
      readonly what: string
      readonly remedy: string
    }
  | {
      readonly code: 'SCENARIO_TRAINER_FAILED'
      readonly name: string
      readonly reason: string
      readonly lastLines: readonly string[]
    }
  | { readonly code: 'SCENARIO_UNFIT_DATA'; readonly path: string; readonly reason: string }
  | { readonly code: 'SCENARIO_TOO_MANY_RUNS'; readonly runs: number; readonly most: number }
  | { readonly code: 'SCENARIO_NO_SUCH_ARM'; readonly arm: number; readonly arms: number }
  | { readonly code: 'SCENARIO_BAD_JOURNAL'; readonly path: string; readonly line: number }

export const scenarioSentences: Sentences<ScenarioProblem> = {
  /** The scenario file cannot be opened. */
  SCENARIO_UNREADABLE: ({ path, reason }) =>
    `Cannot read the scenario ${printable(path)}: ${printable(reason)}. ${moduleRemedy(reason, 'Give a .ts, .js or .yaml file.')}`,
  /** The scenario is not valid YAML. */
  SCENARIO_NOT_YAML: ({ reason }) =>
    `The scenario is not valid YAML: ${printable(reason)}. Correct the file.`,
  /** The module exports neither `scenario` nor a default. */
  SCENARIO_NONE_IN_MODULE: ({ path }) =>
    `${printable(path)} exports no scenario. Add "export const scenario = defineScenario({ ... })" to it.`,
  /** A [scenario's setting](docs/reference/SETTINGS.md#scenarios) is unknown. */
  SCENARIO_UNKNOWN_FIELD: ({ field, known }) =>
    `There is no field "${printable(field, 80)}". Choose one of ${known.join(', ')}.`,
  /** A value is invalid, or contradicts another. */
  SCENARIO_BAD_VALUE: ({ field, value, allowed }) =>
    `${printable(field, 80)} is ${printable(value, 80)} and must be ${allowed}.`,
  /** The scenario names an unknown rule or attack. */
  SCENARIO_BAD_NAME: ({ field, value, reason }) =>
    `${printable(field, 80)} is "${printable(value, 80)}", which is invalid. ${reason}`,
  /** The simulator cannot run a part of the swarm file, such as `weights`. */
  SCENARIO_CANNOT_SIMULATE: ({ path, what, remedy }) =>
    `The simulator cannot run a part of ${printable(path)}: ${what}. ${remedy}`,
  /** A simulated member's script has crashed, has not answered in time, or does not fit the swarm. */
  SCENARIO_TRAINER_FAILED: ({ name, reason, lastLines }) =>
    [`The script of ${name} has failed. ${reason}`, ...lastLines.map((line) => `  | ${line}`)].join('\n'),
  /** `medoid up` would refuse these data too. Run `medoid data`. */
  SCENARIO_UNFIT_DATA: ({ path, reason }) =>
    `The data in ${printable(path)} cannot be used for a simulation. ${printable(reason, 400)}`,
  /** The scenario's lists expand to too many runs. */
  SCENARIO_TOO_MANY_RUNS: ({ runs, most }) =>
    `The lists expand to ${runs} runs, but a scenario may have at most ${most}. Shorten a list, or list the combinations that you need under arms.`,
  /** `--arm` names an arm that the scenario does not have. */
  SCENARIO_NO_SUCH_ARM: ({ arm, arms }) => `There is no arm ${arm}. Choose an arm from 1 to ${arms}.`,
  /** `runs.jsonl` has an invalid line before its last line. */
  SCENARIO_BAD_JOURNAL: ({ path, line }) =>
    `Line ${line} of ${printable(path)} is not the result of a run. Remove the line, or give another directory.`,
}

export const scenarioError = createErrorFactory(scenarioSentences)
