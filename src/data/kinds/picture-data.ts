/** Data of kind `images`: pictures in folders, pictures that a table lists, and arrays of pixels such as MNIST's. */

import { indicesBelow } from '../../util/typed-array.ts'
import { GroupCounter, type GroupCounts } from '../common/group-counter.ts'
import type { DataSettings } from '../data-settings.ts'
import { dataError, notIsolated } from '../errors.ts'
import { warningFinding } from '../findings.ts'
import { type ArrayFile, fingerprintRows } from '../formats/array-file.ts'
import { textsOf } from '../formats/elements.ts'
import type { LocalData, LocalDataOptions, PartSurvey } from '../local-data.ts'
import { arrayPattern, findFiles, listFiles, picturePattern } from '../parts/find-files.ts'
import { holdOutSamples, isTestKey } from '../parts/held-out.ts'
import { isFirstReading } from '../reading.ts'
import { elementsPerSample } from '../samples.ts'
import { type DataSummary, emptySummary, type Moments } from '../shared-facts.ts'
import { nameLabels, withClassesOf } from '../values/terms.ts'
import { findArrays, type LabelledArrays } from './labelled-arrays.ts'
import { classesOf, countLabels, type LabelledInputs, labelledDataset } from './labelled-dataset.ts'
import type { CacheOptions } from './picture-cache.ts'
import { findPictures, type PictureFiles } from './picture-files.ts'
import { decodedPictures, forEachPicture, type PictureSource } from './picture-source.ts'
import { surveyPictures } from './picture-survey.ts'
import { channelMoments, pictureTensor } from './picture-tensor.ts'
import { decodePicture, type PictureSize } from './pictures.ts'

interface Part {
  readonly source: PictureSource
  readonly labels: readonly string[]
  /** For picture files: pictures with the same key are held out together. */
  readonly keys?: readonly string[]
  readonly survey: PartSurvey
}

/** @throws DATA_* */
export async function openPictureData(
  settings: DataSettings,
  path: string,
  options: LocalDataOptions,
): Promise<LocalData> {
  const found = await openParts(settings, path, options)
  const train = withClassNames(found.train, settings)
  const test = found.test && withClassNames(found.test, withClassesOf(settings, train.survey.classes))
  const isTest = train.keys?.map((key) => Number(isTestKey(key, settings.holdout)))
  const heldOut = test === undefined && !isFirstReading(settings) ? isTest?.filter(Boolean).length : undefined
  const close = async () => {
    await train.source.close()
    await test?.source.close()
  }
  const channels = settings.normalise === 'all' ? await channelMoments(train.source, settings) : []
  const groups = settings.group !== undefined && train.keys && groupsOf(train.labels, train.keys)
  return {
    train: { ...train.survey, ...(groups && { groups }), ...(heldOut !== undefined && { heldOut }) },
    ...(test && { test: test.survey }),
    summary: {
      ...emptySummary,
      terms: new Map([[settings.target, [...train.survey.classes.keys()]]]),
      numbers: new Map(channels.map((moments, i) => [channelName(i), moments])),
    },
    async open(facts) {
      const classes = classesOf(settings, facts)
      const samples = datasetOf(train, settings, facts, classes)
      const known = new Set(classes)
      return test === undefined
        ? holdOutSamples(
            samples,
            settings,
            isTest?.filter((_, i) => known.has(train.labels[i] ?? '')),
          )
        : { train: samples, test: datasetOf(test, settings, facts, classes) }
    },
    close,
  }
}

function withClassNames(part: Part, settings: DataSettings): Part {
  const { labels, classes, findings } = nameLabels(part.labels, settings)
  return {
    ...part,
    labels,
    survey: { ...part.survey, classes, findings: [...(part.survey.findings ?? []), ...findings] },
  }
}

function groupsOf(labels: readonly string[], keys: readonly string[]): GroupCounts {
  const counter = new GroupCounter()
  for (const [i, key] of keys.entries()) {
    counter.addToColumn(key)
    counter.addToText(labels[i] ?? '', key)
  }
  return counter.counts((label) => label)
}

const channelName = (i: number) => `channel ${i + 1}`

function datasetOf(
  { source, labels, keys }: Part,
  settings: DataSettings,
  facts: DataSummary,
  classes: readonly string[],
) {
  const inputs = {
    ...pictureInputs(source, settings, facts),
    labels,
    units: keys,
    close: () => source.close(),
  }
  return labelledDataset(inputs, settings.target, classes)
}

/**
 * Returns the description of a picture model's input, and a function that reads normalised batches of pictures for it.
 */
export function pictureInputs(
  source: PictureSource,
  settings: DataSettings,
  facts: DataSummary,
): Pick<LabelledInputs, 'inputs' | 'readInputs' | 'prefetch'> {
  const { height, width, channels } = settings
  const scales = Array.from({ length: channels }, (_, i): Moments => {
    const { mean, deviation } = facts.numbers.get(channelName(i)) ?? { mean: 0, deviation: 1 }
    return { mean, deviation: deviation > 0 ? deviation : 1 }
  })
  return {
    inputs: [{ name: 'image', type: 'float32', shape: [channels, height, width] }],
    readInputs: async (indices) => [await pictureTensor(source, indices, settings, scales)],
    ...(source.prefetch && { prefetch: source.prefetch }),
  }
}

async function openParts(
  settings: DataSettings,
  path: string,
  options: LocalDataOptions,
): Promise<{ readonly train: Part; readonly test?: Part }> {
  if ((await findFiles(path, arrayPattern, settings)).train.length > 0) {
    if (options.isolated && (await listFiles(path, picturePattern)).length > 0)
      throw notIsolated(path, 'it has both arrays and image files. Remove one of the two')
    const arrays = await findArrays(path, settings, options)
    try {
      const part = await partOfArrays(arrays.train, settings, options)
      const findings = [...arrays.findings, ...(part.survey.findings ?? [])]
      const train = { ...part, survey: { ...part.survey, marked: arrays.marked, findings } }
      return { train, ...(arrays.test && { test: await partOfArrays(arrays.test, settings, options) }) }
    } catch (error) {
      await arrays.close()
      throw error
    }
  }
  const found = await findPictures(path, settings, options)
  const part = await partOfFiles(found.train, settings, options)
  const train = {
    ...part,
    survey: {
      ...part.survey,
      tables: found.tables,
      ...(found.marked && { marked: found.marked }),
      findings: [...found.findings, ...(part.survey.findings ?? [])],
    },
  }
  return { train, ...(found.test && { test: await partOfFiles(found.test, settings, options) }) }
}

/**
 * Makes the training or test data from picture files. Leaves out files that are not pictures, because a single bad
 * file must not end a run of several days.
 */
async function partOfFiles(
  { files, labels, keys, unreadable }: PictureFiles,
  settings: DataSettings,
  { isThorough = false, ...options }: LocalDataOptions,
): Promise<Part> {
  const { problems, fingerprints, isDeep, warnings, open } = await surveyPictures(files, settings, isThorough)
  const isGood = (_: string, i: number) => !problems.has(i)
  const goodLabels = labels.filter(isGood)
  const refused = [...problems]
    .sort(([a], [b]) => a - b)
    .map(([i, reason]) => ({ file: files[i] ?? '', reason }))
  const source = open(options)
  const survey = surveyOf(goodLabels, [...unreadable, ...refused], fingerprints)
  return {
    source,
    labels: goodLabels,
    keys: keys.filter(isGood),
    survey: {
      ...survey,
      findings: warnings.map(warningFinding),
      ...(!isDeep && { brightest: await brightestPixel(source) }),
    },
  }
}

/**
 * Returns the highest pixel value in a sample of up to 32 pictures, taken at even intervals from `source`. Skips
 * damaged pictures.
 */
async function brightestPixel(source: PictureSource): Promise<number> {
  const count = Math.min(32, source.count)
  let brightest = 0
  await forEachPicture(count, async (i) => {
    const pixels = await source.read([Math.floor((i * source.count) / count)]).catch(() => [])
    for (const pixel of pixels) brightest = Math.max(brightest, pixel)
  })
  return brightest
}

/** Makes the training or test data from pixel arrays and their labels, such as MNIST's files. */
async function partOfArrays(
  { inputs, target }: LabelledArrays,
  size: PictureSize,
  { isThorough = false, ...options }: LocalDataOptions,
): Promise<Part> {
  const pictures = storedPictures(inputs, size, target.file, options)
  if (elementsPerSample({ shape: target.shape.slice(1) }) !== 1) {
    const reason = `${target.name} (${target.shape.join(', ')}) has more than one class for each image; for labels and masks set data.kind to arrays`
    throw dataError({ code: 'DATA_BAD_PICTURES', path: target.file, reason })
  }
  const labels = textsOf(await target.readRows(indicesBelow(pictures.count)), target.format)
  await target.close()
  const fingerprints = isThorough ? await fingerprintRows(inputs) : new Float64Array()
  return { source: pictures, labels, survey: surveyOf(labels, [], fingerprints) }
}

/**
 * Returns a source that reads pictures from `inputs`, which must be one array of bytes. For n pictures, its shape is
 * [n][height][width], [n][height][width][channels] or [n][channels][height][width].
 *
 * @param path the path of the data, for error messages
 * @throws DATA_BAD_PICTURES if the array has another form, or neither 1 nor 3 channels
 */
export function storedPictures(
  inputs: readonly ArrayFile[],
  size: PictureSize,
  path: string,
  options: CacheOptions,
): PictureSource {
  const [array] = inputs
  const [count = 0, ...axes] = array?.shape ?? []
  const isChannelsFirst = axes.length === 3 && [1, 3].includes(axes[0] ?? 0) && ![1, 3].includes(axes[2] ?? 0)
  const [height = 0, width = 0, channels = 1] = isChannelsFirst ? [axes[1], axes[2], axes[0]] : axes
  const isPicture = (axes.length === 2 || axes.length === 3) && (channels === 1 || channels === 3)
  if (
    array === undefined ||
    inputs.length > 1 ||
    !isPicture ||
    array.format.kind !== 'uint' ||
    array.format.bytes !== 1
  ) {
    const reason = `${inputs.map(({ name, shape }) => `${name} (${shape.join(', ')})`).join('; ')}: images are one array of bytes, [n][height][width] or [n][height][width][channels]; for other arrays set data.kind to arrays`
    throw dataError({ code: 'DATA_BAD_PICTURES', path, reason })
  }
  const stored = { height, width, channels: channels as 1 | 3 }
  const isSize = height === size.height && width === size.width && channels === size.channels
  const isStored = isSize && (!isChannelsFirst || channels === 1)
  if (isStored) return { count, read: array.readRows, close: () => array.close() }
  const decode = async (index: number) => {
    const bytes = await array.readRows([index])
    const pixels = isChannelsFirst ? channelsLast(bytes, channels) : bytes
    return isSize ? pixels : decodePicture({ ...stored, pixels }, size)
  }
  const scaled = decodedPictures(count, size, decode, options)
  return { ...scaled, close: () => scaled.close().then(() => array.close()) }
}

function channelsLast(pixels: Uint8Array, channels: number): Uint8Array {
  const area = pixels.length / channels
  return Uint8Array.from(pixels, (_, i) => pixels[(i % channels) * area + Math.floor(i / channels)] ?? 0)
}

function surveyOf(
  labels: readonly string[],
  unreadable: PartSurvey['unreadable'],
  fingerprints: Float64Array,
): PartSurvey {
  return { samples: labels.length, classes: countLabels(labels), columns: [], unreadable, fingerprints }
}
