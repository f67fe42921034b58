/**
 * Fills the settings that a user has omitted, in a swarm file or a scenario. It never applies to signed settings: there,
 * an absent setting is off for ever.
 */
import { valueAt, withSettings } from '../../util/settings-table.ts'
import type { Configuration } from '../effects.ts'
import { kindOfModel, ownDataDefaults, statisticsDefaults } from './data.ts'
import { defenceDefaults, ruleDefaults, tableDefaults } from './defences.ts'
import { type Chooser, type ChosenValues, type CommonSettings, unlessStated } from './draft.ts'
import { privateRateDefault } from './private-training.ts'
import { rampsDefault } from './ramps.ts'
import { scriptMomentum, trainingDefaults } from './training.ts'

/** The values of the key `defaults`. It is no setting, so it is part of neither a swarm's id nor a sweep's keys. */
export const kindsOfDefaults = ['safe', 'plain'] as const

export interface DefaultsKey {
  /** `plain` adds no defence and tunes nothing, as for the algorithm of a paper. @default safe */
  readonly defaults?: (typeof kindsOfDefaults)[number] | undefined
}

export interface DefaultsOptions<Settings extends CommonSettings> {
  /** Checks each setting by itself, and gives the omitted ones their plain values. */
  resolve(input: unknown): Configuration<Settings>
  /** Returns the error for a wrong value of the key `defaults`. */
  refuse(problem: { readonly field: string; readonly value: string; readonly allowed: string }): Error
  readonly isForScript: boolean
  /** The choices of the caller's own settings, before and after the common ones. */
  readonly first?: Chooser<Settings>
  readonly last?: Chooser<Settings>
}

/** Each sees the choices of those before it. */
const commonChoosers: readonly Chooser[] = [
  ruleDefaults,
  unlessStated(kindOfModel),
  rampsDefault,
  unlessStated(trainingDefaults, ownDataDefaults, statisticsDefaults, defenceDefaults, tableDefaults),
  unlessStated(privateRateDefault),
]

/**
 * Returns the unchecked settings `written` with the defaults, and these choices by themselves.
 *
 * @throws the errors of `resolve` and `refuse`
 */
export function withDefaults<Settings extends CommonSettings>(
  written: unknown,
  { resolve, refuse, isForScript, first, last }: DefaultsOptions<Settings>,
): { readonly input: unknown; readonly chosen: ChosenValues } {
  const kind = valueAt(written, ['defaults']) ?? 'safe'
  if (!kindsOfDefaults.some((known) => known === kind))
    throw refuse({ field: 'defaults', value: JSON.stringify(kind), allowed: kindsOfDefaults.join(' or ') })

  const stated = withChoices(written, {})
  const isStated = (path: string) => valueAt(stated, path.split('.')) !== undefined
  const choosers = [
    ...(isForScript ? [unlessStated(scriptMomentum)] : []),
    ...(isPlain(written) ? [] : [first ?? [], commonChoosers, last ?? []].flat()),
  ]
  const chosen: Record<string, unknown> = {}
  // No choice may hide a mistake of the user, so the first draft has none.
  let draft: Configuration<Settings> | undefined
  for (const choose of choosers) {
    draft ??= resolve(withSettings(stated, chosen))
    const choices = choose({ ...draft, isForScript, isStated })
    Object.assign(chosen, choices)
    if (Object.keys(choices).length > 0) draft = undefined
  }
  return { input: withSettings(stated, chosen), chosen }
}

export const isPlain = (written: unknown): boolean => valueAt(written, ['defaults']) === 'plain'

/** Returns the unchecked settings `written` with choices that were made before, and without the key `defaults`. */
export function withChoices(written: unknown, chosen: ChosenValues): unknown {
  const hasKey = valueAt(written, ['defaults']) !== undefined
  return withSettings(written, { ...(hasKey && { defaults: undefined }), ...chosen })
}
