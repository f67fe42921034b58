/** Finds the settings that somebody has chosen for a swarm of scripts, although they have no effect there. */
import type { CodedError } from '../util/coded-error.ts'
import { valueAt } from '../util/settings-table.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import { whyNoEffect } from './script-effects.ts'
import { settingRows } from './swarm-schema.ts'

/** Values that ask for nothing. `own` says that members have their own data, which holds for every script. */
const neutralValues: readonly unknown[] = [undefined, false, 'auto', 'none', 'own']

/** Returns one warning for each reason. @param counts chooses the settings to look at, by the parts of their paths */
export function idleSettingWarnings(
  swarm: ResolvedSwarm,
  counts = (_: readonly string[]) => true,
): CodedError[] {
  const idle = new Map<string, { paths: string[]; reason: string; remedy: string }>()
  for (const { path, fallback } of settingRows()) {
    const names = path.split('.')
    const value = valueAt(swarm.settings, names)
    const noEffect = whyNoEffect(path, swarm)
    if (noEffect === undefined || neutralValues.includes(value) || !counts(names)) continue
    const { reason, remedy, isFinal } = noEffect
    const isWritten = isFinal && valueAt(swarm.written, names) !== undefined
    if (!isWritten && JSON.stringify(value) === JSON.stringify(fallback)) continue
    const { paths = [] } = idle.get(reason + remedy) ?? {}
    idle.set(reason + remedy, { paths: [...paths, path], reason, remedy })
  }
  return Array.from(idle.values(), (problem) => swarmError({ code: 'SWARM_NO_EFFECT', ...problem }))
}

/** These settings depend on the others in the same way with a built-in model as with a script. */
const ofAnyModel = ['agreement.halvings', 'synchrony.roundLimitMs', 'synchrony.minMbitPerSecond']

/** Returns the part of `idleSettingWarnings` that also holds without a script. */
export function idleLimitWarnings(swarm: ResolvedSwarm): CodedError[] {
  return idleSettingWarnings(swarm, (names) => ofAnyModel.includes(names.join('.')))
}

/** Returns a warning if the protocol weighs no member by its size. Only the default protocol can. */
export function equalWeightsWarning({ protocol }: ResolvedSwarm): CodedError | undefined {
  if (protocol.localSteps !== undefined) return undefined
  return swarmError({ code: 'DAEMON_EQUAL_WEIGHTS', protocol: protocol.text })
}
