/** Turns a model's outputs for one sample into a prediction: a class, labels, a mask or quantities. */

import { arrayTargetScale } from '../../data/kinds/array-scales.ts'
import { tableLayout } from '../../data/kinds/table-dataset.ts'
import { type LogitLayout, labelAt, likeliestClass } from '../../data/logit-layout.ts'
import { elementsPerSample } from '../../data/samples.ts'
import type { SampleFormat } from '../../data/shared-facts.ts'
import { layoutFor } from '../../model/training/choose-loss.ts'
import type { PredictedBatch } from '../../model/use/predictions.ts'
import type { TrainedModel } from './open-trained.ts'

/** In all methods, undefined outputs stand for a sample without a prediction. */
export interface OutputReader {
  /** The names of the columns of CSV. */
  readonly columns: readonly string[]
  /** Returns a value for each column. */
  cells(outputs: Float32Array): readonly (string | number)[]
  /** Returns the fields of JSON. */
  fields(outputs: Float32Array | undefined): Readonly<Record<string, unknown>>
  /** Present if the model predicts masks. */
  readonly mask?: {
    readonly shape: readonly number[]
    /** Returns the class of each pixel, or -1 without a prediction. */
    read(outputs: Float32Array | undefined): Int32Array
  }
}

/** Returns the reader for the outputs of `batch`. */
export function readerOf(
  { format, loss, activation, isQuantity }: TrainedModel,
  { samples, outputs, shape: output }: PredictedBatch,
): OutputReader {
  const { settings } = format
  const width = outputs.length / samples.size
  if (isQuantity) return quantityReader(format, width)
  const isOneMask = output.length > 3 && (output[1] === 1 || (output.at(-1) === 1 && output.at(-2) !== 1))
  const areLabels = activation === 'Sigmoid' || isOneMask
  const task = { output, samples, settings }
  const layout = layoutFor(loss ?? { kind: areLabels ? 'bce-logits' : 'cross-entropy' }, task)
  if (layout && layout.mask.length > 0) return maskReader(layout)
  if (layout && !layout.isExclusive && width > 1) return labelReader(layout.names)
  return classReader(settings.classes)
}

const fieldsOf = (names: readonly string[], values: readonly unknown[] | undefined) =>
  Object.fromEntries(names.map((name, i) => [name, values?.[i] ?? null]))

const roundedShare = (share: number) => Number(share.toPrecision(6))

function quantityReader({ settings, facts }: SampleFormat, width: number): OutputReader {
  const target = settings.kind === 'table' ? tableLayout(settings, facts).target : undefined
  const { mean, deviation } =
    target && 'scale' in target
      ? target.scale
      : (arrayTargetScale(settings, facts) ?? { mean: 0, deviation: 1 })
  const columns = width === 1 ? ['value'] : Array.from({ length: width }, (_, i) => `value${i + 1}`)
  // float32 has 7 digits.
  const cells = (outputs: Float32Array) =>
    Array.from(outputs, (value) => Number((value * deviation + mean).toPrecision(7)))
  return { columns, cells, fields: (outputs) => fieldsOf(columns, outputs && cells(outputs)) }
}

/**
 * Reads the most likely class: its name, or its index if it has no name. A model with one output is a binary
 * classifier, where a positive output means class 1. Outputs beyond the number of `classes` are ignored, as in
 * training.
 */
function classReader(classes: readonly string[]): OutputReader {
  const read = (outputs: Float32Array) => {
    const logits =
      outputs.length === 1 ? Float32Array.of(0, ...outputs) : outputs.subarray(0, classes.length || undefined)
    let best = 0
    for (let i = 1; i < logits.length; i++) if ((logits[i] as number) > (logits[best] as number)) best = i
    const exponentialOf = (i: number) => Math.exp((logits[i] as number) - (logits[best] as number))
    let sum = 0
    for (let i = 0; i < logits.length; i++) sum += exponentialOf(i)
    return {
      best,
      count: logits.length,
      nameOf: (i: number) => (classes.length === logits.length ? `${classes[i]}` : `${i}`),
      shareOf: (i: number) => roundedShare(exponentialOf(i) / sum),
    }
  }
  return {
    columns: ['class', 'probability'],
    cells(outputs) {
      const { best, nameOf, shareOf } = read(outputs)
      return [nameOf(best), shareOf(best)]
    },
    fields(outputs) {
      if (outputs === undefined) return { class: null, probability: null, probabilities: null }
      const { best, count, nameOf, shareOf } = read(outputs)
      const probabilities = Object.fromEntries(
        Array.from({ length: count }, (_, i) => [nameOf(i), shareOf(i)]),
      )
      return { class: nameOf(best), probability: shareOf(best), probabilities }
    },
  }
}

/** Reads the probability of each label. A sample has the labels whose probability is above 0.5. */
function labelReader(names: readonly string[]): OutputReader {
  const cells = (outputs: Float32Array) =>
    Array.from(outputs, (logit) => roundedShare(1 / (1 + Math.exp(-logit))))
  return {
    columns: names,
    cells,
    fields: (outputs) => ({
      labels: outputs ? names.filter((_, i) => (outputs[i] ?? 0) > 0) : null,
      probabilities: outputs ? fieldsOf(names, cells(outputs)) : null,
    }),
  }
}

/** Reads the class of each pixel. If a pixel can have several labels, each label has a mask of 0 and 1. */
function maskReader(layout: LogitLayout): OutputReader {
  const { isExclusive, names, mask, stride } = layout
  const withLabels = stride === 1 ? [...mask, names.length] : [names.length, ...mask]
  const shape = isExclusive || names.length === 1 ? mask : withLabels
  const read = (outputs: Float32Array | undefined) =>
    Int32Array.from({ length: elementsPerSample({ shape }) }, (_, i) => {
      if (outputs === undefined) return -1
      return isExclusive ? likeliestClass(layout, outputs, i) : Number((outputs[i] ?? 0) > 0)
    })
  const count = (pixels: Int32Array) => {
    const counts = names.map(() => 0)
    for (const [i, value] of pixels.entries()) {
      const at = isExclusive ? value : labelAt(layout, i)
      counts[at] = (counts[at] ?? 0) + (isExclusive ? 1 : value)
    }
    return counts
  }
  return {
    columns: names.map((name) => `pixels of ${name}`),
    cells: (outputs) => count(read(outputs)),
    fields(outputs) {
      const pixels = outputs && read(outputs)
      return pixels
        ? { pixels: fieldsOf(names, count(pixels)), mask: nested(pixels, shape) }
        : { pixels: null, mask: null }
    },
    mask: { shape, read },
  }
}

function nested(values: Int32Array, [length = 0, ...inner]: readonly number[]): unknown[] {
  if (inner.length === 0) return [...values]
  const width = values.length / length
  return Array.from({ length }, (_, i) => nested(values.subarray(i * width, (i + 1) * width), inner))
}
