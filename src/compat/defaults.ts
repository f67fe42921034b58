/** The defaults of the release 8ddb182 that have changed since. Functions that only that release exports apply them. */
import { isSection, type Section } from '../research/scenarios/sweep.ts'

const common = { agreement: { rule: 'nnm>trmean' }, training: { batches: 'uniform' } }

export const oldScenarioDefaults = common
export const oldSwarmDefaults = {
  ...common,
  task: { split: 'iid' },
  synchrony: { deadlineMs: 10_000 },
  limits: { inlineBytes: 65_536 },
}

/** Keeps the order of the given fields, which decides the order of a sweep. Leaves invalid input to the checks. */
export function withDefaults(given: unknown, defaults: Section): unknown {
  if (!isSection(given)) return given
  const filled = Object.entries(defaults).map(([name, fallback]) => {
    const value = given[name] === undefined ? fallback : given[name]
    return [name, isSection(fallback) ? withDefaults(value, fallback) : value]
  })
  return { ...given, ...Object.fromEntries(filled) }
}
