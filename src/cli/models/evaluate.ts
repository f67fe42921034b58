/** `medoid evaluate`: evaluates a trained model on labelled data. */
import { dataError } from '../../data/errors.ts'
import { logitMetrics } from '../../data/label-metrics.ts'
import { type Figures, type MetricsAccumulator, metricsFor } from '../../data/metrics.ts'
import { openLocalData } from '../../data/open-data.ts'
import { type Dataset, type TargetSpec, takeRows } from '../../data/samples.ts'
import { graphError } from '../../model/graph/errors.ts'
import { chooseLoss, layoutFor } from '../../model/training/choose-loss.ts'
import { type PredictedBatch, type PredictOptions, unusableRows } from '../../model/use/predictions.ts'
import { alignColumns } from '../../util/format.ts'
import { openTrained, type TrainedFlags, type TrainedModel } from './open-trained.ts'

/**
 * Prints the model's metrics, such as accuracy, on the data set `flags.data`. Uses the test split if the data set has
 * one, and all samples otherwise.
 *
 * @throws COMMAND_BAD_OPTION, MODEL_*, DATA_*
 */
export async function evaluate(
  flags: TrainedFlags,
  print: (line: string) => void,
  signal: AbortSignal,
  warn: (line: string) => void = console.error,
): Promise<void> {
  const model = await openTrained(flags, true)
  const { predictor, format } = model
  const { settings, facts } = format
  const local = await openLocalData({ ...settings, holdout: 1 }, flags.data, { refusesCodes: true })
  try {
    const { test, warnings = [] } = await local.open(facts)
    const { samples, findings = [] } = local.test ?? local.train
    for (const text of [...findings.map((finding) => finding.text), ...warnings]) warn(text)
    const leftOut = settings.kind === 'text' ? 0 : samples - test.size
    if (test.size === 0) {
      const remedy =
        settings.kind === 'text'
          ? `the text is shorter than a window of ${settings.window} tokens`
          : `none of the ${samples} samples has a "${settings.target}" that the model knows`
      throw dataError({ code: 'DATA_MISSING', source: flags.data, remedy })
    }
    const { figures, notFinite } = await measure(model, test, { ...flags, signal })
    if (figures === undefined) {
      const remedy = `all ${test.size} samples have NaN or infinity among their inputs or the model's outputs; check the data with medoid data`
      throw dataError({ code: 'DATA_MISSING', source: flags.data, remedy })
    }
    const counts = { samples: test.size - notFinite, leftOut, ...(notFinite > 0 && { notFinite }) }
    if (flags.json) print(JSON.stringify({ ...counts, calibrated: model.isCalibrated, ...figures }))
    else
      for (const line of [...formatFigures(figures, counts), ...(model.isCalibrated ? calibrationNote : [])])
        print(line)
  } finally {
    await local.close()
    await predictor.close()
  }
}

/**
 * @returns `notFinite`: the number of samples that are left out for NaN or infinity. `figures` is absent if no sample
 * remains
 */
async function measure(
  model: TrainedModel,
  dataset: Dataset,
  options: PredictOptions,
): Promise<{ readonly figures?: Figures; readonly notFinite: number }> {
  const { target } = dataset
  let metrics: MetricsAccumulator | undefined
  let [losses, count, notFinite] = [0, 0, 0]
  let isLoss = target === undefined
  for await (const batch of model.predictor.predictAll(dataset, options)) {
    const { samples, outputs } = batch
    isLoss ||= outputs.length === 1 && samples.size > 1
    if (isLoss) {
      losses += (outputs[0] ?? Number.NaN) * samples.size
      count += samples.size
    } else if (target && samples.target) {
      metrics ??= metricsOf(model, target, batch)
      const unusable = unusableRows(batch)
      const rows = Array.from({ length: samples.size }, (_, i) => i).filter((i) => !unusable.has(i))
      const shape = [samples.size, outputs.length / samples.size]
      const kept = takeRows({ name: '', type: 'float32', shape, data: outputs }, rows)
      if (rows.length > 0 && kept.type === 'float32') metrics.add(kept.data, takeRows(samples.target, rows))
      notFinite += unusable.size
    }
  }
  if (isLoss || metrics === undefined) return { figures: { count, loss: losses / count }, notFinite }
  return { ...(notFinite < dataset.size && { figures: metrics.figures }), notFinite }
}

/** Returns the accumulator for the model's outputs on these targets. @throws MODEL_LOSS_MISMATCH */
function metricsOf(
  { loss: given, activation, isQuantity, format: { settings } }: TrainedModel,
  target: TargetSpec,
  { samples, outputs, shape: output }: PredictedBatch,
): MetricsAccumulator {
  if (target.range && !isQuantity) {
    const task = { given, output, samples, activation, target, settings }
    const loss = chooseLoss(task)
    const layout = layoutFor(loss, task)
    if (layout && (layout.isExclusive || outputs.length === samples.target?.data.length))
      return logitMetrics(layout)
    if (activation !== undefined) {
      const remedy = `The model ends in ${activation}. Store class numbers or labels of 0 and 1 as targets, or use --set predict=number`
      throw graphError({ code: 'MODEL_LOSS_MISMATCH', loss: loss.kind, shape: output, remedy })
    }
  }
  requireFit(target, samples.target?.data.length ?? 0, outputs.length, settings.classes.length > 0)
  return metricsFor(target)
}

/** Checks that the model has as many outputs as the targets need. @throws MODEL_LOSS_MISMATCH */
function requireFit(
  { classes, cardinalities }: TargetSpec,
  targets: number,
  outputs: number,
  areClassesListed: boolean,
): void {
  const wanted = classes?.length ?? cardinalities?.[0] ?? 1
  const found = outputs / targets
  // Classes that were found in the data may be any subset of the model's, so their outputs are unknown.
  const mayHaveMore = classes === undefined ? cardinalities !== undefined : areClassesListed
  if (found === wanted || (mayHaveMore && found > wanted) || (found === 1 && wanted === 2)) return
  const isClass = classes !== undefined || cardinalities !== undefined
  throw graphError({
    code: 'MODEL_LOSS_MISMATCH',
    loss: isClass ? 'cross-entropy' : 'mse',
    shape: [targets, found],
    remedy: isClass
      ? `The data have ${wanted} classes. List those of the model, as in --set 'classes=[cat,dog]'`
      : 'The data have one number for each sample. Choose the column with --set target=NAME',
  })
}

const calibrationNote = [
  '',
  "The outputs are calibrated to this member's class frequencies. For other data, add --no-calibration.",
]

const titles: Readonly<Partial<Record<keyof Figures, string>>> = {
  dice: 'Dice',
  accuracy: 'accuracy',
  balancedAccuracy: 'balanced accuracy',
  f1: 'macro F1',
  auc: 'AUC',
  perplexity: 'perplexity',
  meanAbsoluteError: 'mean absolute error',
  rootMeanSquaredError: 'root mean squared error',
  loss: 'loss',
}

const rounded = (value: number | null) => (value === null ? '-' : `${Number(value.toPrecision(4))}`)

function formatFigures(
  figures: Figures,
  { samples, leftOut, notFinite = 0 }: { samples: number; leftOut: number; notFinite?: number },
): string[] {
  const others = [
    leftOut === 0 ? '' : ` (${leftOut} left out: the model does not know their class or value)`,
    notFinite === 0 ? '' : ` (${notFinite} left out: NaN or infinity among their inputs or outputs)`,
  ].join('')
  const rows = Object.entries(titles).flatMap(([key, title]) => {
    const value = figures[key as keyof Figures]
    return typeof value === 'number' ? [[title, rounded(value)]] : []
  })
  const width = Math.max(...rows.map(([title = '']) => title.length))
  return [
    `${'samples'.padEnd(width)}  ${samples}${others}`,
    ...rows.map(([title = '', value = '']) => `${title.padEnd(width)}  ${value}`),
    ...formatClasses(figures),
  ]
}

function formatClasses({ byClass, dice }: Figures): string[] {
  if (byClass === undefined) return []
  const isMask = dice !== undefined
  const titles = isMask
    ? ['class', 'pixels', 'recall', 'precision', 'Dice']
    : ['class', 'samples', 'recall', 'precision', 'F1', 'AUC']
  const rows = byClass.map(({ name, samples, recall, precision, f1, auc }) => [
    name,
    `${samples}`,
    ...[recall, precision, f1, ...(isMask ? [] : [auc])].map(rounded),
  ])
  return ['', ...alignColumns([titles, ...rows])]
}
