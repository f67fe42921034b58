/**
 * The setting `config`: values for the training script, such as its learning rate. They come from the founder, so they
 * must stay data. No value may enter a command, a path or the name of a variable.
 */
import * as z from 'zod'
import { asciiJson } from '../util/digest.ts'
import { describeAllowed, setting } from '../util/settings-table.ts'

type ConfigScalar = number | boolean | string
export type ConfigValue = ConfigScalar | ConfigScalar[]
export type Config = Readonly<Record<string, ConfigValue>>

/** `Config` in the exported settings. */
// biome-ignore lint/suspicious/noExplicitAny: only the program knows the type of each value
type ExportedConfig = Readonly<Record<string, any>>

/** With these limits, the JSON fits into one environment variable, which holds 128 KiB on Linux. */
const maxKeys = 64
const maxTextLength = 256
/** In characters of that JSON. The longest text takes a little more, so lists raise no other limit. */
const maxListLength = 1500

/** A key has no dot, so that the path `config.KEY` has one meaning. */
export const configKeyPattern = /^[A-Za-z][\w-]{0,63}$/

const scalarSchema = z.union([
  // The parser has already rounded a larger whole number, such as a seed of 64 bits.
  z.number().min(Number.MIN_SAFE_INTEGER).max(Number.MAX_SAFE_INTEGER),
  z.boolean(),
  z
    .string()
    .max(maxTextLength)
    .regex(/^\P{C}*$/u),
])

const listSchema = z
  .array(scalarSchema)
  .max(maxListLength)
  .refine((list) => asciiJson(list).length <= maxListLength)

export const configValueSchema = z.union([scalarSchema, listSchema])

function isSmallMapping(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  const isPlain = [null, Object.prototype].includes(Object.getPrototypeOf(value))
  return isPlain && Object.keys(value).length <= maxKeys
}

// `z.record` would drop the key `__proto__` in silence.
const configSchema = z
  .custom<ExportedConfig>(isSmallMapping)
  .superRefine((config, context) => {
    for (const [key, value] of Object.entries(config)) {
      if (!configKeyPattern.test(key)) context.addIssue({ code: 'custom' })
      else if (!configValueSchema.safeParse(value).success) context.addIssue({ code: 'custom', path: [key] })
    }
  })
  .overwrite((config) => ({ ...config }))

export const configSetting = setting(
  'Values for the training script, such as {lr: 0.1, widths: [64, 32]}. The script reads them from medoid.config. They are not secret.',
  describeAllowed(
    `a number within ±9e15, true, false, a line of up to ${maxTextLength} characters, or a flat list of these with up to ${maxListLength} characters as JSON, for each of at most ${maxKeys} keys; a key starts with a letter, and has up to 64 letters, digits, _ and -`,
    configSchema,
  ).optional(),
)
