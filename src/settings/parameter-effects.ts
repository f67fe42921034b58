/** Finds the attacks, and the parameters of protocols, rules and attacks, that have no effect in a swarm. */
import { attackTable } from '../attack/attack-table.ts'
import { type Attack, viewParameter } from '../attack/parse-attack.ts'
import { ruleTable } from '../gar/rule-table.ts'
import { claimsSizes, usesCommitments } from '../protocols/protocol.ts'
import { protocolTable } from '../protocols/protocol-table.ts'
import { type ParameterSet, splitName } from '../util/parameter.ts'
import { type Configuration, type IdleValue, whyRuleIsIdle } from './effects.ts'

/** Maps parameters to the reason why they have no effect in this swarm. */
type Reasons = Readonly<Record<string, string | undefined>>

/** Returns the parameters of a text such as `ipm:tau=2`. The text has been checked before. */
function givenParameters(text: string): Map<string, string> {
  const pairs = splitName(text).parameters.split(',').filter(Boolean)
  return new Map(pairs.map((pair) => pair.split('=', 2).map((part) => part.trim()) as [string, string]))
}

/** A parameter at its default is no wish: the texts of protocols and attacks list those too. */
function idleIn(path: string, text: string, parameters: ParameterSet, reasons: Reasons = {}): IdleValue[] {
  const given = givenParameters(text)
  return [...given].flatMap(([name, value]) => {
    const { default: byDefault, needs } = parameters[name] ?? {}
    const other = needs && (given.get(needs.parameter) ?? parameters[needs.parameter]?.default ?? '')
    const reason = needs && !needs.accepts(`${other}`) ? `that needs ${needs.text}` : reasons[name]
    if (reason === undefined || value === byDefault) return []
    return { path, subject: `the parameter ${name} of ${splitName(text).name}`, reason }
  })
}

/**
 * Returns the idle parameters of the protocol, and of the rules that run.
 *
 * @param known reasons that only the caller knows
 */
export function idleProtocolParameters(swarm: Configuration, known: Reasons = {}): IdleValue[] {
  const { protocol, plan } = swarm
  const ofRules = (['rule', 'modelRule'] as const)
    .filter((name) => whyRuleIsIdle(name, swarm) === undefined)
    .flatMap((name) => {
      const isWeighed = name === 'rule' && protocol.localSteps !== undefined
      const sizes = isWeighed ? undefined : 'only the updates of local-steps are weighed by size'
      return plan[name].text.split('>').flatMap((stage) => {
        const parameters = ruleTable.get(splitName(stage).name)?.parameters ?? {}
        return idleIn(`agreement.${name}`, stage, parameters, { sizes })
      })
    })
  const parameters = protocolTable[splitName(protocol.text).name]?.parameters ?? {}
  return [...idleIn('agreement.protocol', protocol.text, parameters, known), ...ofRules]
}

/** Returns why an attack does nothing in a run of so many rounds; undefined if it can act. */
export function whyAttackIsIdle({ name, text, isOwn }: Attack, rounds: number): string | undefined {
  const given = givenParameters(text)
  const [from, until] = [Number(given.get('from') ?? 1), Number(given.get('until') ?? rounds)]
  if (from > rounds) return `it begins in round ${from}, and the run has ${rounds} rounds`
  if (from > until) return `it ends in round ${until}, before it begins in round ${from}`
  if (name === 'stale' && !isOwn && Number(given.get('age')) >= rounds)
    return `no message becomes ${given.get('age')} rounds old in a run of ${rounds}`
  return undefined
}

/**
 * Returns the attack if it does nothing, and otherwise its idle parameters.
 *
 * @param known reasons that only the caller knows
 */
export function idleAttackValues(
  attack: Attack,
  { protocol, plan }: Configuration,
  rounds: number,
  known: Reasons = {},
): IdleValue[] {
  const reason = whyAttackIsIdle(attack, rounds)
  if (reason !== undefined) return [{ path: 'attack', subject: `the attack ${attack.text}`, reason }]
  const row = attack.isOwn ? undefined : attackTable[attack.name]
  const hasUpdates = protocol.localSteps !== undefined
  const unread = 'this attack reads no honest vectors'
  const ofTiming = usesCommitments(plan) ? undefined : 'that needs commitments (agreement.commitReveal)'
  // The parameters that all attacks share are printed only if the user has written them.
  return idleIn(
    'attack',
    attack.text,
    { ...row?.parameters, view: viewParameter },
    {
      ...known,
      ...(attack.name === 'timing' && {
        commit: ofTiming,
        hold: ofTiming,
        victims: ofTiming,
        lists: ofTiming,
      }),
      ...(row?.isBlind && { rush: unread }),
      ...(row?.isBlind && !attack.forgeAtLearner && { view: unread }),
      ...(!hasUpdates && { view: 'that needs the protocol local-steps' }),
      ...(!(hasUpdates && claimsSizes(plan)) && {
        claim: 'members claim no sizes under this protocol and rule',
      }),
    },
  )
}
