/** The runs of a stress test: what the chosen site does, and under which rule. */
import { attackTable } from '../../attack/attack-table.ts'
import { splitAttacks } from '../../attack/parse-attack.ts'
import { predictsClass } from '../../data/data-settings.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import { asksForCommitments, canWaitForSlow } from '../../settings/defences.ts'
import { resizeSwarm } from '../../settings/swarm-file/resize-swarm.ts'
import { type ResolvedSwarm, resolveUncheckedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'

export const methods = ['medoid', 'FedAvg'] as const
export type Method = (typeof methods)[number]

/** What the site does if it does not attack. `repeat` equals `honest`, and so shows how much chance matters. */
export const references = ['honest', 'repeat', 'left-out'] as const

export interface StressCase {
  /** `medoid` stands for the rule of the swarm file. */
  readonly method: Method
  /** One of `references`, or an attack. */
  readonly behaviour: string
}

export const firstCase: StressCase = { method: 'medoid', behaviour: 'honest' }

/** Under FedAvg, sites report their sizes even if the swarm's own rule ignores them. */
export const sizingCase: StressCase = { method: 'FedAvg', behaviour: 'honest' }

export const isMisbehaviour = (behaviour: string): boolean => !references.some((one) => one === behaviour)

export const isSameCase = (a: StressCase, b: StressCase): boolean =>
  a.method === b.method && a.behaviour === b.behaviour

const nameOf = (behaviour: string): string => behaviour.replace(/:.*/s, '')

/** Returns the objective that a built-in attack differentiates; undefined for any other behaviour. */
export function objectiveOfAttack(behaviour: string): 'loss' | 'margin' | undefined {
  if (['margin', 'best-response', 'adaptive', 'selective'].includes(nameOf(behaviour))) return 'margin'
  return nameOf(behaviour) === 'ascent' ? 'loss' : undefined
}

/** Whether a built-in attack tries many vectors on the rule. With a large model, that takes longer than a round. */
export const searches = (behaviour: string): boolean =>
  attackTable[nameOf(behaviour)]?.sharesView !== undefined

/** Returns the attacks of `--attack`, or else those that do the most harm in docs/results.md. */
export function attacksToTry(
  { settings, protocol }: ResolvedSwarm,
  { attack, trainer }: { readonly attack?: string; readonly trainer?: string },
): string[] {
  if (attack !== undefined)
    return [...new Set(splitAttacks(attack).map((text) => text.trim()))].filter((text) => text !== 'silent')
  // Members of a private swarm claim no sizes.
  const forging = settings.privacy
    ? ['oppose:target=all', 'sideways', 'ipm:tau=0.5']
    : ['oppose:target=all,claim=huge', 'sideways:claim=huge', 'sign-flip:scale=10']
  // They hand over no raw gradient either.
  const withGradients = settings.privacy
    ? []
    : gradientAttacks(Boolean(protocol.hasProfiles), trainer !== undefined)
  // medoid cannot change the labels that a script reads.
  const hasLabels = trainer === undefined && predictsClass(settings.data)
  return [...forging, ...(hasLabels ? ['label-flip'] : []), ...withGradients]
}

/** Only a script has two modes. Eval mode exploits its running statistics, and train mode harms the weights themselves. */
function gradientAttacks(isLearn: boolean, hasScript: boolean): string[] {
  const attacks = ['ascent:claim=huge', 'margin:claim=huge', ...(isLearn ? ['best-response:claim=huge'] : [])]
  return hasScript ? [...attacks, `${attacks.at(-1)},mode=train`] : attacks
}

export function planCases({ settings }: ResolvedSwarm, attacks: readonly string[]): StressCase[] {
  const underBoth = (behaviour: string) => methods.map((method) => ({ method, behaviour }))
  // With f = 0 a swarm waits for a silent site. FedAvg goes on without it, which is the case `left-out`.
  const silent: StressCase[] = settings.f > 0 ? [{ method: 'medoid', behaviour: 'silent' }] : []
  return [
    ...underBoth('honest'),
    { method: 'medoid', behaviour: 'repeat' },
    ...underBoth('left-out'),
    ...silent,
    ...attacks.flatMap(underBoth),
  ]
}

export function swarmOfCase(swarm: ResolvedSwarm, { method, behaviour }: StressCase): ResolvedSwarm {
  const whole = method === 'FedAvg' ? asFedAvg(swarm) : swarm
  return behaviour === 'left-out' ? resizeSwarm(whole, whole.settings.n - 1) : whole
}

/** Bounds of the wait for a searching attacker. The upper one is the limit of the setting. */
const [minSearchMs, maxSearchMs] = [60_000, 24 * 3_600_000]

/**
 * Gives the attacker as long for a round as a whole honest run takes. A real attacker has a machine of its own, and a
 * staged one that misses the deadline would look harmless.
 *
 * The default waiting stays as it is, because it treats that attacker like any slow site.
 */
export function withTimeToSearch(swarm: ResolvedSwarm, honestSeconds: number): ResolvedSwarm {
  const { settings } = swarm
  if (asksForCommitments(settings) && canWaitForSlow(settings) && settings.synchrony.waitForSlow) return swarm
  const wanted = Math.max(
    minSearchMs,
    Math.ceil(1000 * honestSeconds),
    fixedDeadlineMs(settings.synchrony.deadlineMs),
  )
  const synchrony = { ...settings.synchrony, deadlineMs: Math.min(maxSearchMs, wanted) }
  return { ...swarm, settings: { ...settings, synchrony } }
}

/** Beside LEARN, FedAvg trains as much in a round, and quantises as little as it can. */
const averagedSteps = 'local-steps:local=1,bits=8'

function asFedAvg(swarm: ResolvedSwarm): ResolvedSwarm {
  const { settings } = swarm
  // With f = 0, `lenient` is the mean by size. Sizes are secret in a private swarm, unless its file lists them.
  const rule = settings.privacy && settings.membership.sizes === undefined ? 'average' : 'lenient'
  const isLearn = swarm.protocol.hasProfiles
  const { commitReveal, serverOptimiser, measuringRound, ...undefended } = settings.agreement
  const { gradientBits, equalModels, boundedTraffic, tableLeeway, ...plain } = undefended
  const { timetable, ...synchrony } = settings.synchrony
  const averaging = resolveUncheckedSwarm({
    ...settings,
    f: 0,
    lookupTables: 'none',
    agreement: { ...plain, rule, ...(isLearn && { protocol: averagedSteps }) },
    synchrony: { ...synchrony, late: 0, ...(isLearn && { policy: 'synchronous' }) },
  })
  return { ...swarm, ...averaging }
}
