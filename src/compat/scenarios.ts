/** Scenarios in their old shape, with their old defaults. */
import { runAnyArm } from '../commands/research/scripts/run-any-arm.ts'
import type { ArmResult, RunArmOptions } from '../research/runs/run-arm.ts'
import { type Arm, checkScenario, type Scenario, type Sweepable } from '../research/scenarios/scenario.ts'
import { type ArmInput, type ArmSettings, armSchema, isRule } from '../research/scenarios/scenario-schema.ts'
import { isSection } from '../research/scenarios/sweep.ts'
import type { Changed } from './adapt.ts'
import { type OldAttack, runnableAttack } from './attacks.ts'
import { oldScenarioDefaults, withDefaults } from './defaults.ts'
import { throwWithOldCode } from './error-codes.ts'
import { currentRule, type OldAgreementRule, type OldRules } from './rules.ts'

type OneOrMany<T> = T | readonly T[] | undefined
type OldArmInput = Changed<
  Sweepable<ArmInput>,
  {
    readonly attack?: OneOrMany<string | OldAttack>
    readonly agreement?: Changed<
      Sweepable<NonNullable<ArmInput['agreement']>>,
      { readonly [Name in keyof OldRules]?: OneOrMany<string | OldAgreementRule> }
    >
  }
>

export interface OldScenarioInput extends OldArmInput {
  readonly name: string
  readonly about?: string
  readonly arms?: readonly OldArmInput[]
}

interface OldAttackAndRules {
  attack: string | OldAttack
  agreement: Changed<ArmSettings['agreement'], Record<keyof OldRules, string | OldAgreementRule>>
}

export type OldArmSettings = Changed<ArmSettings, OldAttackAndRules>
export type OldArm = Changed<Arm, { readonly settings: OldArmSettings }>
export type OldScenario = Changed<Scenario, { readonly arms: readonly OldArm[] }>

/** Converts the attacks and rules in the settings, wherever they are. */
function runnable(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(runnable)
  if (typeof value === 'object' && value !== null && 'misbehave' in value)
    return runnableAttack(value as OldAttack)
  if (isRule(value)) return currentRule(value as OldAgreementRule)
  if (!isSection(value)) return value
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, runnable(inner)]))
}

export function oldDefineScenario(input: OldScenarioInput): OldScenario {
  return checkScenario(withDefaults(runnable(input), oldScenarioDefaults)) as Scenario & OldScenario
}

export async function oldRunArm(
  settings: Changed<ArmInput, Partial<OldAttackAndRules>>,
  options?: RunArmOptions,
): Promise<ArmResult> {
  // Settings that a program stored or wrote by hand lack the newer fields.
  const given = withDefaults(runnable(settings), oldScenarioDefaults)
  return runAnyArm(armSchema.safeParse(given).data ?? (given as ArmSettings), options).catch(throwWithOldCode)
}

/** Loads the commands only when a scenario runs, so that importing `medoid` stays quick. */
const loadCommands = () => import('../commands/research/run-scenario.ts')

export async function oldRunScenario(scenario: OldScenario, url: string): Promise<void> {
  await (await loadCommands()).runScenario(runnable(scenario) as Scenario, url)
}

export async function oldRunComparison(scenario: OldScenario, url: string): Promise<void> {
  await (await loadCommands()).runComparison(runnable(scenario) as Scenario, url)
}
