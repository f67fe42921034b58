/** Whether `value` is an object literal, and no instance of a class. */
export const isPlainObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' &&
  value !== null &&
  [Object.prototype, null].includes(Object.getPrototypeOf(value))

/**
 * A type that `Given` matches if it is an object of `Leaf`s, which may be nested in further objects and lists. It checks
 * field by field, because TypeScript lets no interface match an index signature.
 */
export type FieldsOf<Given, Leaf> = Given extends (...parameters: never) => unknown
  ? never
  : Given extends object
    ? { readonly [Name in keyof Given]: FieldOf<Given[Name], Leaf> }
    : never

/** A `Leaf` is not expanded, because it may be recursive. */
type FieldOf<Given, Leaf> = Given extends Leaf ? Given : FieldsOf<Given, Leaf>
