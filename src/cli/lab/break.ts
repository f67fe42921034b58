/** `medoid break`: finds the attack that harms a rule most, on a small task. */
import { attackTable } from '../../attack/attack-table.ts'
import { checkOutputFile, writeOutputFile } from '../../daemon/state/output-file.ts'
import type { ReadyRule } from '../../gar/pipeline.ts'
import { type BreakingPoint, brokenHarm, findBreakingPoint } from '../../lab/breaking-point.ts'
import { createArmLearners } from '../../lab/runs/arm-learners.ts'
import { runArm } from '../../lab/runs/run-arm.ts'
import { resolveArm } from '../../lab/scenarios/resolve-arm.ts'
import { defineScenario } from '../../lab/scenarios/scenario.ts'
import type { ArmSettings } from '../../lab/scenarios/scenario-schema.ts'
import { ruleFromText } from '../../settings/script-file.ts'
import { commandError } from '../../util/command-errors.ts'
import type { Screen } from '../../util/terminal/terminal.ts'

export interface BreakFlags {
  readonly rule: string
  readonly modelRule: string
  readonly members: number
  readonly f: number
  /** How many members attack. @default f */
  readonly byzantine?: number
  /** Attacks to try. @default all */
  readonly attack?: readonly string[]
  readonly steps: number
  readonly seed: number
  /** The JSON file for the result. */
  readonly json?: string
}

export interface BreakReport {
  readonly rule: string
  readonly modelRule: string
  readonly n: number
  readonly f: number
  readonly byzantine: number
  readonly seed: number
  /**
   * The baseline: the harm score of the same run without an attack. The score is 0 if the honest members reach their
   * optimum, and 1 if they end as far from it as they began.
   */
  readonly unharmed: number
  /** Sorted by harm, the most harmful attack first. */
  readonly attacks: readonly AttackHarm[]
}

export interface AttackHarm extends BreakingPoint {
  /** How much `harm` exceeds that of a run without an attack. 0 or less if the attack does no harm. */
  readonly above: number
}

const scope =
  'These runs used the protocol learn on a quadratic task. For local-steps, the protocol of medoid init, use medoid simulate or rehearse.'

/** An attack that changes nothing. The baseline run uses it, so that the same members count as honest in all runs. */
const following = 'drop:share=0'

/**
 * Searches for each attack's most harmful parameters, and prints the attacks, the most harmful first.
 *
 * The harm is 0 if the honest members reach their optimum, and 1 if they end as far from it as they began. An attack
 * with a harm of at least 1 defeats the rule. For such an attack, the output also names the weakest setting that still
 * defeats the rule, such as `tau=0.8`, if the search finds one.
 *
 * @throws SCENARIO_*, COMMAND_BAD_OPTION, GAR_FILE_*; AGREEMENT_IMPOSSIBLE if the rule cannot run
 */
export async function breakRule(
  flags: BreakFlags,
  { screen, signal }: { readonly screen: Screen; readonly signal: AbortSignal },
): Promise<BreakReport> {
  const { rule, modelRule, members: n, f, byzantine = f, seed, json } = flags
  await checkOutputFile(json)
  const rules = { rule: await ruleFromText(rule), modelRule: await ruleFromText(modelRule) }
  // The quadratic task has neither data nor sizes, and its protocol has no commitments.
  const fits = (name: string) =>
    attackTable[name]?.poison === undefined && !['false-size', 'timing'].includes(name)
  const names = flags.attack ?? Object.keys(attackTable).filter(fits)
  const rows = names.map((name) => ({ name, row: rowOf(name) }))
  const harmOf = harmIn(flags, rules, signal)
  const unharmed = await harmOf(following)
  screen.print(
    `${rule} on gradients and ${modelRule} on models, n = ${n}, f = ${f}, ${byzantine} attack; harm 0 is the honest optimum, and 1 the distance from it at the start. Without an attack: ${formatHarm(unharmed)}`,
  )
  const attacks: AttackHarm[] = []
  for (const [i, { name, row }] of rows.entries()) {
    screen.show([`${i} of ${names.length} attacks searched | ${name}`])
    const found = await findBreakingPoint(name, row, harmOf)
    attacks.push({ ...found, above: found.harm - unharmed })
  }
  screen.show([])
  attacks.sort((a, b) => b.harm - a.harm)
  const width = Math.max(...attacks.map(({ attack }) => attack.length))
  for (const found of attacks)
    screen.print(`${found.attack.padEnd(width)}  ${formatHarm(found.harm)}  ${verdictOn(found)}`)
  screen.print(scope)
  screen.print(conclusion(flags, unharmed, attacks))
  const report = { rule, modelRule, n, f, byzantine, seed, unharmed, attacks }
  if (json !== undefined) await writeOutputFile(json, `${JSON.stringify(report, finite, 2)}\n`)
  return report
}

/** The rules that aggregate gradients and models. Each is a text such as `nnm>trmean`, or was loaded from a file. */
interface Rules {
  readonly rule: string | ReadyRule
  readonly modelRule: string | ReadyRule
}

/**
 * Returns a function that simulates a run under an attack and scores the harm: sqrt(final loss / initial loss). The
 * runs minimise a quadratic function, so the optimum is known and a run takes less than a second.
 */
function harmIn(flags: BreakFlags, rules: Rules, signal: AbortSignal) {
  const harms = new Map<string, Promise<number>>()
  const measure = async (attack: string) => {
    signal.throwIfAborted()
    const settings = settingsOf(flags, rules, attack)
    const { outcome, sentence, final } = await runArm(settings)
    if (outcome === 'refused')
      throw commandError({
        code: 'COMMAND_BAD_OPTION',
        option: '--rule',
        value: flags.rule,
        allowed: 'able to run with the other options',
        explanation: sentence ?? '',
      })
    // Runs that diverge or stall, and infinite losses, count as infinite harm.
    if (final?.loss === undefined || final.loss === null) return Number.POSITIVE_INFINITY
    return Math.sqrt(final.loss / (await lossAtStart(settings)))
  }
  return (attack: string): Promise<number> => {
    const harm = harms.get(attack) ?? measure(attack)
    harms.set(attack, harm)
    return harm
  }
}

async function lossAtStart(settings: ArmSettings): Promise<number> {
  const { measure } = await createArmLearners(resolveArm(settings))
  return (await measure(0)).loss
}

function settingsOf(flags: BreakFlags, rules: Rules, attack: string): ArmSettings {
  const { members: n, f, byzantine = f, steps, seed } = flags
  const { arms } = defineScenario({
    name: 'break',
    // The search is about the rules as they are named.
    defaults: 'plain',
    n,
    f,
    byzantine,
    attack,
    seed,
    task: { data: 'quadratic', dimension: 50, apart: 0.3, noise: 0.3 },
    training: { steps, learningRate: { rate: 0.3 } },
    agreement: rules,
    evaluation: { everySteps: 0 },
    outsideProof: true,
  })
  return (arms[0] as (typeof arms)[number]).settings
}

function rowOf(name: string) {
  const row = Object.hasOwn(attackTable, name) ? attackTable[name] : undefined
  if (row !== undefined) return row
  const problem = { code: 'COMMAND_BAD_OPTION', option: '--attack', value: name } as const
  const bareName = name.split(':', 1).join()
  if (!Object.hasOwn(attackTable, bareName))
    throw commandError({ ...problem, allowed: `one of ${Object.keys(attackTable).join(', ')}` })
  const explanation = `medoid break searches for the most harmful parameters itself. Write --attack ${bareName}.`
  throw commandError({ ...problem, allowed: 'a name without parameters', explanation })
}

function verdictOn({ harm, above, from }: AttackHarm): string {
  if (above <= 0) return 'no harm found'
  if (harm < brokenHarm) return `${formatHarm(above)} above`
  return from === undefined ? 'breaks it' : `breaks it from ${from} on`
}

function conclusion({ rule, steps }: BreakFlags, unharmed: number, attacks: readonly AttackHarm[]): string {
  const [worst] = attacks
  if (worst === undefined) return 'there was no attack to try'
  if (unharmed >= brokenHarm)
    return `${rule} learns nothing in ${steps} rounds even without an attack. Use more --steps.`
  if (worst.above <= 0)
    return `no harm found: none of ${attacks.length} attacks makes ${rule} worse than without an attack`
  const breaking = attacks.filter(({ harm }) => harm >= brokenHarm)
  if (breaking.length > 0)
    return `${breaking.length} of ${attacks.length} attacks break ${rule}; the worst is ${worst.attack}`
  return `nothing breaks ${rule}; the worst attack is ${worst.attack}, with harm ${formatHarm(worst.harm)}, ${formatHarm(worst.above)} more than without an attack`
}

function formatHarm(harm: number): string {
  return Number.isFinite(harm) ? harm.toPrecision(3) : 'infinite'
}

/** A replacer for `JSON.stringify`. It turns Infinity into null, because JSON has no Infinity. */
function finite(_: string, value: unknown): unknown {
  return value === Number.POSITIVE_INFINITY ? null : value
}
