/** Weights that medoid has trained fit only the classes, categories, means and vocabulary with which it trained them. */
import { type DataSettings, predictsClass } from '../../data/data-settings.ts'
import { decodeSampleFormat } from '../../data/decode-facts.ts'
import { inQuotes, listSome } from '../../data/findings.ts'
import type { DataSummary, SampleFormat } from '../../data/shared-facts.ts'
import { readWeights } from '../../model/files/weight-files.ts'
import { swarmError } from '../../settings/swarm-file/errors.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'

export interface OwnFormat {
  /** The settings with the founder's columns and classes. */
  readonly samples: DataSettings
  /** The facts that the swarm would have without the weights, as far as the founder knows them. */
  readonly facts: DataSummary
  /** Whether the swarm may sign the facts of the weights. */
  readonly isFree: boolean
  /** Whether the swarm is founded now. One that has begun must go on as it is. */
  readonly isNew: boolean
  readonly onWarning: ((sentence: string) => void) | undefined
}

/** The settings that decide what a model's inputs mean. */
const meaningOfInputs = ['kind', 'normalise', 'encoding', 'tokens', 'channels'] as const

/**
 * Returns the format of samples that a new swarm takes over from its `weights`. Returns undefined if it takes none, and
 * warns if the weights then mean something else.
 *
 * @throws SWARM_BAD_VALUE if a class would get the output of another, and the errors of `readWeights`
 */
export async function formatOfWeights(
  { weights, task, data }: SwarmSettings,
  { samples, facts, isFree, isNew, onWarning }: OwnFormat,
): Promise<SampleFormat | undefined> {
  if (weights === 'none' || task.data !== 'own') return undefined
  const old = decodeSampleFormat((await readWeights(weights, new Set())).metadata.samples ?? '')
  if (old === undefined) return undefined
  const was = old.settings
  const warn = (what: string) =>
    onWarning?.(
      `The weights were trained with ${what}, so they do not mean the same in this swarm, which must learn that anew.`,
    )
  const columns = ({ kind, inputs, categories, predict, target }: DataSettings) =>
    JSON.stringify([
      kind === 'table' && [inputs, categories],
      kind !== 'images' && predict === 'number' && target,
    ])
  const other = meaningOfInputs.find((name) => was[name] !== samples[name])
  if (other !== undefined) return void warn(`data.${other}: ${was[other]}`)
  if (columns(was) !== columns(samples)) return void warn('other columns')
  // A known class keeps its output. A new one takes that of a class which is gone, or else a further one.
  const fresh = samples.classes.filter((name) => !was.classes.includes(name))
  const isRelated = predictsClass(samples) && fresh.length < samples.classes.length
  const placed = was.classes.map((name) => (samples.classes.includes(name) ? name : (fresh.shift() ?? name)))
  const classes = isRelated && isFree && data.classes.length === 0 ? [...placed, ...fresh] : samples.classes
  if (isRelated && isNew && classes.some((name, k) => ![-1, k].includes(was.classes.indexOf(name)))) {
    const [value, order] = [classes, [...placed, ...fresh]].map((all) => listSome(all.map(inQuotes)))
    const allowed = `${order}, so that each class keeps its output in ${weights}`
    throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'data.classes', value: `${value}`, allowed })
  }
  if (predictsClass(samples) && classes.join('\n') !== was.classes.join('\n'))
    warn(`the classes ${listSome(was.classes.map(inQuotes))}, in this order`)
  const terms = new Map([...old.facts.terms].filter(([column]) => was.categories.includes(column)))
  if (!isFree) {
    const listed = (all: readonly string[] = []) => all.filter((term) => !term.startsWith('\0')).join('\n')
    const changed = [...terms].find(([column, all]) => listed(all) !== listed(facts.terms.get(column)))
    if (changed !== undefined) warn(`other categories of ${inQuotes(changed[0])}`)
    return undefined
  }
  const { numbers, words } = old.facts
  if (terms.size + numbers.size + words.size === 0 && classes.join('\n') === samples.classes.join('\n'))
    return undefined
  const vocabulary = samples.kind === 'text' ? was.vocabulary : samples.vocabulary
  return { settings: { ...samples, classes, vocabulary }, facts: { numbers, terms, words } }
}
