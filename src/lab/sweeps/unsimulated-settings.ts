/** Makes sure that `initScenario` drops no setting in silence. */
import { isDeepStrictEqual } from 'node:util'
import { type SwarmSettings, settingRows } from '../../settings/swarm-file/swarm-schema.ts'
import { commandError } from '../../util/command-errors.ts'
import { valueAt } from '../../util/settings-table.ts'

/** These do not change a round. Any other setting that scenarios lack may, unless it has its default. */
export const withoutEffect =
  /^(?:name|saveEverySteps|config|membership\.(?:policy|peers|names|roles|waitForAbsentMs)|limits\.(?:inlineBytes|readyTimeoutMs|lingerMs))$/

/**
 * Warns of each `stated` setting that the `fields` of a scenario lack.
 *
 * @throws COMMAND_BAD_OPTION if such a setting would change the rounds
 */
export function reportUnsimulated(stated: object, settings: SwarmSettings, fields: object): void {
  for (const { path, allowed, fallback } of settingRows()) {
    const names = path.split('.')
    const value = valueAt(settings, names)
    const isLost = valueAt(stated, names) !== undefined && valueAt(fields, names) === undefined
    if (allowed === undefined || !isLost || isDeepStrictEqual(value, fallback)) continue
    // The scenario itself names the members' own data.
    if (path.startsWith('task.') && value === 'own') continue

    if (path === 'config' || path === 'training.scriptMomentum')
      warnOfIgnored(path, 'it needs the option script')
    else if (withoutEffect.test(path)) warnOfIgnored(path, 'it changes no round')
    else {
      const shown = typeof value === 'string' ? value : JSON.stringify(value)
      const allowed = 'left out, because scenarios lack this setting. medoid rehearse can try it'
      throw commandError({ code: 'COMMAND_BAD_OPTION', option: path, value: shown, allowed })
    }
  }
}

export function warnOfIgnored(path: string, reason: string): void {
  process.emitWarning(`The scenario ignores the setting ${path}: ${reason}.`)
}
