/** The two reference models in their old layout, in which weights are [height][width][inputs][outputs]. */

import { decodeSampleFormat } from '../data/decode-facts.ts'
import { type ModelShape, readModel, readTensorFile } from '../model/files/model-file.ts'
import { inputsFirstToLast } from '../model/files/state-dict.ts'
import { readWeights } from '../model/files/weight-files.ts'
import { flatten, layoutOf, type NamedTensor, unflatten } from '../model/flatten.ts'
import { isCodedError, printable } from '../util/coded-error.ts'

export type OldModelName = 'mlp' | 'cnn'

type Layer = { readonly name: string; readonly inputs: number; readonly outputs: number } & (
  | { readonly kind: 'conv'; readonly size: number }
  | { readonly kind: 'dense' }
)

interface OldModel extends ModelShape {
  readonly name: OldModelName
  readonly layers: readonly Layer[]
}

const layersOf: Readonly<Record<OldModelName, readonly Layer[]>> = {
  mlp: [
    { kind: 'dense', name: 'dense1', inputs: 784, outputs: 100 },
    { kind: 'dense', name: 'dense2', inputs: 100, outputs: 10 },
  ],
  cnn: [
    { kind: 'conv', name: 'conv1', size: 5, inputs: 1, outputs: 20 },
    { kind: 'conv', name: 'conv2', size: 5, inputs: 20, outputs: 50 },
    { kind: 'dense', name: 'dense1', inputs: 800, outputs: 80 },
    { kind: 'dense', name: 'dense2', inputs: 80, outputs: 10 },
  ],
}

export function oldModelOf(name: OldModelName): OldModel {
  const layers = layersOf[name]
  const layout = layoutOf(
    layers.flatMap((layer) => {
      const sizes = layer.kind === 'conv' ? [layer.size, layer.size] : []
      return [
        { name: `${layer.name}.weight`, shape: [...sizes, layer.inputs, layer.outputs] },
        { name: `${layer.name}.bias`, shape: [layer.outputs] },
      ]
    }),
  )
  return { name, layers, layout, dimension: layout.at(-1)?.end ?? 0 }
}

/** Returns the values of the tensors that `wanted` lists; undefined if one is missing or has another shape. */
function valuesOf(tensors: readonly NamedTensor[], wanted: readonly Omit<NamedTensor, 'values'>[]) {
  const values = wanted.flatMap(
    ({ name, shape }) =>
      tensors.find((one) => one.name === name && one.shape.join() === shape.join())?.values ?? [],
  )
  return values.length === wanted.length ? values : undefined
}

/** Converts today's tensors to the old layout, by undoing the opposite conversion of the numbers 0, 1, 2 and so on. */
function inOldLayout(tensors: readonly NamedTensor[], model: ModelShape): Float32Array | undefined {
  const counting = Float32Array.from({ length: model.dimension }, (_, i) => i)
  const places = inputsFirstToLast({
    tensors: unflatten(counting, model.layout),
    metadata: { model: model.name },
  })
  const values = valuesOf(tensors, places)
  if (values === undefined) return undefined
  const parameters = new Float32Array(model.dimension)
  for (const [t, tensor] of places.entries())
    for (const [i, place] of tensor.values.entries()) parameters[place] = values[t]?.[i] ?? 0
  return parameters
}

/**
 * The release f7370257 trained the buffers of an ONNX file, and today's layout of the same file lacks them. Its files
 * are those with the first reading.
 */
async function warnOfUnreadTensors(
  path: string,
  { layout }: ModelShape,
  { samples = '' }: Readonly<Record<string, string>>,
): Promise<void> {
  if (decodeSampleFormat(samples)?.settings.reading !== 1) return
  const read = new Set(layout.map(({ name }) => name))
  const { names } = await readWeights(path, new Set())
  const unread = names.filter((name) => !read.has(name) && !/\.running_(?:mean|var)$/.test(name))
  if (unread.length === 0) return
  process.emitWarning(
    `${path} also has ${printable(unread.join(', '))}, which the layout lacks and medoid 0.1.0 may have trained. For the whole model, pass the model.onnx beside it to startLearner.`,
    { code: 'MODEL_UNREAD_TENSORS' },
  )
}

/**
 * Reads a model that a peer of any release saved. The parameters have the layout of `model`, which comes from
 * `modelShape` in `medoid/protocol`.
 *
 * @throws MODEL_FILE_FAILED, and MODEL_SAFETENSORS_* if the file is invalid or contains another model's tensors
 */
export async function readAnyModel(
  path: string,
  model: ModelShape & Partial<Pick<OldModel, 'layers'>>,
): ReturnType<typeof readModel> {
  try {
    const read = await readModel(path, model)
    await warnOfUnreadTensors(path, model, read.metadata)
    return read
  } catch (error) {
    if (!isCodedError(error, 'MODEL_SAFETENSORS_BAD_TENSOR')) throw error
    const file = await readTensorFile(path)
    const values = valuesOf(inputsFirstToLast(file), model.layout)
    const parameters =
      'layers' in model ? inOldLayout(file.tensors, model) : values && flatten(values, model.layout)
    if (parameters === undefined) throw error
    return { parameters, metadata: file.metadata }
  }
}
