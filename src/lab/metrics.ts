/** Reads the metrics that scripts report besides loss and accuracy. A script chooses their names. */

interface WithMetrics<Value> {
  readonly metrics?: Readonly<Record<string, Value>>
}

/** Returns each name once, in the order of the first report. */
export function metricNames(all: readonly (WithMetrics<unknown> | null)[]): string[] {
  return [...new Set(all.flatMap((one) => Object.keys(one?.metrics ?? {})))]
}

/** Returns null for an absent metric, even if its name is one such as `constructor`. */
export function metricOf<Value>(one: WithMetrics<Value> | null | undefined, name: string): Value | null {
  return one?.metrics && Object.hasOwn(one.metrics, name) ? (one.metrics[name] as Value) : null
}
