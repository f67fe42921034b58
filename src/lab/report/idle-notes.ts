/** Says under a table which values of the scenario had no effect. */
import { didNothing } from '../../attack/attack-log.ts'
import { describeUnfitRate } from '../../settings/rate-for-optimiser.ts'
import type { RunResult } from '../results.ts'
import { isIdleSetting } from '../scenarios/idle-values.ts'
import { differingPaths, settingAt } from '../scenarios/labels.ts'
import type { Arm } from '../scenarios/scenario.ts'

/** A baseline without attackers, or with f = 0, may well ignore these settings of the whole scenario. */
const forOtherArms = /^(?:byzantine|synchrony\.)/

/** Returns one warning for each reason, with the arms that it concerns. @param shown the arms of the table */
export function idleValueNotes(arms: readonly Arm[], shown: readonly Arm[]): string[] {
  const usedValues = new Map<string, Set<string>>()
  const isUsedElsewhere = ({ settings }: Arm, path: string) => {
    if (!usedValues.has(path)) {
      const using = arms.filter((other) => !isIdleSetting(other.settings, path))
      usedValues.set(path, new Set(using.map((other) => settingAt(other.settings, path))))
    }
    return usedValues.get(path)?.has(settingAt(settings, path))
  }
  const sentences = shown.flatMap((arm) => {
    const idle =
      arm.idle?.filter(({ path }) => !(forOtherArms.test(path) && isUsedElsewhere(arm, path))) ?? []
    return Array.from(
      Map.groupBy(idle, ({ reason }) => reason),
      ([reason, values]) => {
        const subjects = [...new Set(values.map(({ subject }) => subject))]
        const verb = subjects.length > 1 ? 'have' : 'has'
        return { arm, text: `${subjects.join(', ')} ${verb} no effect, because ${reason}` }
      },
    )
  })
  return Array.from(
    Map.groupBy(sentences, ({ text }) => text),
    ([text, found]) =>
      `warning: ${found.length === shown.length ? '' : `${nameArms(found.map(({ arm }) => arm))}: `}${text}`,
  )
}

/** Warns of learning rates that seem meant for another optimiser. Scripts and the task quadratic have other scales. */
export function unfitRateNotes(arms: readonly Arm[]): string[] {
  const networks = arms.filter(
    ({ settings }) => settings.trainer === undefined && settings.task.data !== 'quadratic',
  )
  const bySentence = Map.groupBy(networks, ({ settings }) => describeUnfitRate(settings.training))
  return [...bySentence].flatMap(([sentence, some]) =>
    sentence === undefined ? [] : `warning: ${nameArms(some)}: ${sentence}`,
  )
}

/** Finds what no table can know beforehand, such as a threshold that the run never reaches. */
export function equalArmNotes(arms: readonly Arm[], results: readonly RunResult[]): string[] {
  const resultsOf = Map.groupBy(results, ({ arm }) => arm)
  const measured = ({ number }: Arm) =>
    JSON.stringify(
      resultsOf.get(number)?.map(({ seed, traceHash, final, curve }) => [seed, traceHash, final, curve]),
    )
  const finished = arms.filter(({ number }) =>
    resultsOf.get(number)?.every(({ outcome }) => outcome === 'done'),
  )
  return [...Map.groupBy(finished, measured).values()].flatMap((equal) => {
    const paths = differingPaths(
      equal.map(({ settings }) => settings),
      new Set(['seed', 'label']),
    ).filter((path) => !equal.some(({ idle }) => idle?.some((value) => value.path === path)))
    if (paths.length === 0) return []
    return `warning: ${nameArms(equal)} gave equal results, so their different ${paths.join(', ')} had no effect in this scenario`
  })
}

/** Returns the rules and attacks of an arm that did not act, for its row. */
export function unusedOf({ idle = [] }: Arm, results: readonly Pick<RunResult, 'attackers'>[]): string[] {
  const named = idle.filter(({ subject }) => /^(?:agreement\.(?:rule|modelRule)$|the attack )/.test(subject))
  const byAttack = Map.groupBy(
    results.flatMap(({ attackers = [] }) => attackers),
    ({ attack }) => attack,
  )
  const passive = [...byAttack].filter(([, attackers]) =>
    attackers.every((one) => didNothing(one, one.warnings)),
  )
  return [
    ...new Set([
      ...named.map(({ subject }) => subject),
      ...passive.map(([attack]) => `the attack ${attack}`),
    ]),
  ]
}

/** Returns a name in a legend, with what did not act in its arm unless the name says so already. */
export function withUnused(name: string, arm: Arm, results: readonly RunResult[]): string {
  const unused = unusedOf(
    arm,
    results.filter((result) => result.arm === arm.number),
  )
  // A generated label never credits a rule.
  const isRuleCredited =
    arm.settings.label !== '' && unused.some((subject) => subject.startsWith('agreement.'))
  const credited = [...(isRuleCredited ? ['rule'] : []), ...attacksAmong(unused)]
  return credited.length === 0 || name.includes('unused)')
    ? name
    : `${name} (${credited.join(' and ')} unused)`
}

/** Returns the names of the attacks among the results of `unusedOf`, without their parameters. */
export function attacksAmong(unused: readonly string[] = []): string[] {
  return unused.flatMap((subject) => /^the attack ([^:]*)/.exec(subject)?.[1] ?? [])
}

function nameArms(arms: readonly Arm[]): string {
  return `${arms.length === 1 ? 'arm' : 'arms'} ${arms.map(({ number }) => number).join(', ')}`
}
