/** Finds the settings that somebody has chosen for a swarm, although they have no effect there. */
import { isDeepStrictEqual } from 'node:util'
import type { Attack } from '../../attack/parse-attack.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { valueAt } from '../../util/settings-table.ts'
import { findIdleReason, type IdleValue, needing, protocolEffects } from '../effects.ts'
import { learnerEffects } from '../learner-effects.ts'
import { idleAttackValues, idleProtocolParameters } from '../parameter-effects.ts'
import { describeUnfitRate } from '../rate-for-optimiser.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import { changeOthers, type NoEffect, whyNoEffect } from './script-effects.ts'
import { type SwarmSettings, settingRows } from './swarm-schema.ts'

/** Values that ask for nothing. `own` says that members have their own data, which holds for every script. */
const neutralValues: readonly unknown[] = [undefined, false, 'auto', 'none', 'own']

/** The default is `late: 0` under every policy. Under `reliable` that is also the number that the proof uses. */
const isNeutral = (path: string, value: unknown, { plan }: ResolvedSwarm) =>
  neutralValues.includes(value) || (path === 'synchrony.late' && value === 0 && plan.policy === 'reliable')

const modelEffects = [
  ...protocolEffects,
  ...learnerEffects,
  needing<SwarmSettings>(
    ['task.alpha'],
    'task.split: dirichlet',
    ({ settings }) => settings.task.split === 'dirichlet',
  ),
]

/**
 * Returns the warnings for a swarm of scripts, one for each reason.
 *
 * @param counts chooses the settings to look at, by the parts of their paths
 */
export function idleSettingWarnings(
  swarm: ResolvedSwarm,
  counts = (_: readonly string[]) => true,
): CodedError[] {
  const idle = new Map<string, { paths: string[]; reason: string; remedy: string }>()
  for (const { path, reason, remedy } of findIdleForScripts(swarm)) {
    if (!counts(path.split('.'))) continue
    const { paths = [] } = idle.get(reason + remedy) ?? {}
    idle.set(reason + remedy, { paths: [...paths, path], reason, remedy })
  }
  return [
    ...idle.values().map((problem) => swarmError({ code: 'SWARM_NO_EFFECT', ...problem })),
    ...warningsOf(idleProtocolParameters(swarm).filter(({ path }) => counts(path.split('.')))),
  ]
}

/** Returns the paths of the chosen settings that no script uses, whatever the other settings are. */
export function idleScriptSettings(swarm: ResolvedSwarm): string[] {
  return findIdleForScripts(swarm).flatMap(({ path, isFinal }) => (isFinal ? path : []))
}

function findIdleForScripts(swarm: ResolvedSwarm): (NoEffect & { readonly path: string })[] {
  return settingRows().flatMap(({ path, fallback }) => {
    const names = path.split('.')
    const value = valueAt(swarm.settings, names)
    const noEffect = whyNoEffect(path, swarm)
    if (noEffect === undefined || isNeutral(path, value, swarm)) return []

    const isWritten = noEffect.isFinal && valueAt(swarm.written, names) !== undefined
    const isChosen = isWritten || JSON.stringify(value) !== JSON.stringify(fallback)
    return isChosen ? { path, ...noEffect } : []
  })
}

/** MNIST gets a schedule of steps, whatever else the user chooses. So the settings do not show who chose these. */
const chosenUnasked = /^training\.learningRate\.(?:kind|factor|everySteps)$/

/**
 * Returns the warnings for a swarm whose members train a built-in model or an ONNX file.
 *
 * @param stated the settings that the user is known to have chosen
 */
export function idleModelWarnings(swarm: ResolvedSwarm, stated?: unknown): CodedError[] {
  // The stored run of a script has no built-in learner either.
  const effects = swarm.modelKind === 'own' ? protocolEffects : modelEffects
  const idle = settingRows().flatMap(({ path, allowed, fallback }) => {
    const value = valueAt(swarm.settings, path.split('.'))
    if (allowed === undefined || isNeutral(path, value, swarm)) return []
    const isChosen =
      valueAt(stated, path.split('.')) !== undefined ||
      !(isDeepStrictEqual(value, fallback) || chosenUnasked.test(path))
    const reason = isChosen ? findIdleReason(effects, path, swarm) : undefined
    return reason === undefined ? [] : { path, subject: path, reason }
  })
  return [...warningsOf([...idle, ...idleProtocolParameters(swarm)]), ...rateWarnings(swarm)]
}

function rateWarnings({ settings }: ResolvedSwarm): CodedError[] {
  const sentence = describeUnfitRate(settings.training)
  return sentence === undefined ? [] : [swarmError({ code: 'SWARM_UNFIT_RATE', sentence })]
}

/** Returns the warnings for a staged attack that does nothing in this swarm, or has parameters without effect. */
export function idleAttackWarnings(attack: Attack, swarm: ResolvedSwarm): CodedError[] {
  return warningsOf(idleAttackValues(attack, swarm, swarm.settings.training.steps))
}

function warningsOf(idle: readonly IdleValue[]): CodedError[] {
  return Array.from(
    Map.groupBy(idle, ({ reason }) => reason),
    ([reason, values]) => {
      const paths = values.map(({ subject }) => subject)
      return swarmError({ code: 'SWARM_NO_EFFECT', paths, reason, remedy: changeOthers })
    },
  )
}

/** Returns a note if the protocol weighs no member by its size. Only the default protocol can. */
export function equalWeightsWarning({ protocol }: ResolvedSwarm): CodedError | undefined {
  if (protocol.localSteps !== undefined) return undefined
  return swarmError({ code: 'DAEMON_EQUAL_WEIGHTS', protocol: protocol.text })
}
