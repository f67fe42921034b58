/** Places the tensors that a training script lists in medoid's flat vector: the parameters first, then the buffers. */
import { createHash } from 'node:crypto'
import { type Layout, layoutOf } from '../flatten.ts'
import type { ScriptModel } from '../learner.ts'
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
  if (!(dimension > 0 && dimension <= maxTrainerParameters))
    return `the model has ${dimension} parameters, not 1 to ${maxTrainerParameters}`

  const areBuffers = tensors.map((tensor) => !isPlain && isBuffer(tensor))
  const buffers = shared.filter((_, i) => areBuffers[i])
  const ordered = [...shared.filter((_, i) => !areBuffers[i]), ...buffers]
  const stretches: Stretch[] = []
  for (const slot of ordered) {
    const last = stretches.at(-1)
    const start = last?.end ?? 0
    const end = start + slot.end - slot.start
    if (last !== undefined && last.shared + start - last.start === slot.start)
      stretches[stretches.length - 1] = { ...last, end }
    else stretches.push({ start, end, shared: slot.start })
  }
  const script = isPlain ? undefined : { buffers: layoutOf(buffers).at(-1)?.end ?? 0, frozen }
  return { layout: layoutOf(ordered), ...(tables && { tables }), dimension, script, stretches }
}

/** Returns a text that differs between models with other tensors, or with other buffers. */
export function describeTensors({ layout, script }: Pick<ScriptTensors, 'layout' | 'script'>): string {
  return JSON.stringify(layout.map(({ name, shape }) => [name, shape])) + (script?.buffers || '')
}

export function firstModelDigest(tensors: ScriptTensors, model: Float32Array): string {
  const bytes = new Uint8Array(model.buffer, model.byteOffset, model.byteLength)
  return createHash('sha256').update(describeTensors(tensors)).update(bytes).digest('hex')
}
