/**
 * Turns the result of `evaluate` or `validate` into an answer. Its lists with an entry for each case go only to this
 * member's own daemon, and never become metrics. python/medoid/_cases.py has the same rules.
 */
import { maxCaseClasses, maxCaseNumbers } from '../model/trainer/case-limits.ts'
import type { ReportedCases } from '../model/trainer/script-cases.ts'
import type { ReportedLabels } from '../model/trainer/script-labels.ts'
import { fitsScale, type ScoreScale, scoreScales } from '../util/score-scale.ts'
import { classSizesOf } from './class-sizes.ts'
import { clientError } from './errors.ts'
import { labelSampleOf } from './label-sample.ts'
import { isList, type NumberList, readNumbers, UnusableList } from './number-list.ts'
import { warn } from './output.ts'
import { isPlainObject } from './plain-object.ts'
import { classNamesOf, type Predictions, readPredictions } from './predictions.ts'
import { maxEntries, reportOfMetrics, sampleCount, singleNumber } from './report-metrics.ts'
import { isTfTensor } from './tf-engine.ts'

type Fields = Record<string, unknown>

type EvaluationReport = ReturnType<typeof reportOfMetrics> & {
  readonly labelled?: ReportedLabels
  readonly cases?: ReportedCases
}

/**
 * @param origin what has given the result, for a message
 * @param wantsCases whether the request has `cases`. An older daemon has no room for them
 * @throws CLIENT_BAD_VALUE
 */
export function reportOfEvaluation(given: unknown, origin: string, wantsCases: boolean): EvaluationReport {
  if (!isPlainObject(given)) return reportOfMetrics(given, origin)

  const fields = { ...given }
  const stated = sampleCount(fields.samples ?? 0)
  const predictions = takePredictions(fields, stated, origin)
  const classes = predictions && takeClasses(fields, Math.max(2, predictions.width), origin)
  const scale = takeScale(fields, origin)
  const isRefused = predictions !== undefined && skipsClass(predictions, classes)
  const perCase = predictions && !isRefused && coversEachSample(predictions, stated) ? predictions : undefined
  if (isRefused)
    warn(
      `${origin} has negative labels that seem to be a class, so medoid uses neither labels nor scores. If -1 is a class, number the classes from 0. To skip a sample, label it -100.`,
    )
  else if (wantsCases && predictions && isMultiLabel(predictions, stated))
    warn(
      `${origin} has several labels for each sample that are not one-hot, so medoid computes no AUC. Report the metrics of a multi-label model yourself.`,
    )
  else if (wantsCases && predictions && !perCase && !predictions.isMask)
    warn(
      `${origin} has ${predictions.labels.length} labels for ${stated} samples, so medoid computes no AUC. Return the labels and scores of all samples.`,
    )

  const losses = takeLosses(fields, stated, perCase, origin)
  if (losses !== undefined) {
    fields.loss ??= losses.reduce((sum, loss) => sum + loss, 0) / losses.length
    if (stated === 0) fields.samples = losses.length
  }

  const samples = stated || (losses?.length ?? 0)
  // The sample for the label check has lost the class frequencies.
  const classLabels = perCase && perCase.known === samples ? perCase.labels.filter(isKnown) : perCase?.labels
  const labels = classSizesOf(classLabels, samples) && { labels: classLabels }
  const labelled =
    predictions?.known && !isRefused ? labelSampleOf(predictions, classes, samples, scale) : undefined
  const cases = wantsCases ? casesOf(perCase, { classes, scale }, losses, origin) : undefined
  return {
    ...reportOfMetrics({ ...fields, ...labels }, origin),
    ...(labelled && { labelled }),
    ...(cases && { cases }),
  }
}

const isKnown = (label: number) => label >= 0

/** Single numbers with the names of the lists are metrics. */
const isSingle = (value: unknown) => singleNumber(value) !== undefined

/** PyTorch's label of a sample without a class. Nobody calls a class so. */
const ignoreIndex = -100

/** Whether a negative label seems to be a class, as in -1 and 1, or in -1, 0 and 1. */
function skipsClass({ labels, known, width, isMask }: Predictions, names: readonly string[] = []): boolean {
  if (isMask || known === 0) return false
  const occurring = [...new Set(labels)].filter((label) => label !== ignoreIndex)
  const skipped = occurring.filter((label) => !isKnown(label))
  if (skipped.some((label) => names.includes(`${label}`))) return true
  const lacksLastClass = !occurring.includes(Math.max(2, width) - 1)
  return skipped.length > 0 && (occurring.length - skipped.length === 1 || lacksLastClass)
}

/** A sample with this many labels is a mask or a text. */
const minMaskLabels = 100

function isMultiLabel({ labels, width, isMask }: Predictions, samples: number): boolean {
  return isMask && width === 1 && labels.length < minMaskLabels * samples
}

/** Removes the text `scale` from `fields`, and returns it. A number of that name is a metric. @throws CLIENT_BAD_VALUE */
function takeScale(fields: Fields, origin: string): ScoreScale | undefined {
  const given = fields.scale
  if (typeof given !== 'string') return undefined

  delete fields.scale
  const scale = scoreScales.find((one) => one === given)
  if (scale !== undefined) return scale
  const remedy = `Use one of: ${scoreScales.join(', ')}`
  throw clientError({ code: 'CLIENT_BAD_VALUE', subject: `${origin} has the scale "${given}"`, remedy })
}

function coversEachSample({ labels, known, isMask }: Predictions, samples: number): boolean {
  return !isMask && [0, labels.length, known].includes(samples)
}

/** Removes `scores` and `labels` from `fields`. Unusable scores leave those labels that still give the class sizes. */
function takePredictions(fields: Fields, samples: number, origin: string): Predictions | undefined {
  const { labels, scores } = fields
  if (scores === undefined || isSingle(scores)) return undefined

  delete fields.scores
  try {
    const predictions = readPredictions(labels, scores, samples)
    delete fields.labels
    return predictions
  } catch (error) {
    if (!(error instanceof UnusableList)) throw error
    warn(`${origin} has scores that medoid cannot use: ${error.message}.`)
    if (!isSingle(labels) && classSizesOf(labels, samples) === undefined) delete fields.labels
    if (!isSingle(fields.classes)) delete fields.classes
    return undefined
  }
}

function takeClasses(fields: Fields, count: number, origin: string): string[] | undefined {
  const { classes } = fields
  if (isSingle(classes)) return undefined

  delete fields.classes
  const names = classNamesOf(classes, count)
  if (classes !== undefined && names === undefined)
    warn(`${origin} has scores for ${count} classes. Make classes an array of as many names.`)
  return names
}

/**
 * Removes `losses` from `fields` and returns them, without those of unknown labels. A short list that has no entry for
 * each sample stays a metric, such as the parts of a loss.
 */
function takeLosses(
  fields: Fields,
  samples: number,
  perCase: Predictions | undefined,
  origin: string,
): Float64Array | undefined {
  const given = fields.losses
  if (!(isList(given) || isTfTensor(given)) || isSingle(given)) return undefined

  const list = numbersOrNothing(given)
  if (list === undefined) return undefined

  const { values, tensorRank } = list
  const { length } = values
  const fitting = perCase ? [perCase.labels.length, perCase.known] : [samples]
  if (length <= maxEntries && !fitting.includes(length)) {
    if (length > 0 && fields.loss === undefined)
      warn(
        `${origin} has ${length} losses, which become metrics of their own and enter the log. If each belongs to one sample, report their number as samples.`,
      )
    return undefined
  }

  delete fields.losses
  if (perCase && length === perCase.labels.length) {
    const known = values.filter((_, i) => isKnown(Number(perCase.labels[i])))
    return known.length > 0 ? known : undefined
  }
  if (fitting.includes(length) || (samples === 0 && !perCase && tensorRank <= 1)) return values

  warn(
    `${origin} has ${length} losses, which are ignored. Return one loss for each sample, and report samples.`,
  )
  return undefined
}

/** `losses` may be a list of objects. As a metric, that is spread or gets a warning. */
function numbersOrNothing(losses: unknown): NumberList | undefined {
  try {
    return readNumbers('losses', losses)
  } catch (error) {
    if (error instanceof UnusableList) return undefined
    throw error
  }
}

function casesOf(
  predictions: Predictions | undefined,
  { classes, scale }: Pick<ReportedCases, 'classes' | 'scale'>,
  losses: Float64Array | undefined,
  origin: string,
): ReportedCases | undefined {
  const { known = 0, width = 0 } = predictions ?? {}
  const size = known * (1 + width) + (losses?.length ?? 0)
  if (size === 0) return undefined

  const consequence = 'so medoid computes no figures from its cases'
  if (size > maxCaseNumbers || width > maxCaseClasses) {
    warn(
      `${origin} has more than ${maxCaseNumbers} labels, scores and losses, or more than ${maxCaseClasses} classes, ${consequence}. Measure fewer samples, or return only losses.`,
    )
    return undefined
  }

  const scored = predictions && known > 0 ? knownCases(predictions) : undefined
  if (scored?.scores.every(Number.isFinite) === false || losses?.every(Number.isFinite) === false) {
    warn(`${origin} has scores or losses that are not finite, ${consequence}. Check the data and the model.`)
    return undefined
  }
  if (scored && !fitsScale(scored.scores, scale)) {
    warn(`${origin} has scores that are no ${scale}, ${consequence}. Correct the scores or their scale.`)
    return undefined
  }
  return {
    ...scored,
    ...(scored && classes && { classes }),
    ...(scored && scale && { scale }),
    ...(losses && { losses: Array.from(losses) }),
  }
}

function knownCases({ labels, scores, width }: Predictions): { labels: number[]; scores: number[] } {
  return {
    labels: Array.from(labels.filter(isKnown)),
    scores: Array.from(scores.filter((_, i) => isKnown(Number(labels[Math.floor(i / width)])))),
  }
}
