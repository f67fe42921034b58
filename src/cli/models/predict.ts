/** `medoid predict`: uses a trained model on new data, or continues a text. */

import { checkOutputFile, writeOutputFile } from '../../daemon/state/output-file.ts'
import { encodeNpyHeader } from '../../data/formats/npy.ts'
import { openNewData } from '../../data/unlabelled-data.ts'
import { continueText } from '../../model/use/continue-text.ts'
import { type PredictOptions, unusableRows } from '../../model/use/predictions.ts'
import { csvLine } from '../../results/dashboard/csv.ts'
import { printable } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { openTrained, type TrainedFlags, type TrainedModel } from './open-trained.ts'
import { type OutputReader, readerOf } from './read-outputs.ts'

export interface PredictFlags extends TrainedFlags {
  /** The file for the predictions. @default the predictions are printed */
  readonly out?: string
  /** For tables: the column whose value identifies each row in the output, such as a patient id. */
  readonly id?: string
  /** For models of text: the number of tokens to write. */
  readonly length: number
  /** The seed for sampling tokens. Applies only to text models. */
  readonly seed: number
}

export interface PredictContext {
  /** Prints one line or several. */
  readonly print: (lines: string) => void
  /** Prints a warning. */
  readonly warn: (line: string) => void
  readonly signal: AbortSignal
}

/**
 * Runs `medoid predict`: prints a trained model's predictions, or writes them to the file `flags.out`.
 *
 * @throws COMMAND_BAD_OPTION, COMMAND_NOT_WRITTEN, MODEL_*, DATA_*
 */
export async function predict(flags: PredictFlags, { print, warn, signal }: PredictContext): Promise<void> {
  const model = await openTrained(flags, false)
  const options = { ...flags, warn, signal }
  try {
    await checkOutputFile(flags.out)
    const parts =
      model.format.settings.kind === 'text' ? textLines(model, options) : sampleParts(model, options)
    if (flags.out === undefined) for await (const lines of parts) print(`${lines}`)
    else await write(flags.out, parts)
  } finally {
    await model.predictor.close()
  }
}

/** Lines of text, or a piece of a `.npy` file. */
type Part = string | Uint8Array

async function write(file: string, parts: AsyncIterable<Part>): Promise<void> {
  const broken: { error?: unknown } = {}
  const content = async function* () {
    try {
      for await (const part of parts) yield typeof part === 'string' ? `${part}\n` : part
    } catch (error) {
      broken.error = error
      throw error
    }
  }
  try {
    await writeOutputFile(file, content())
  } catch (cause) {
    if (broken.error !== undefined) throw broken.error
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw commandError({ code: 'COMMAND_NOT_WRITTEN', file, reason }, { cause })
  }
}

type Options = PredictFlags & PredictOptions & Pick<PredictContext, 'warn'>

async function* textLines(
  { predictor, format }: TrainedModel,
  { data, length, seed, json, signal }: Options,
): AsyncGenerator<string, void, undefined> {
  for await (const { file, text } of continueText(predictor, format, data, { length, seed, signal }))
    yield json ? JSON.stringify({ sample: file, text }) : text
}

/**
 * Yields the lines of each batch, one for each sample, as JSON or CSV. The first line of CSV contains the names of the
 * columns. If the model predicts masks and the output file ends in `.npy`, yields that file instead.
 */
async function* sampleParts(model: TrainedModel, options: Options): AsyncGenerator<Part, void, undefined> {
  const { json, out, warn } = options
  let isFirst = true
  for await (const { predictions, reader } of batchOutputs(model, options)) {
    const { columns, mask } = reader
    const jsonOf = ({ sample, outputs }: Prediction) => JSON.stringify({ sample, ...reader.fields(outputs) })
    const csvOf = ({ sample, outputs }: Prediction) =>
      csvLine([sample, ...(outputs ? reader.cells(outputs) : columns.map(() => ''))])
    if (mask && out?.endsWith('.npy')) {
      if (isFirst) yield encodeNpyHeader('<i4', [await countSamples(model, options), ...mask.shape])
      for (const { outputs } of predictions) yield new Uint8Array(mask.read(outputs).buffer)
    } else if (json) {
      // A batch of masks can exceed the length of a string.
      if (mask) for (const prediction of predictions) yield jsonOf(prediction)
      else yield predictions.map(jsonOf).join('\n')
    } else {
      if (isFirst && mask)
        warn('The lines count the pixels of each class. For the masks, add --out masks.npy or --json.')
      if (isFirst) yield csvLine(['sample', ...columns])
      yield predictions.map(csvOf).join('\n')
    }
    isFirst = false
  }
}

async function countSamples({ format }: TrainedModel, { data }: Options): Promise<number> {
  let count = 0
  for await (const { samples } of openNewData(format, data, () => {})) {
    count += samples.size
    await samples.close()
  }
  return count
}

interface Prediction {
  readonly sample: string
  /** Undefined if the sample has NaN or infinity among its inputs or outputs. */
  readonly outputs: Float32Array | undefined
}

interface BatchOutputs {
  readonly predictions: readonly Prediction[]
  readonly reader: OutputReader
}

/** A warning names at most this many samples. */
const maxNamed = 5

/** Runs the model on each sample, and warns of the values and samples that it could not use. */
async function* batchOutputs(
  model: TrainedModel,
  options: Options,
): AsyncGenerator<BatchOutputs, void, undefined> {
  const { data, id, warn } = options
  const onUnreadable = (file: string, reason: string) => warn(`${file} is left out: ${reason}`)
  const named: string[] = []
  let unused = 0
  for await (const { samples, nameOf, warnings = [] } of openNewData(model.format, data, onUnreadable, {
    id,
  }))
    try {
      for (const warning of warnings) warn(warning)
      for await (const batch of model.predictor.predictAll(samples, options)) {
        const reader = readerOf(model, batch)
        const unusable = unusableRows(batch)
        const width = batch.outputs.length / batch.samples.size
        const predictions: Prediction[] = []
        for (let i = 0; i < batch.samples.size; i++) {
          const sample = nameOf(batch.start + i)
          const outputs = unusable.has(i) ? undefined : batch.outputs.subarray(i * width, (i + 1) * width)
          if (outputs === undefined && ++unused <= maxNamed) named.push(printable(sample, 80))
          predictions.push({ sample, outputs })
        }
        yield { predictions, reader }
      }
    } finally {
      await samples.close()
    }
  if (unused === 0) return
  const more = unused > maxNamed ? `, and ${unused - maxNamed} more` : ''
  warn(
    `NaN or infinity is among the inputs or outputs of ${unused} samples, which get no prediction: ${named.join(', ')}${more}.`,
  )
}
