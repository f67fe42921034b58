/** Data of kind `arrays`: NumPy's arrays and IDX files, which the model receives unchanged or scaled. */

import { printable } from '../../util/coded-error.ts'
import type { DataSettings, ReaderSettings } from '../data-settings.ts'
import { dataError } from '../errors.ts'
import type { Finding } from '../findings.ts'
import { type ArrayFile, fingerprintRows } from '../formats/array-file.ts'
import { copyNumbers, textsOf } from '../formats/elements.ts'
import type { LocalData, LocalDataOptions, PartSurvey } from '../local-data.ts'
import { holdOutSamples } from '../parts/held-out.ts'
import { isFirstReading } from '../reading.ts'
import {
  type BatchTensor,
  type Dataset,
  elementsPerSample,
  emptyTensor,
  type TargetSpec,
  type TensorSpec,
  type ValueRange,
} from '../samples.ts'
import { type DataSummary, emptySummary, type Moments } from '../shared-facts.ts'
import { nameLabels, withClassesOf } from '../values/terms.ts'
import { missingCodeFindings } from './array-codes.ts'
import {
  arrayTargetScale,
  inputMoments,
  inputScaler,
  scaledBatch,
  scalesArrays,
  targetMoments,
} from './array-scales.ts'
import {
  type ArrayValues,
  joinRanges,
  notFiniteFindings,
  scaleFindings,
  scanValues,
  targetFindings,
} from './array-values.ts'
import { findArrays, inputName, type LabelledArrays } from './labelled-arrays.ts'
import { classesOf, type LabelledInputs, labelledDataset } from './labelled-dataset.ts'

/** @throws DATA_MISSING, DATA_UNREADABLE, DATA_BAD_ARRAYS, DATA_NPY_*, DATA_IDX_*, DATA_NO_SPACE */
export async function openArrayData(
  settings: DataSettings,
  path: string,
  options: LocalDataOptions,
): Promise<LocalData> {
  const { train, test, marked, findings, close } = await findArrays(path, settings, options)
  try {
    const values = { train: await valuesOf(train.target), test: test && (await valuesOf(test.target)) }
    const range = values.train && joinRanges(values.train.range, values.test?.range)
    const isClass = hasClasses(train.target, range, settings)
    const trained = await surveyPart(train, { isClass, values: values.train }, settings, options)
    const named = withClassesOf(settings, trained.classes)
    const tested = test && (await surveyPart(test, { isClass, values: values.test }, named, options))
    const open = (arrays: LabelledArrays, facts: DataSummary) =>
      datasetOf(arrays, { isClass, range }, settings, facts)
    const numbers = await momentsOf(train, settings)
    const classes: [string, string[]] = [settings.target, [...trained.classes.keys()]]
    return {
      train: { ...trained, marked, findings: [...findings, ...(trained.findings ?? [])] },
      ...(tested && { test: tested }),
      summary: { ...emptySummary, numbers, terms: new Map(numbers.has(settings.target) ? [] : [classes]) },
      async open(facts) {
        const samples = await open(train, facts)
        return test === undefined
          ? holdOutSamples(samples, settings)
          : { train: samples, test: await open(test, facts) }
      },
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

const allRows = ({ shape }: ArrayFile) => Uint32Array.from({ length: shape[0] ?? 0 }, (_, i) => i)

const holdsTexts = ({ format }: ArrayFile) => format.kind === 'utf32' || format.kind === 'bytes'

async function momentsOf(
  { inputs, target }: LabelledArrays,
  settings: DataSettings,
): Promise<Map<string, Moments>> {
  if (!scalesArrays(settings)) return new Map()
  const moments =
    settings.predict === 'number' && !holdsTexts(target) ? await targetMoments(target, settings.target) : []
  for (const array of usedArrays(inputs, settings))
    if (!holdsTexts(array)) moments.push(...(await inputMoments(array, inputName(array.name, settings))))
  return new Map(moments)
}

const valuesOf = async (array: ArrayFile) => (holdsTexts(array) ? undefined : scanValues(array))

/**
 * Whether each sample has exactly one class, in an array of N or N x 1. False for quantities, for several labels, and
 * for a class per pixel or token. With `isolated`, a fraction in N x 1 is an unknown class, and changes no other target.
 */
function hasClasses({ shape }: ArrayFile, range: ValueRange | undefined, settings: ReaderSettings): boolean {
  if (settings.predict !== 'class') return false
  if (shape.length === 1) return true
  return (
    !isFirstReading(settings) &&
    elementsPerSample({ shape: shape.slice(1) }) === 1 &&
    (settings.isolated === true || range?.isWhole !== false)
  )
}

async function labelsOf({ target }: LabelledArrays): Promise<string[]> {
  return textsOf(await target.readRows(allRows(target)), target.format)
}

/** The only flat array wins over one such as `label_train`. Stored runs depend on that order, so this is only a warning. */
function otherTargetFindings({ inputs, target }: LabelledArrays, settings: DataSettings): Finding[] {
  const isNamed = ({ name }: ArrayFile) => inputName(name, settings) === inputName(settings.target, settings)
  const named = isNamed(target) ? undefined : inputs.find(isNamed)
  if (named === undefined) return []
  const [taken, meant] = [printable(target.name, 80), printable(named.name, 80)]
  const text = `The target is "${taken}", and not "${meant}", because only it has one value for each sample. To learn "${meant}", save the parts as train.npz and test.npz, and name that array exactly as in data.target.`
  return [{ level: 'warning', text }]
}

async function surveyPart(
  arrays: LabelledArrays,
  { isClass, values }: { readonly isClass: boolean; readonly values: ArrayValues | undefined },
  settings: DataSettings,
  { isThorough = false }: LocalDataOptions,
): Promise<PartSurvey> {
  const findings = [
    ...otherTargetFindings(arrays, settings),
    ...notFiniteFindings(arrays.target, values, settings),
    ...(values && !isClass ? targetFindings(arrays.target, values.range, settings) : []),
    ...(values && settings.predict === 'number' ? scaleFindings(arrays.target, values.range, settings) : []),
  ]
  for (const array of usedArrays(arrays.inputs, settings).filter(({ format }) => format.kind === 'float')) {
    const scanned = await scanValues(array)
    findings.push(
      ...notFiniteFindings(array, scanned, settings),
      ...scaleFindings(array, scanned.range, settings),
    )
  }
  for (const array of usedArrays(arrays.inputs, settings))
    if (!holdsTexts(array)) findings.push(...(await missingCodeFindings(array)))
  const labels = nameLabels(isClass ? await labelsOf(arrays) : [], settings)
  return {
    findings: [...findings, ...labels.findings],
    samples: arrays.target.shape[0] ?? 0,
    classes: labels.classes,
    columns: [],
    unreadable: [],
    fingerprints: isThorough ? await fingerprintRows(arrays.inputs) : new Float64Array(),
  }
}

/**
 * Turns arrays into model inputs. Uses the arrays that `settings.inputs` names, or all arrays if that list is empty.
 *
 * @returns `inputs`, which has the name, type and shape of each input; and `readInputs`, which reads a batch of samples
 */
export function arrayInputs(
  arrays: readonly ArrayFile[],
  settings: DataSettings,
  facts: DataSummary,
): Pick<LabelledInputs, 'inputs' | 'readInputs'> {
  const wanted = usedArrays(arrays, settings)
  const readers = wanted.map((array) => {
    const name = inputName(array.name, settings)
    const spec: TensorSpec = { ...specOf(array), name, ...(scalesArrays(settings) && { type: 'float32' }) }
    const scale = scalesArrays(settings)
      ? inputScaler(name, spec.shape, facts)
      : (batch: BatchTensor) => batch
    return { spec, read: (indices: ArrayLike<number>) => readTensor(array, spec, indices).then(scale) }
  })
  return {
    inputs: readers.map(({ spec }) => spec),
    readInputs: (indices) => Promise.all(readers.map(({ read }) => read(indices))),
  }
}

function usedArrays(arrays: readonly ArrayFile[], settings: DataSettings): ArrayFile[] {
  const names = settings.inputs.map((name) => inputName(name, settings))
  return arrays.filter(({ name }) => names.length === 0 || names.includes(inputName(name, settings)))
}

async function datasetOf(
  arrays: LabelledArrays,
  { isClass, range }: { readonly isClass: boolean; readonly range: ValueRange | undefined },
  settings: DataSettings,
  facts: DataSummary,
): Promise<Dataset> {
  const { inputs, readInputs } = arrayInputs(arrays.inputs, settings, facts)
  const close = async () => {
    for (const array of [...arrays.inputs, arrays.target]) await array.close()
  }
  if (isClass) {
    const classes = [...classesOf(settings, facts)]
    const { labels } = nameLabels(await labelsOf(arrays), { ...settings, classes })
    return labelledDataset({ inputs, labels, readInputs, close }, settings.target, classes)
  }
  const { target } = arrays
  const scale = arrayTargetScale(settings, facts)
  const areLabels = settings.predict === 'class' && range?.isWhole && range.lowest >= 0
  const targetSpec: TargetSpec = {
    ...specOf(target),
    name: settings.target,
    ...(range && { range }),
    ...(areLabels && { lastLabel: Math.max(1, range.highest) }),
    ...(scale && { scale, type: 'float32' }),
  }
  const readTargets = async (indices: ArrayLike<number>) => {
    const batch = await readTensor(target, targetSpec, indices)
    return scale ? scaledBatch(batch, [scale]) : batch
  }
  return {
    size: target.shape[0] ?? 0,
    inputs,
    target: targetSpec,
    read: async (indices) => ({
      size: indices.length,
      inputs: await readInputs(indices),
      target: await readTargets(indices),
    }),
    readTargets,
    close,
  }
}

/** Describes the tensor for an array. Integers of every size become int32. All other numbers become float32. */
function specOf(array: ArrayFile): TensorSpec {
  const { name, format, shape, file } = array
  if (holdsTexts(array))
    throw dataError({ code: 'DATA_NPY_WRONG_TYPE', file, descr: `text, in the array ${name}` })
  return { name, type: format.kind === 'float' ? 'float32' : 'int32', shape: shape.slice(1) }
}

/** @throws DATA_BAD_ARRAYS where a number does not fit into int32 */
async function readTensor(
  array: ArrayFile,
  spec: TensorSpec,
  indices: ArrayLike<number>,
): Promise<BatchTensor> {
  const bytes = await array.readRows(indices)
  const tensor = emptyTensor(spec, indices.length)
  if (tensor.type === 'int64') throw new Error('no array is read as int64')
  if (tensor.type === 'int32' && array.format.bytes >= 4) {
    const exact = copyNumbers(bytes, array.format, new Float64Array(tensor.data.length))
    const large = exact.find((value) => value !== (value | 0))
    if (large !== undefined) {
      const reason = `${array.name} has the number ${large}, beyond 32 bits; store it as float32 or count from 0`
      throw dataError({ code: 'DATA_BAD_ARRAYS', path: array.file, reason })
    }
  }
  copyNumbers(bytes, array.format, tensor.data)
  return tensor
}
