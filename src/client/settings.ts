/** The settings `config` and `seed` of the swarm file. A study flags the ones that a script never reads. */
import { clientError } from './errors.ts'
import { warn } from './output.ts'

type Value = number | string | boolean | readonly (number | string | boolean)[]

export interface ScriptConfig {
  /** Returns the value of `key`, or `fallback` if the swarm file has none. Refuses a value of another type. */
  get(key: string, fallback: number): number
  get(key: string, fallback: string): string
  get(key: string, fallback: boolean): boolean
  get<Item extends number | string | boolean>(key: string, fallback: readonly Item[]): Item[]
  /** Refuses a key that the swarm file lacks. */
  get(key: string): Value
  has(key: string): boolean
}

const defaultSeed = 1
const values = new Map<string, Value>(Object.entries(JSON.parse(process.env.MEDOID_CONFIG || '{}')))
const unreadKeys = new Set([...values.keys()].sort())
const seedValue = Number(process.env.MEDOID_SEED || defaultSeed)
let isSeedRead = false

/** The values under `config` in the swarm file, as in `config.get('lr', 0.1)` or `config.has('lr')`. Without medoid, it is empty. */
export const config: ScriptConfig = { get: readConfig, has: (key: string) => values.has(key) } as ScriptConfig

/** Returns the setting `seed`, which is equal at all members and not secret. Without medoid, it is 1. */
export function seed(): number {
  isSeedRead = true
  return seedValue
}

function readConfig(key: string, fallback?: Value): Value {
  const value = values.get(key) ?? fallback
  if (value === undefined) {
    const remedy = 'Set it in the swarm file, or give config.get a default'
    throw clientError({ code: 'CLIENT_BAD_VALUE', subject: `config has no key ${key}`, remedy })
  }
  // YAML reads `no` and `off` as text, which JavaScript would take for true.
  if (fallback !== undefined && !isLike(fallback, value)) {
    const subject = `config.${key} is ${JSON.stringify(value)}`
    const remedy = `Write a value like ${JSON.stringify(fallback)} in the swarm file`
    throw clientError({ code: 'CLIENT_BAD_VALUE', subject, remedy })
  }
  unreadKeys.delete(key)
  return structuredClone(value)
}

function isLike(example: Value, value: Value): boolean {
  if (typeof example !== 'object' || typeof value !== 'object') return typeof example === typeof value
  return example.length === 0 || value.every((item) => example.some((one) => typeof one === typeof item))
}

const unreadConfig = () => Array.from(unreadKeys, (key) => `config.${key}`)

/** Returns the field `unread` of a report. */
export const unreadSettings = (): string[] => [...unreadConfig(), ...(isSeedRead ? [] : ['seed'])]

export function warnOfUnreadSettings(): void {
  if (unreadKeys.size > 0)
    warn(
      `The script has never read ${unreadConfig().join(', ')}. Read each key from medoid.config, or remove it.`,
    )
  if (!isSeedRead && seedValue !== defaultSeed)
    warn('The script has never read medoid.seed(), so the setting seed has had no effect.')
}
