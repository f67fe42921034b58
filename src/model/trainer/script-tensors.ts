/** Places the tensors that a training script lists in medoid's flat vector: parameters, exact tensors, and then buffers. */
import { createHash } from 'node:crypto'
import { type Layout, layoutOf } from '../flatten.ts'
import type { ExactTensors, ScriptModel } from '../learner.ts'
import { type Hello, maxTrainerParameters } from './messages.ts'

export interface ScriptTensors {
  /** The tensors in the order of the flat vector. */
  readonly layout: Layout
  readonly tables?: readonly string[] | undefined
  readonly dimension: number
  readonly script: ScriptModel | undefined
  /** Where the parts of the flat vector lie in the shared memory, which has the script's own order. */
  readonly stretches: readonly Stretch[]
}

/** The coordinates `start` to `end - 1` of the flat vector lie at the coordinate `shared` of the shared memory. */
export interface Stretch {
  readonly start: number
  readonly end: number
  readonly shared: number
}

/** PyTorch's names for the statistics of normalisation layers. They are buffers unless the script says otherwise. */
const statisticsPattern = /(?:^|\.)running_(?:mean|var)$/

export const isBuffer = ({ name, buffer }: Hello['tensors'][number]): boolean =>
  buffer ?? statisticsPattern.test(name)

/**
 * Returns the places of the tensors, or as text the reason why the list is invalid.
 *
 * @param isPlain whether to treat all tensors as parameters, for a swarm whose settings have no `scriptModel`
 */
export function placeTensors(
  { tensors, tables, frozen = 'none' }: Hello,
  isPlain: boolean,
): ScriptTensors | string {
  const names = new Set(tensors.map(({ name }) => name))
  if (names.size < tensors.length || names.has('__metadata__'))
    return 'two tensors have the same name, or one is named __metadata__'
  const shared = layoutOf(tensors)
  const dimension = shared.at(-1)?.end ?? 0
  const wrongSize = `the model has ${dimension} parameters, not 1 to ${maxTrainerParameters}`
  if (dimension > maxTrainerParameters)
    return `${wrongSize}. Freeze some of them, or train an adapter such as LoRA`
  if (!(dimension > 0)) return wrongSize

  const roles = tensors.map((one) =>
    one.exact ? 'exact' : !isPlain && isBuffer(one) ? 'buffer' : 'parameter',
  )
  const withRole = (role: (typeof roles)[number]) => shared.filter((_, i) => roles[i] === role)
  const exact = withRole('exact')
  if (isPlain && exact.length > 0)
    return 'exact tensors need a swarm with scriptModel. Found one with a new file from medoid init --script'
  const buffers = [...exact, ...withRole('buffer')]
  const ordered = [...withRole('parameter'), ...buffers]
  const stretches: Stretch[] = []
  for (const slot of ordered) {
    const last = stretches.at(-1)
    const start = last?.end ?? 0
    const end = start + slot.end - slot.start
    if (last !== undefined && last.shared + start - last.start === slot.start)
      stretches[stretches.length - 1] = { ...last, end }
    else stretches.push({ start, end, shared: slot.start })
  }
  const script = isPlain
    ? undefined
    : { buffers: lengthOf(buffers), frozen, ...(exact.length > 0 && { exact: describeExact(exact) }) }
  return { layout: layoutOf(ordered), ...(tables && { tables }), dimension, script, stretches }
}

const lengthOf = (tensors: Layout) => layoutOf(tensors).at(-1)?.end ?? 0

/** The names are part of the signed settings, whose size is limited. */
const maxNamesLength = 200

function describeExact(tensors: Layout): ExactTensors {
  const all = tensors.map(({ name }) => name).join(', ')
  const digest = createHash('sha256').update(all).digest('hex').slice(0, 16)
  const shortened = `${all.slice(0, maxNamesLength)}... (${tensors.length} tensors, digest ${digest})`
  return { values: lengthOf(tensors), names: all.length > maxNamesLength ? shortened : all }
}

/** Returns a text that differs between models with other tensors, or with other buffers. */
export function describeTensors({ layout, script }: Pick<ScriptTensors, 'layout' | 'script'>): string {
  const exact = script?.exact ? ` ${script.exact.values}` : ''
  return JSON.stringify(layout.map(({ name, shape }) => [name, shape])) + (script?.buffers || '') + exact
}

export function firstModelDigest(tensors: ScriptTensors, model: Float32Array): string {
  const bytes = new Uint8Array(model.buffer, model.byteOffset, model.byteLength)
  return createHash('sha256').update(describeTensors(tensors)).update(bytes).digest('hex')
}
