/** Returns a function that returns the result of `compute`. Only its first call runs `compute`. */
export function lazy<T>(compute: () => T): () => T {
  // The reference to `compute` is dropped after the call, so that the garbage collector can free its closure.
  let state: { readonly compute: () => T } | { readonly value: T } = { compute }
  return () => {
    if ('compute' in state) state = { value: state.compute() }
    return state.value
  }
}

/**
 * Adds enumerable getters to `object`. Use it for getters that refer to large vectors. V8 stores the getter of an object
 * literal in its hidden class, so the first such closure is never freed. That does not happen if a getter replaces a value.
 */
export function withGetters<T extends object, Values>(
  object: T,
  getters: { readonly [Name in keyof Values]: () => Values[Name] },
): T & Readonly<Values> {
  for (const [name, get] of Object.entries<() => unknown>(getters)) {
    Reflect.set(object, name, undefined)
    Object.defineProperty(object, name, { get })
  }
  return object as T & Values
}
