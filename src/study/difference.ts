/** Finds the setting in which two sets of settings differ, so that a refusal can name it. */
import { canonicalJson, type Json } from '../util/digest.ts'

export interface SettingDifference {
  readonly path: string
  readonly ours: unknown
  readonly theirs: unknown
}

const isMapping = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export function firstDifference(ours: unknown, theirs: unknown, path = ''): SettingDifference | undefined {
  if (!isMapping(ours) || !isMapping(theirs))
    return canonicalJson(ours as Json) === canonicalJson(theirs as Json) ? undefined : { path, ours, theirs }
  const ourFields = new Map(Object.entries(ours))
  const theirFields = new Map(Object.entries(theirs))
  for (const name of new Set([...ourFields.keys(), ...theirFields.keys()])) {
    const inner = firstDifference(ourFields.get(name), theirFields.get(name), path ? `${path}.${name}` : name)
    if (inner !== undefined) return inner
  }
  return undefined
}
