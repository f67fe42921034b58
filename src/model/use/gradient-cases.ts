/**
 * Gradient cases: ONNX files, each with the loss and the gradients that PyTorch computes for it. They are in
 * `test/fixtures/vectors/gradients`. The schemas below describe their headers.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import type { Engine, NamedTensors } from '../engines/engine.ts'
import { sizeOf, type Tensor } from '../graph/graph.ts'
import type { Loss } from '../graph/losses.ts'
import { readGraph } from '../graph/read.ts'
import { trainingGraph } from '../graph/training.ts'

export interface GradientResult {
  readonly name: string
  readonly passed: boolean
  /**
   * The largest relative difference from PyTorch's loss, gradients and running statistics. NaN if the case failed to
   * run.
   */
  readonly error: number
  /**
   * A text for the user that explains the result:
   * - If the case ran, the text names the worst difference from PyTorch, such as `loss is off by 1.2e-7`.
   * - If the case failed to run, the text is the error message.
   */
  readonly reason: string
}

const arraySchema = z.object({
  type: z.enum(['float32', 'int64']),
  shape: z.array(z.int().nonnegative()),
  /** The byte offset in the file `NAME.bin`, whose arrays are little-endian, row by row, and aligned to 8 bytes. */
  at: z.int().nonnegative(),
})

const caseSchema = z.object({
  name: z.string(),
  /** In `eval`, Dropout passes everything through. BatchNormalization follows its own attribute `training_mode`. */
  mode: z.enum(['train', 'eval']),
  /** Whether BatchNormalization uses the batch's statistics although the file says otherwise, as torch 2 writes it. */
  batchStatistics: z.boolean().optional(),
  loss: z.enum(['cross-entropy', 'mse', 'bce-logits', 'output']),
  /** The axis of the logits that holds the classes. Every other position is one prediction. */
  classAxis: z.int().optional(),
  /** A target of this value counts neither in the loss's sum nor in its divisor. */
  ignore: z.int().optional(),
  inputs: z.record(z.string(), arraySchema),
  target: arraySchema.optional(),
  /** The mean over all predictions or elements. */
  lossValue: z.number(),
  /** By the initializer's name. Exactly these are trained, and every other initializer is a constant. */
  gradients: z.record(z.string(), arraySchema),
  /** The running statistics after this step, as torch updates them: the variance is divided by n - 1. */
  buffersAfter: z.record(z.string(), arraySchema).optional(),
  tolerance: z.number(),
})

type GradientCase = z.infer<typeof caseSchema>

/** Runs all cases of a folder, one after the other. */
export async function* runGradientCases(directory: string, engine: Engine): AsyncGenerator<GradientResult> {
  const files = await readdir(directory)
  for (const file of files.filter((name) => name.endsWith('.onnx')).sort()) {
    const name = file.slice(0, -'.onnx'.length)
    try {
      yield await runCase(join(directory, name), engine)
    } catch (error) {
      yield {
        name,
        passed: false,
        error: Number.NaN,
        reason: error instanceof Error ? error.message : String(error),
      }
    }
  }
}

/** @param path the path of the case's files, without the file extension */
async function runCase(path: string, engine: Engine): Promise<GradientResult> {
  const header = caseSchema.parse(JSON.parse(await readFile(`${path}.json`, 'utf8')))
  const bytes = await readFile(`${path}.bin`)
  const read = ({ type, shape, at }: z.infer<typeof arraySchema>): Tensor => {
    const length = sizeOf(shape) * (type === 'int64' ? 8 : 4)
    const { buffer } = new Uint8Array(bytes.subarray(at, at + length))
    return type === 'int64'
      ? { type, shape, data: new BigInt64Array(buffer) }
      : { type, shape, data: new Float32Array(buffer) }
  }
  const model = readGraph(await readFile(`${path}.onnx`))
  const trained = new Set(Object.keys(header.gradients))
  const graph = trainingGraph(model, {
    inputs: new Map(Object.entries(header.inputs).map(([name, { shape }]) => [name, shape])),
    loss: lossOf(header),
    trained,
    dropout: header.mode === 'train',
    updatesStatistics: header.buffersAfter !== undefined,
    ...(header.batchStatistics === true ? { batchStatistics: true } : {}),
  })
  const feeds = new Map(Object.entries(header.inputs).map(([name, array]) => [`input/${name}`, read(array)]))
  if (header.target !== undefined) feeds.set('target', withInt32(read(header.target)))
  for (const [name, tensor] of model.initializers)
    if (trained.has(name)) feeds.set(`parameter/${name}`, tensor)

  const program = await engine.compile(graph, { once: true })
  const outputs = await program.run(feeds)
  await program.close()
  return judge(header, outputs, read)
}

function lossOf({ loss: kind, classAxis, ignore }: GradientCase): Loss {
  if (kind !== 'cross-entropy') return { kind }
  return {
    kind,
    ...(classAxis === undefined ? {} : { classAxis }),
    ...(ignore === undefined ? {} : { ignore }),
  }
}

/** Converts an int64 tensor to int32, because the graph expects class numbers of this type. */
function withInt32(tensor: Tensor): Tensor {
  if (tensor.type !== 'int64') return tensor
  return { type: 'int32', shape: tensor.shape, data: Int32Array.from(tensor.data, Number) }
}

type Read = (array: z.infer<typeof arraySchema>) => Tensor

function judge(header: GradientCase, outputs: NamedTensors, read: Read): GradientResult {
  const { name, tolerance, lossValue } = header
  const expected = Object.entries(header.gradients).map(([parameter, array]) => ({
    parameter,
    slope: read(array),
  }))
  const total = Math.hypot(...expected.map(({ slope }) => norm(slope)))
  const errors = expected.map(({ parameter, slope }) => {
    const found = outputs.get(`gradient/${parameter}`)
    return { of: parameter, error: distance(found, slope) / Math.max(norm(slope), 0.01 * total) }
  })
  for (const [buffer, array] of Object.entries(header.buffersAfter ?? {}))
    errors.push({
      of: buffer,
      error: distance(outputs.get(`statistic/${buffer}`), read(array)) / norm(read(array)),
    })
  const loss = Number(outputs.get('loss')?.data[0])
  errors.push({ of: 'loss', error: Math.abs(loss - lossValue) / (1 + Math.abs(lossValue)) })
  const worst = errors.reduce((a, b) => (a.error >= b.error || Number.isNaN(a.error) ? a : b))
  return {
    name,
    passed: worst.error <= tolerance,
    error: worst.error,
    reason: `${worst.of} is off by ${worst.error.toExponential(1)}`,
  }
}

const numbersOf = ({ data }: Tensor) => Array.from<number | bigint, number>(data, Number)
const lengthOf = (numbers: readonly number[]) => Math.sqrt(numbers.reduce((sum, x) => sum + x * x, 0))
const norm = (tensor: Tensor) => lengthOf(numbersOf(tensor))

/** Returns the Euclidean distance between two tensors; NaN if their shapes differ. */
function distance(found: Tensor | undefined, expected: Tensor): number {
  if (found === undefined || String(found.shape) !== String(expected.shape)) return Number.NaN
  const other = numbersOf(expected)
  return lengthOf(numbersOf(found).map((value, index) => value - (other[index] ?? Number.NaN)))
}
