/** The methods that are compared. Each is a change to the settings that `medoid init` writes for a task. */

import { parseServerOptimiser } from '../../src/protocols/parse-optimiser.ts'
import type { LearnRule } from '../../src/settings/choices.ts'
import { chosenOptimiser, type DefenceSettings } from '../../src/settings/defences.ts'
import { applyAssignments } from '../../src/settings/init/assignments.ts'
import { contractingRules } from '../../src/settings/init/learn-flag.ts'
import { withFlagDefaults } from '../../src/settings/init/new-swarm.ts'
import { withSettings } from '../../src/util/settings-table.ts'

export interface Method {
  /** The name in tables: the method's own, and then its settings. */
  readonly label: string
  /** Values of `medoid init --set`. */
  readonly set: readonly string[]
  /** The value of `medoid init --learn`. */
  readonly learn?: LearnRule
  /** Assignments that apply after `init`, so that they do not change its other choices. */
  readonly overrides: readonly string[]
  /** The settings to remove from those of `init`. */
  readonly without: readonly string[]
  /** `honest`: the sites that attack in other runs stay away. `pooled`: one model trains on the data of all sites. */
  readonly sites: 'all' | 'honest' | 'pooled'
  /** Whether one honest site is left out too. The method then runs without each in turn, and the worst result counts. */
  readonly lacksHonestSite?: true
  /** Whether the attackers have the lowest peer ids, and so win MDA's ties (low-ids.ts). Built-in models only. */
  readonly hasLowAttackerIds?: true
  /** robustness.ts attacks no baseline. */
  readonly isBaseline: boolean
}

const training = ['training.softMask', 'agreement.serverOptimiser']
const waiting = ['agreement.commitReveal', 'synchrony.waitForSlow']
const measuring = ['agreement.measuringRound']

/** The settings that `rule-only` and plain FedAvg lack. */
export const laterDefences = [...training, ...waiting, ...measuring]

const defaults = { overrides: [], without: [], sites: 'all', isBaseline: false } as const

/** With f = 0, `lenient` is the mean by size. */
const fedAvg = {
  overrides: ['f=0', 'agreement.rule=lenient', 'agreement.modelRule=median'],
  without: laterDefences,
  sites: 'all',
  isBaseline: true,
} as const

const otherRules = ['median', 'trmean', 'krum', 'mda', 'nnm>trmean']

const methods: Readonly<Record<string, Omit<Method, 'label' | 'set'>>> = {
  fedavg: fedAvg,
  'left-out': { ...fedAvg, sites: 'honest' },
  // No rule can tell an attacker that contradicts one site from that site itself.
  reference: { ...fedAvg, sites: 'honest', lacksHonestSite: true },
  'fedavg-optimised': { ...fedAvg, without: [...waiting, ...measuring] },
  pooled: { ...fedAvg, sites: 'pooled' },
  'rule-only': {
    ...defaults,
    overrides: ['agreement.rule=lenient>clamp'],
    without: laterDefences,
  },
  default: defaults,
  'default-unmeasured': { ...defaults, without: measuring },
  'learn-mda': { ...defaults, learn: 'mda' },
  'learn-mda-low-ids': { ...defaults, learn: 'mda', hasLowAttackerIds: true },
  'learn-median': { ...defaults, learn: 'median' },
  ...Object.fromEntries(
    otherRules.map((rule) => [rule, { ...defaults, overrides: [`agreement.rule=${rule}`] }]),
  ),
}

/**
 * @param text a method's name, and optionally settings of its own: `default agreement.commitReveal=false`
 * @param common settings for all methods
 */
export function parseMethod(text: string, common: readonly string[] = []): Method {
  const [name = '', ...own] = text.trim().split(/\s+/)
  if (!Object.hasOwn(methods, name))
    throw new Error(`There is no method "${name}". Choose from ${Object.keys(methods).join(', ')}.`)
  const method = { ...(methods[name] as Method), label: [name, ...own].join(' '), set: [...common, ...own] }
  return method.learn === undefined ? method : { ...method, ...changesUnderLearn(method.learn, method.set) }
}

/** After a method of LEARN, this stands for the settings of `init --learn` without its defences, as edition 3 began. */
export const withoutDefences = 'edition=3'

const tables = ['agreement.tableLeeway', 'lookupTables']
const ofLearn = [
  'training.softMask',
  'agreement.gradientBits',
  'agreement.equalModels',
  'agreement.boundedTraffic',
]

/** The defaults would complete a rule that a method names, and add the defences that it must lack. */
function changesUnderLearn(learn: LearnRule, set: readonly string[]): Pick<Method, 'overrides' | 'without'> {
  // The timetable is for restarts of daemons, and the runs were measured without it.
  const timetable = 'synchrony.timetable'
  if (set.includes(withoutDefences))
    return {
      overrides: [`agreement.rule=${learn}`, `agreement.modelRule=${contractingRules[learn]}`],
      without: [timetable, ...waiting, ...measuring, ...ofLearn, ...tables],
    }

  const rule = set.findLast((text) => text.startsWith('agreement.rule='))
  const isUnclamped = rule !== undefined && !rule.endsWith('>clamp')
  return isUnclamped
    ? { overrides: [rule], without: [timetable, ...tables] }
    : { overrides: [], without: [timetable] }
}

/**
 * Returns the values of `--set` for a method on a task. LEARN also runs on a task with fewer sites than its rule is
 * proven for, which `init` refuses.
 */
export function assignmentsOf({ learn, set }: Method, ofTask: readonly string[], script = false): string[] {
  const given = [...ofTask, ...set]
  const isSize = (text: string) => text.startsWith('n=')
  const unsized = given.filter((text) => !isSize(text))
  const lacksRamps = learn !== undefined && set.includes(withoutDefences) && given.includes('model=table')
  return [
    ...withFlagDefaults(unsized, { learn, script }),
    ...given.filter(isSize),
    ...(lacksRamps ? ['model=table:ramps=0'] : []),
  ]
}

/**
 * Writes out the server optimiser with all its parameters. It then stays the same under f = 0, and a new meaning of `auto`
 * is a new setting.
 */
export function withExplicitOptimiser<T extends DefenceSettings>(written: T): T {
  const chosen = chosenOptimiser(written)
  const serverOptimiser = parseServerOptimiser(chosen)?.text ?? 'none'
  return { ...written, agreement: { ...written.agreement, serverOptimiser } }
}

/** Returns a copy of the settings of `init` with a method's changes. Only `defaults: plain` keeps the removed ones out. */
export function changeSettings<T extends object>(
  written: T,
  { overrides, without }: Pick<Method, 'overrides' | 'without'>,
): T {
  const removed = Object.fromEntries(without.map((path) => [path, undefined]))
  const settings = JSON.parse(JSON.stringify(withSettings(applyAssignments(overrides, written), removed)))
  for (const [section = ''] of without.map((path) => path.split('.')))
    if (Object.keys(settings[section] ?? {}).length === 0) delete settings[section]
  return settings
}
