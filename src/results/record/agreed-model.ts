/**
 * With batch normalisation, each member saves statistics of its own data, for which no other member can vouch. So
 * members exchange their statistics, and also save the model with the trimmed mean, which lies between honest values.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { readTensorFile, writeModelFile } from '../../model/files/model-file.ts'
import { safetensorsParts } from '../../model/files/safetensors.ts'
import { onnxName } from '../../model/files/trained-model.ts'
import { readGraph } from '../../model/graph/read.ts'
import { graphParts } from '../../model/graph/write.ts'
import { allFinite } from '../../util/typed-array.ts'
import { byName, digestOfFile, namesOfStatistics } from './weights.ts'

export const agreedNames = ['agreed.safetensors', 'agreed.onnx'] as const

/** `maxBytes` has room for 370,000 channels. ResNet-152 has 76,000. */
export const statisticsProtocol = {
  name: 'statistics',
  request: z.object({}),
  answer: z.object({ statistics: z.string() }),
  maxBytes: 4_000_000,
} as const

/** Returns another member's statistics; undefined unless they have the expected size and are finite. */
export function decodeStatistics(bytes: Uint8Array, byteLength: number): Float32Array | undefined {
  if (bytes.length !== byteLength) return undefined
  const values = new Float32Array(new Uint8Array(bytes).buffer)
  return allFinite(values) ? values : undefined
}

/** In standard deviations. Sampling alone gives about sqrt(1.5 / n) for n records, so half of this for 100. */
const maxTypicalShift = 0.25

type Span = readonly [begin: number, end: number]

const ownNotes = new Set(['ownStatistics', 'accuracy', 'accuracyStep'])

/**
 * Saves the model in `directory` again with `statistics`, and without this member's results. So members write the same
 * bytes. Returns the files as subjects of a statement, and a test of whether other statistics are like these.
 */
export async function writeAgreedModel(directory: string, statistics: Float32Array) {
  const { tensors, metadata } = await readTensorFile(join(directory, 'model.safetensors'))
  const graph = readGraph(await readFile(join(directory, onnxName)))
  const names = namesOfStatistics(metadata)
  const initializers = new Map(graph.initializers)
  const spans = new Map<string | undefined, Span>()
  let end = 0
  for (const { name, shape, values } of tensors.filter(({ name }) => names.has(name)).sort(byName)) {
    end += values.length
    spans.set(name, [end - values.length, end])
    values.set(statistics.subarray(end - values.length, end))
    if (initializers.has(name)) initializers.set(name, { type: 'float32', shape, data: values })
  }
  const notes = Object.entries(metadata).filter(([key]) => !ownNotes.has(key))
  const write = async (name: string, parts: readonly Uint8Array[]) => {
    await writeModelFile(join(directory, name), parts)
    return { name, digest: { sha256: await digestOfFile(join(directory, name)) } }
  }
  const files = [
    await write(agreedNames[0], safetensorsParts({ tensors, metadata: Object.fromEntries(notes) })),
    await write(agreedNames[1], graphParts({ ...graph, initializers, notes: new Map(notes) })),
  ]
  const layers = graph.nodes.flatMap(({ operation, inputs }) => {
    const [means, variances] = [spans.get(inputs[3]), spans.get(inputs[4])]
    return operation === 'BatchNormalization' && means && variances ? { means, variances } : []
  })
  const isTypical = (other: Float32Array) =>
    layers.length > 0 && layers.every((layer) => shiftOf(layer, statistics, other) <= maxTypicalShift)
  return { files, isTypical }
}

/** The root mean square by which `other` moves a layer's normalised values, for inputs with the `agreed` statistics. */
function shiftOf(
  { means, variances }: { means: Span; variances: Span },
  agreed: Float32Array,
  other: Float32Array,
): number {
  const channels = means[1] - means[0]
  let sum = 0
  for (let i = 0; i < channels; i++) {
    const mean = (values: Float32Array) => values[means[0] + i] ?? 0
    const deviation = (values: Float32Array) => Math.sqrt((values[variances[0] + i] ?? 0) + 1e-5)
    sum +=
      ((mean(agreed) - mean(other)) ** 2 + (deviation(agreed) - deviation(other)) ** 2) /
      deviation(other) ** 2
  }
  return Math.sqrt(sum / channels)
}
