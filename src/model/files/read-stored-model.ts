/** Reads a model for a program, whichever release has saved it. */
import { decodeSampleFormat } from '../../data/decode-facts.ts'
import { isCodedError, printable } from '../../util/coded-error.ts'
import { flatten } from '../flatten.ts'
import { type ModelShape, readModel, readTensorFile } from './model-file.ts'
import { inputsFirstToLast } from './state-dict.ts'
import { readWeights } from './weight-files.ts'

/**
 * Reads a model that a peer of any release saved. The parameters have the layout of `model`, which comes from
 * `modelShape` in `medoid/protocol`.
 *
 * @throws MODEL_FILE_FAILED, and MODEL_SAFETENSORS_* if the file is invalid or contains another model's tensors
 */
export async function readStoredModel(path: string, model: ModelShape): ReturnType<typeof readModel> {
  try {
    const read = await readModel(path, model)
    await warnOfUnreadTensors(path, model, read.metadata)
    return read
  } catch (error) {
    const converted =
      isCodedError(error, 'MODEL_SAFETENSORS_BAD_TENSOR') && (await readInputsFirst(path, model))
    if (!converted) throw error
    return converted
  }
}

/** The preview stored weights with the input axis first. Returns undefined if they do not fit `layout` either. */
async function readInputsFirst(
  path: string,
  { layout }: ModelShape,
): Promise<Awaited<ReturnType<typeof readModel>> | undefined> {
  const file = await readTensorFile(path)
  const tensors = inputsFirstToLast(file)
  const values = layout.flatMap(
    ({ name, shape }) =>
      tensors.find((one) => one.name === name && one.shape.join() === shape.join())?.values ?? [],
  )
  if (values.length !== layout.length) return undefined
  return { parameters: flatten(values, layout), metadata: file.metadata }
}

/** A model with the first reading may have trained the buffers of its ONNX file, which today's layout lacks. */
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
