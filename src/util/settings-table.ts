/**
 * Tables of settings, with the type, bounds, default and meaning of each setting. A settings file is checked against
 * the table. The error messages and the documentation are made from the table too.
 */
import * as z from 'zod'

/** Maps the schema of a setting to a description of its allowed values, such as `a whole number from 1 to 256`. */
const allowedTexts = z.registry<{ readonly allowed: string }>()

/** The meaning of every setting and section, in one or two sentences. */
const meanings = z.registry<Pick<SettingRow, 'about'>>()

export function describeAllowed<S extends z.ZodType>(allowed: string, schema: S): S {
  allowedTexts.add(schema, { allowed })
  return schema
}

export function setting<S extends z.ZodType>(about: string, schema: S): S {
  meanings.add(schema, { about })
  return schema
}

export const wholeSetting = (min: number, max: number) =>
  describeAllowed(`a whole number from ${min} to ${max}`, z.int().min(min).max(max))
export const numberSetting = (min: number, max: number) =>
  describeAllowed(`a number from ${min} to ${max}`, z.number().min(min).max(max))
export const numberAboveSetting = (min: number, max: number) =>
  describeAllowed(`a number above ${min}, at most ${max}`, z.number().gt(min).max(max))
export const choiceSetting = <const V extends readonly [string, ...string[]]>(...values: V) =>
  describeAllowed(values.join(' or '), z.enum(values))
export const textSetting = (allowed: string, pattern: RegExp) =>
  describeAllowed(allowed, z.string().regex(pattern))

/** The documentation of one setting, or of a section (a group of settings). */
export interface SettingRow {
  /** The names of the sections and of the setting, joined by dots, such as `synchrony.deadlineMs`. */
  readonly path: string
  readonly about: string
  /** The allowed values, in words. Absent for a section. */
  readonly allowed?: string
  /** The default value. Absent for a section. */
  readonly fallback?: unknown
}

/** Lists all settings and sections of `schema`, including nested ones, in order. Prepends `prefix` to each path. */
export function rowsOf(schema: z.ZodObject, prefix = ''): SettingRow[] {
  return Object.entries(schema.shape).flatMap(([name, field]) => {
    const path = prefix + name
    const meaning = noteOf(meanings, field as z.ZodType, path)
    const inner = unwrap(field as z.ZodType)
    if (inner instanceof z.ZodObject) return [{ path, ...meaning }, ...rowsOf(inner, `${path}.`)]
    const { allowed } = noteOf(allowedTexts, inner, path)
    return [{ path, ...meaning, allowed, fallback: (field as z.ZodType).safeParse(undefined).data }]
  })
}

/** The first problem that was found when the settings were checked. */
export type SettingsProblem =
  | { readonly kind: 'unknown field'; readonly field: string; readonly known: readonly string[] }
  /**
   * The setting `field` has an invalid `value`, given as JSON. `field` is empty if the whole input has the wrong type,
   * such as a list instead of an object.
   */
  | {
      readonly kind: 'bad value'
      readonly field: string
      readonly value: string
      readonly allowed: string
    }

export function firstProblem(error: z.ZodError, value: unknown, schema: z.ZodObject): SettingsProblem {
  // A misspelled name causes two issues if the setting has no default: an unknown name and a missing value. The issue
  // of the unknown name explains both.
  const issue = error.issues.find(({ code }) => code === 'unrecognized_keys') ?? error.issues[0]
  const path = issue?.path ?? []
  const fields = path.map(String)
  if (issue?.code === 'unrecognized_keys') {
    const field = [...fields, issue.keys[0] ?? ''].join('.')
    return { kind: 'unknown field', field, known: namesIn(schemaAt(schema, path)) }
  }
  return {
    kind: 'bad value',
    field: fields.join('.'),
    value: JSON.stringify(valueAt(value, path)) ?? 'absent',
    allowed: allowedAt(schema, path),
  }
}

export function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (inner, key) => (typeof inner === 'object' && inner !== null ? Reflect.get(inner, key) : undefined),
    value,
  )
}

/**
 * Describes the values allowed at `path`, such as `a whole number from 1 to 256`. If the schema at `path` has no such
 * description, uses that of the nearest enclosing schema.
 */
function allowedAt(schema: z.ZodType, path: readonly PropertyKey[]): string {
  const outward = path.map((_, i) => schemaAt(schema, path.slice(0, path.length - i)))
  for (const inner of outward) {
    const allowed = inner && allowedTexts.get(inner)?.allowed
    if (allowed !== undefined) return allowed
  }
  return 'a mapping of settings'
}

/** The schema at `path`; undefined if the path leads into a value that is neither a section nor a list. */
function schemaAt(schema: z.ZodType, path: readonly PropertyKey[]): z.ZodType | undefined {
  return path.reduce<z.ZodType | undefined>((outer, key) => {
    const inner = outer && innerOf(outer, key)
    return inner && unwrap(inner)
  }, unwrap(schema))
}

function innerOf(schema: z.ZodType, key: PropertyKey): z.ZodType | undefined {
  if (schema instanceof z.ZodObject) return schema.shape[String(key)]
  if (schema instanceof z.ZodArray) return schema.element as z.ZodType
  if (schema instanceof z.ZodRecord) return schema.valueType as z.ZodType
  return undefined
}

function namesIn(section: z.ZodType | undefined): string[] {
  return section instanceof z.ZodObject ? Object.keys(section.shape) : []
}

function unwrap(schema: z.ZodType): z.ZodType {
  const isWrapped =
    schema instanceof z.ZodDefault || schema instanceof z.ZodPrefault || schema instanceof z.ZodOptional
  return isWrapped ? (schema.unwrap() as z.ZodType) : schema
}

function noteOf<M extends object>(registry: z.core.$ZodRegistry<M>, schema: z.ZodType, path: string): M {
  const note = registry.get(schema) as M | undefined
  if (note === undefined) throw new Error(`the table has no entry for ${path}`)
  return note
}

/**
 * Returns a copy of the unchecked `settings` with values at these paths, such as `training.steps`. The value undefined
 * removes a setting.
 */
export function withSettings(settings: unknown, values: Readonly<Record<string, unknown>>): unknown {
  return Object.entries(values).reduce(
    (all, [path, value]) => withValue(all, path.split('.'), value),
    settings,
  )
}

function withValue(section: unknown, [name, ...rest]: readonly string[], value: unknown): unknown {
  if (name === undefined) return value
  if (section === undefined && value === undefined) return undefined
  const inner = withValue(valueAt(section, [name]), rest, value)
  const { [name]: _, ...others } = Object(section)
  return inner === undefined ? others : { ...Object(section), [name]: inner }
}
