/** Tells apart rules and attacks of the user that have the same name, such as closures with different strengths. */
import type { AgreementRule } from '../../agreement/rule.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import { type ArmSettings, isAttack, isRule } from './scenario-schema.ts'

type Code = AgreementRule | Attack

/** Returns the rules and attacks that an arm has as objects. Its settings do not show what these do. */
export function codeOf({ attack, agreement: { rule, modelRule } }: ArmSettings): Code[] {
  return [attack, rule, modelRule].filter((value) => typeof value !== 'string')
}

/**
 * Numbers rules and attacks whose name is the only thing that two arms show of their difference: `mine #1`, `mine #2`.
 * Labels, the columns of a comparison and the digests of runs all follow from these names.
 */
export function numberNamesakes(arms: readonly ArmSettings[]): ArmSettings[] {
  const ambiguous = new Set<string>()
  for (const [first, ...others] of Map.groupBy(arms, appearanceOf).values()) {
    const expected = first === undefined ? [] : codeOf(first)
    for (const arm of others)
      for (const [i, code] of codeOf(arm).entries()) if (code !== expected[i]) ambiguous.add(code.text)
  }
  const namesakes = [...new Set(arms.flatMap(codeOf))].filter(({ text }) => ambiguous.has(text))
  const numbered = new Map<unknown, Code>()
  for (const group of Map.groupBy(namesakes, ({ text }) => text).values())
    for (const [i, code] of group.entries()) numbered.set(code, withText(code, `${code.text} #${i + 1}`))
  const renamed = <T>(value: T) => (numbered.get(value) ?? value) as T
  return arms.map((arm) => {
    const { rule, modelRule } = arm.agreement
    const agreement = { ...arm.agreement, rule: renamed(rule), modelRule: renamed(modelRule) }
    return { ...arm, attack: renamed(arm.attack), agreement }
  })
}

function appearanceOf({ label: _, seed: __, ...settings }: ArmSettings): string {
  return JSON.stringify(settings, (_, value) => (isRule(value) || isAttack(value) ? [value.text] : value))
}

function withText(code: Code, text: string): Code {
  return Object.assign(Object.create(Object.getPrototypeOf(code)), code, { text })
}
