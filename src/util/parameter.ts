/**
 * The parameters of rules, attacks and protocols, as text after a name:
 *
 *     krum:neighbors=n-f-1,distance=euclidean    min-max:dev=std,from=10    byzsgd:servers=5
 *
 * The tables of rules, attacks and protocols declare their parameters with the functions below.
 */
import { printable } from './coded-error.ts'

/**
 * Describes one parameter, such as `tau` in `ipm:tau=0.5`, and parses its text into a value of type `T`.
 *
 * `Input` is the type that a program may pass in place of the text, for example the number 0.5 for "0.5".
 */
export interface Parameter<T, Input extends string | number = string | number> {
  /** The default, as text. */
  readonly default: string
  /** The allowed values, for error messages and documents. */
  readonly allowed: string
  /** The keywords that the parameter accepts as values. Absent if it accepts none. */
  readonly words?: readonly string[]
  /** Parses a value. Undefined if the value is not allowed. */
  read(text: string): T | undefined
  /** The canonical text of a value. @default `String(value)` */
  format?(value: T): string
  /** Present if the parameter has an effect only with some values of another one. */
  readonly needs?: { readonly parameter: string; readonly text: string; accepts(value: string): boolean }
  /** Never set at run time. This property exists only to carry the type `Input`. */
  readonly input?: Input
}

export type ParameterSet = Readonly<Record<string, Parameter<unknown>>>

/** The values of parameters, by name. */
export type ParameterValues<P extends ParameterSet> = {
  readonly [K in keyof P]: P[K] extends Parameter<infer T> ? T : never
}

/** The values that a program may pass for parameters, by name. */
export type ParameterInputs<P extends ParameterSet> = {
  readonly [K in keyof P]?: Exclude<P[K]['input'], undefined>
}

/** A parameter whose value is any finite number. */
export function number(byDefault: number): Parameter<number, number> {
  return { default: `${byDefault}`, allowed: 'a number', read: readNumber }
}

/** A parameter whose value is a number from `min` to `max`. */
export function between(min: number, max: number, byDefault: number): Parameter<number, number> {
  return {
    default: `${byDefault}`,
    allowed: `a number from ${min} to ${max}`,
    read: (text) => within(readNumber(text), min, max),
  }
}

/** A parameter whose value is a whole number from `min` to `max`. */
export function whole(min: number, max: number, byDefault: number): Parameter<number, number> {
  return {
    default: `${byDefault}`,
    allowed: `a whole number from ${min} to ${max}`,
    read: (text) => readWhole(text, min, max),
  }
}

/** A parameter whose value is one of `words`. The first word is the default. */
export function oneOf<const W extends readonly [string, ...string[]]>(
  ...words: W
): Parameter<W[number], W[number]> {
  return {
    default: words[0],
    allowed: words.join(', '),
    words,
    read: (text) => words.find((word) => word === text),
  }
}

/**
 * Extends the parameter `other` so that it also accepts the keywords in `words`. For example,
 * `wordOr('any', ['any'], number(0))` accepts "any" and every number.
 */
export function wordOr<const W extends readonly string[], T, Input extends string | number>(
  byDefault: string,
  words: W,
  other: Parameter<T, Input>,
): Parameter<W[number] | T, W[number] | Input> {
  return {
    default: byDefault,
    allowed: `${words.join(', ')} or ${other.allowed}`,
    words,
    read: (text) => words.find((word) => word === text) ?? other.read(text),
  }
}

/** Marks `parameter` as one that has an effect only if the parameter `other` is one of `words`. */
export function onlyWith<P extends Parameter<unknown>>(
  other: string,
  words: readonly string[],
  parameter: P,
): P {
  const text = `${other}=${words.join(' or ')}`
  return {
    ...parameter,
    needs: { parameter: other, text, accepts: (value: string) => words.includes(value) },
  }
}

/** Marks `parameter` as one that has no effect if the parameter `other` is `word`. */
export function notWith<P extends Parameter<unknown>>(other: string, word: string, parameter: P): P {
  const text = `another value than ${other}=${word}`
  return { ...parameter, needs: { parameter: other, text, accepts: (value: string) => value !== word } }
}

/** Why a parameter list, such as `tau=2,dev=std`, is invalid. */
export type ParameterProblem =
  | {
      readonly kind: 'unknown' | 'repeated'
      readonly name: string
      /** The whole pair as written: `tau=2`. */
      readonly pair: string
      readonly known: readonly string[]
    }
  | { readonly kind: 'value'; readonly name: string; readonly value: string; readonly allowed: string }

export interface ParsedParameters<P extends ParameterSet> {
  /** The value of each parameter. Parameters that the text omits have their default value. */
  readonly values: ParameterValues<P>
  /** Only the parameters that the user wrote. Maps each name to its unparsed value. */
  readonly given: ReadonlyMap<string, string>
}

/** Splits a text such as `ipm:tau=0.5` at its first colon. Without a colon, `parameters` is empty. */
export function splitName(text: string): { readonly name: string; readonly parameters: string } {
  const [name = '', ...rest] = text.split(':')
  return { name: name.trim(), parameters: rest.join(':') }
}

/** Parses `name=value,name=value`. Calls `refuse`, which must throw, if the text is invalid. */
export function readParameters<P extends ParameterSet>(
  parameters: P,
  text: string,
  refuse: (problem: ParameterProblem) => never,
): ParsedParameters<P> {
  const given = new Map<string, string>()
  for (const pair of text.split(',').filter(Boolean)) {
    const [name = '', ...value] = pair.split('=').map((part) => part.trim())
    const isKnown = Object.hasOwn(parameters, name)
    if (!isKnown || given.has(name))
      refuse({ kind: isKnown ? 'repeated' : 'unknown', name, pair, known: Object.keys(parameters) })
    given.set(name, value.join('='))
  }
  const values = Object.entries(parameters).map(([name, { default: byDefault, allowed, read }]) => {
    const written = given.get(name) ?? byDefault
    const value = read(written)
    return value === undefined ? refuse({ kind: 'value', name, value: written, allowed }) : [name, value]
  })
  return { values: Object.fromEntries(values), given }
}

/**
 * Returns the error message for a parameter that is unknown or repeated.
 *
 * @param owner the name of the rule, attack, protocol or model
 * @param written the parameter as the user wrote it, such as `tau=2`
 * @param known the names of the owner's parameters
 */
export function badParameterSentence(owner: string, written: string, known: readonly string[]): string {
  const quoted = `"${printable(written, 40)}"`
  const name = written.split('=', 1).join().trim()
  if (known.length === 0) return `${owner} takes no parameters. Remove ${quoted}.`
  if (known.includes(name)) return `${owner} got the parameter ${name} twice. Give it once.`
  return `${owner} has no parameter "${printable(name, 40)}". Write NAME=VALUE with one of these names: ${known.join(', ')}.`
}

function readNumber(text: string): number | undefined {
  const value = Number(text)
  return text === '' || !Number.isFinite(value) ? undefined : value
}

function readWhole(text: string, min: number, max: number): number | undefined {
  const value = within(readNumber(text), min, max)
  return Number.isSafeInteger(value) ? value : undefined
}

function within(value: number | undefined, min: number, max: number): number | undefined {
  return value !== undefined && value >= min && value <= max ? value : undefined
}
