/** Derives other values for a setting or a parameter from what its table allows. */
import type { Section } from '../../../../src/lab/scenarios/sweep.ts'

/** The values of one trial. Each word is a trial of its own. Of several numbers, one must show the effect. */
export type Alternatives = readonly unknown[]

/** Values for the settings that take a list, a mapping or a name. */
const examples: Section = {
  'task.sizes': [60, 10, 10, 10],
  'data.target': 'ward',
  'data.classes': ['yes', 'no'],
  'data.merge': { no: ['yes'], yes: ['no'] },
  'data.inputs': ['age'],
  'data.categories': ['stage'],
  'data.scales': { age: [40, 30] },
  'data.levels': { ward: ['a', 'b'] },
  'data.exact': ['ward'],
  'data.group': 'stage',
  'data.charset': 'windows-1251',
  'training.train': ['*bias'],
  'training.freeze': ['*bias'],
  'privacy.epsilon': 4,
  model: 'table:hidden=3',
  config: { lr: 0.1 },
  lookupTables: 'auto',
  'agreement.serverOptimiser': 'adam',
  'network.partitions': [{ fromMs: 0, untilMs: 300, sides: [[0, 1], [2]] }],
  slow: [{ members: [0], workMs: 70 }],
  crashes: [{ members: [2], atMs: 150 }],
  'synchrony.roundLimitMs': 1000,
}

/** Returns the trials of one setting. It has none if its description names no value, and it has no example. */
export function otherValues(name: string, allowed: string, current: unknown): Alternatives[] {
  if (name in examples) return [[examples[name]]]
  const words = allowed
    .replace(/\b(?:an?|such as) .*/, '')
    .split(/, | or /)
    .filter((word) => /^[\w-]+$/.test(word))
    .map((word) => (/^(?:\d+|true|false)$/.test(word) ? JSON.parse(word) : word))
  const numbers = otherNumbers(allowed, typeof current === 'number' ? current : Number(current) || 0)
  return [...words.map((word) => [word]), numbers]
    .map((values) => values.filter((value) => `${value}` !== `${current}`))
    .filter((values) => values.length > 0)
}

function otherNumbers(allowed: string, current: number): number[] {
  if (!/number|multiple/.test(allowed)) return []
  const [, min = 0] = /(?:from|above) (-?[\d.]+(?:e-?\d+)?)/.exec(allowed)?.map(Number) ?? []
  const [, max = Number.POSITIVE_INFINITY] =
    /(?:to|most) ([\d.]+(?:e-?\d+)?)/.exec(allowed)?.map(Number) ?? []
  const candidates = /whole|multiple/.test(allowed)
    ? [2, current + 1, 1, Math.max(0, min), 8]
    : [current / 2 || 0.3, current / 1000 || 300, 1e-9, 100 * current, 1000]
  return [...new Set(candidates)].filter((value) => value >= min && value <= max && (value > 0 || min === 0))
}
