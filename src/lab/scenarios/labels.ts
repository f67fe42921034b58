/** Labels the arms of a scenario (its combinations of settings) by the settings in which they differ. */
import { splitAttacks } from '../../attack/parse-attack.ts'
import { valueAt } from '../../util/settings-table.ts'
import { isIdleSetting, namedAttacks } from './idle-values.ts'
import { type ArmSettings, scenarioRows } from './scenario-schema.ts'

/** The settings whose values explain themselves. An arm's label shows only the value: `median`, not `rule=median`. */
const obvious = new Set(['agreement.rule', 'attack', 'model', 'task.split', 'agreement.protocol'])

const rulePaths = ['agreement.rule', 'agreement.modelRule']

/** Settings that come first in an arm's label. The others follow in the order of the settings table. */
const first = ['agreement.protocol', 'agreement.rule', 'agreement.modelRule', 'attack']

/** Settings that are left out when an arm's label is generated. */
const silent = new Set(['seed', 'label', 'outsideProof'])

/**
 * Returns a unique name for each arm, made of the settings in which the arms differ, such as `median, n=7`.
 *
 * If the user gave an arm the setting `label`, the name starts with that text. The name then adds only the settings
 * that differ among the arms with the same `label`. Programs select rows by such a name, so it has no remarks.
 *
 * @param unnamed the paths of settings to leave out
 */
export function labelArms(arms: readonly ArmSettings[], unnamed: readonly string[] = []): string[] {
  const hidden = new Set([...silent, ...unnamed])
  return makeUnique(arms.map((arm) => (arm.label === '' ? generateLabel : extendLabel)(arm, arms, hidden)))
}

/** Returns the settings in which arms can differ only because their defaults follow other settings. */
export function pathsOfDefaults(written: readonly unknown[]): string[] {
  const isSame = (path: string) => new Set(written.map((arm) => valueAt(arm, path.split('.')))).size === 1
  return isSame('defaults') ? settingPaths().filter(isSame) : []
}

function generateLabel(arm: ArmSettings, arms: readonly ArmSettings[], hidden: ReadonlySet<string>): string {
  const parts = differingPaths(arms, hidden)
    .filter((path) => isWorthNaming(arm, path, arms))
    .map((path) => formatLabelPart(arm, path))
  return parts.length === 0 ? nameOfMethod(arm) : joinParts(parts)
}

function extendLabel(arm: ArmSettings, arms: readonly ArmSettings[], hidden: ReadonlySet<string>): string {
  const alike = arms.filter(({ label }) => label === arm.label)
  return joinParts([arm.label, ...differingPaths(alike, hidden).map((path) => formatLabelPart(arm, path))])
}

const joinParts = (parts: readonly string[]) => parts.filter((part) => part !== '').join(', ')

/** A rule that does not run is named only to tell its arm from another one of the same protocol. */
function isWorthNaming(arm: ArmSettings, path: string, alike: readonly ArmSettings[]): boolean {
  if (!rulePaths.includes(path) || !isIdleSetting(arm, path)) return true
  return alike.some(
    (other) =>
      other.agreement.protocol === arm.agreement.protocol && settingAt(other, path) !== settingAt(arm, path),
  )
}

/** Returns the rule on gradients, or the protocol if that rule does not run. */
export function nameOfMethod(arm: ArmSettings): string {
  return settingAt(arm, isIdleSetting(arm, 'agreement.rule') ? 'agreement.protocol' : 'agreement.rule')
}

/** Adds a number to each repeated label: `median`, `median (2)`. */
export function makeUnique(labels: readonly string[]): string[] {
  return labels.map((label, i) => {
    const before = labels.slice(0, i).filter((other) => other === label).length
    return before === 0 ? label : `${label} (${before + 1})`
  })
}

/** Returns a setting as text. For a rule object or an attack object, this is the property `text`. */
export function formatSetting(value: unknown): string {
  if (typeof value === 'object' && value !== null && 'text' in value) return String(value.text)
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? 'none')
}

/** Returns the path of every setting, such as `agreement.rule`. An arm's label lists settings in this order. */
export function settingPaths(): string[] {
  const leaves = scenarioRows().flatMap(({ path, allowed }) => (allowed === undefined ? [] : [path]))
  // medoid sets `evaluation.sites` in some arms to make them like the others (same-sites.ts).
  return [...new Set([...first, ...leaves])].filter((path) => path !== 'evaluation.sites')
}

/** Returns the paths of the settings in which `arms` differ, except the paths in `hidden`. */
export function differingPaths(arms: readonly ArmSettings[], hidden: ReadonlySet<string>): string[] {
  const configKeys = new Set(arms.flatMap(({ config = {} }) => Object.keys(config)))
  return settingPaths()
    .flatMap((path) => (path === 'config' ? Array.from(configKeys, (key) => `config.${key}`) : path))
    .filter((path) => !hidden.has(path))
    .filter((path) => new Set(arms.map((arm) => settingAt(arm, path))).size > 1)
}

/** Formats one setting for an arm's label, such as `n=7`. Self-explanatory values stand alone, such as `median`. */
export function formatLabelPart(arm: ArmSettings, path: string): string {
  const value = arm.label === '' ? settingWithRemark(arm, path) : settingAt(arm, path)
  return obvious.has(path) ? value : `${path.split('.').at(-1)}=${value}`
}

function settingWithRemark(arm: ArmSettings, path: string): string {
  if (path === 'attack') return nameOfAttacks(arm)
  return marked(settingAt(arm, path), rulePaths.includes(path) && isIdleSetting(arm, path))
}

function nameOfAttacks(arm: ArmSettings): string {
  const attacks = namedAttacks(arm)
  const texts = typeof arm.attack === 'string' ? splitAttacks(arm.attack) : [arm.attack.text]
  const { acting = [], idle = [] } = Object.groupBy(texts, (_, i) =>
    attacks[i]?.whyIdle ? 'idle' : 'acting',
  )
  if (acting.length > 0 && idle.length > 0) return `${acting.join()} (${idle.join()} unused)`
  return marked(texts.join(), idle.length > 0)
}

const marked = (name: string, isIdle: boolean) => (isIdle ? `${name} (unused)` : name)

export function settingAt(arm: ArmSettings, path: string): string {
  return formatSetting(valueAt(arm, path.split('.')))
}
