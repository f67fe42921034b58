/** What a program can observe, in a form that is the same in every run, and the comparison of two observations. */

/** A plain value must stay equal. A list may gain items, and an object keys. */
export type Fact = string | number | boolean | null | readonly (string | number)[] | Facts
export interface Facts {
  readonly [name: string]: Fact | undefined
}

/** Fields on whose values programs branch. Of the others, and within arrays, only the type counts. */
const byValue = new Set(
  'code ended f kind n needed outsideProof phase ready role round step steps verdict version'.split(' '),
)

/** Fields that come and go with timing or with the machine. The recorded types hold them. */
const unsteady = /\.(?:roundTripMs|patienceLeftMs|missedBy|waitingFor|notUsed|gpu)$|members\.loss$/

const isObject = (value: unknown): value is Facts =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const typeOf = (value: unknown) => (value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value)

export const withoutIds = (text: string) =>
  text.replace(/12D3KooW\w{44}/g, 'PEER').replace(/[0-9a-f]{16,}/g, 'HEX')

/** Returns the fields of a JSON value with their types. The items of an array are merged under the key `each`. */
export const shapeOf = (value: unknown): Fact => commonShape([value], '', false)

function commonShape(values: readonly unknown[], path: string, isInArray: boolean): Fact {
  const present = values.filter((value) => value !== null)
  if (present.length > 0 && present.every(Array.isArray)) {
    const items = present.flat()
    return { each: items.length === 0 ? [] : commonShape(items, path, true) }
  }
  if (present.length > 0 && present.every(isObject)) {
    const fields = Map.groupBy(present.flatMap(Object.entries), ([name]) => withoutIds(name))
    const shape: Record<string, Fact> = {}
    for (const [name, entries] of fields) {
      const [inner, where] = [entries.map(([, value]) => value), `${path}.${name}`]
      if (!unsteady.test(where)) shape[name] = commonShape(inner, where, isInArray || inner.length > 1)
    }
    return shape
  }
  if (!isInArray && byValue.has(path.slice(path.lastIndexOf('.') + 1))) return values[0] as Fact
  return [...new Set(values.map(typeOf))].sort().join(' or ')
}

/** Returns the position of each column of a CSV text. */
export function columnsOf(csv: string): Facts {
  const [header = ''] = csv.split(/\r?\n/)
  return Object.fromEntries(header.split(',').map((name, i) => [name, i + 1]))
}

/** The columns of learning curves depend on the run's metrics, so only the first three have a position. */
export function curvesOf(csv: string): Facts {
  const names = Object.keys(columnsOf(csv))
  return { first: names.slice(0, 3).join(), others: names.slice(3) }
}

/** Replaces the parts of a printed line that differ between runs, and the advice in brackets at its end. */
const withoutValues = (line: string): string =>
  withoutIds(line)
    .replace(/\/ip4\/[\d.]+\/tcp\/\d+/g, 'ADDRESS')
    .replace(/http:\/\/\S+/g, 'URL')
    .replace(/(?<= )\/\S*medoid-replay-\w+/g, 'DIRECTORY')
    .replace(/ \([^()\d]*\)$/, ' (ADVICE)')
    .replace(/\b\d+(?:\.\d+)?\b/g, 'N')

/**
 * Returns the shape of the first line with each label: the position of each clause between commas. A later release may
 * therefore append clauses, but may not insert, move or reword one.
 */
export function linesOf(output: string, labels: readonly string[]): Facts {
  const shapes = labels.flatMap((label) => {
    const line = output.split('\n').find((one) => one.startsWith(`${label} `))
    if (line === undefined) return []
    const clauses = withoutValues(line).split(', ')
    return [[label, Object.fromEntries(clauses.map((clause, i) => [i + 1, clause]))]]
  })
  return Object.fromEntries(shapes)
}

/** Returns the type of each metric of Prometheus, and the labels of those that have a value. */
export function metricsOf(text: string): Facts {
  const metrics = [...text.matchAll(/^# TYPE (\w+) (\w+)/gm)].map(([, name = '', type = '']) => {
    const series = name === 'medoid_round_trip_seconds' ? [] : text.match(new RegExp(`^${name}\\{.*`, 'gm'))
    const labels = withoutIds(`${series}`).match(/\w+="[^"]*"/g) ?? []
    return [name, [type, ...new Set(labels.map((label) => label.replaceAll('"', '')).sort())]]
  })
  return Object.fromEntries(metrics)
}

/** Returns a line for each recorded fact that is lost or has changed. */
export function differences(recorded: Fact | undefined, today: Fact | undefined, path: string): string[] {
  if (recorded === undefined || recorded === today) return []
  if (today === undefined) return [`${path}: is gone`]
  if (isObject(recorded) && isObject(today))
    return Object.keys(recorded).flatMap((key) => differences(recorded[key], today[key], `${path} > ${key}`))
  if (Array.isArray(recorded)) {
    const items: unknown[] = Array.isArray(today) ? today : []
    return recorded.filter((item) => !items.includes(item)).map((item) => `${path}: lacks ${item}`)
  }
  const brief = (fact: Fact) => (isObject(fact) ? 'an object' : JSON.stringify(fact))
  return [`${path}: was ${brief(recorded)}, is ${brief(today)}`]
}
