/**
 * Finds the arrays of a data set: one or more arrays of inputs, and one array of targets. The test data can have arrays
 * of their own.
 */

import { dirname } from 'node:path'
import type { DataSettings } from '../data-settings.ts'
import { dataError, notIsolated } from '../errors.ts'
import type { Finding } from '../findings.ts'
import { listSome } from '../findings.ts'
import { type ArrayFile, joinRows, openArrays } from '../formats/array-file.ts'
import type { StoreOptions } from '../formats/byte-source.ts'
import { type Portion, portionOf } from '../local-data.ts'
import {
  arrayPattern,
  type FoundFiles,
  findingsOfTestWords,
  partOfPath,
  requireFiles,
} from '../parts/find-files.ts'
import { isFirstReading, type Reading } from '../reading.ts'
import { isTestName, partInName, partNamed } from '../values/part-names.ts'

export interface LabelledArrays {
  readonly inputs: readonly ArrayFile[]
  readonly target: ArrayFile
}

export interface FoundArrays {
  readonly train: LabelledArrays
  readonly test?: LabelledArrays
  /** How many training arrays have a path or a name that says `train`. */
  readonly marked: Portion
  readonly findings: readonly Finding[]
  close(): Promise<void>
}

/** Leaves out a `.gz` file beside its unpacked copy. torchvision keeps both. */
async function requireArrayFiles(path: string, reading: Reading): Promise<FoundFiles> {
  const { train, test } = await requireFiles(path, arrayPattern, 'put .npy, .npz or IDX files there', reading)
  const copies = new Set([...train, ...test].map((file) => `${file}.gz`))
  const isNoCopy = (file: string) => !copies.has(file)
  return { train: train.filter(isNoCopy), test: test.filter(isNoCopy) }
}

/**
 * Finds the arrays at `path`, which is a file or a directory.
 * - Test data are recognised by the name of the array or file, such as `x_test` or `t10k-images-idx3-ubyte`.
 * - The values to predict are in the array that `target` names, or else in the only array of N or N x 1.
 *
 * @throws DATA_MISSING, DATA_BAD_ARRAYS, and what `openArrays` throws
 */
export async function findArrays(
  path: string,
  { target, holdout }: Pick<DataSettings, 'target' | 'holdout'>,
  options: StoreOptions & Reading,
): Promise<FoundArrays> {
  const found = await requireArrayFiles(path, options)
  const opened: ArrayFile[] = []
  const close = async () => {
    for (const array of opened) await array.close()
  }
  try {
    const parts: { readonly train: ArrayFile[]; readonly test: ArrayFile[] } = { train: [], test: [] }
    for (const part of ['train', 'test'] as const)
      for (const file of found[part]) {
        const arrays = await openArrays(file, options)
        opened.push(...arrays)
        for (const array of arrays) parts[isTestName(array.name, options) ? 'test' : part].push(array)
      }
    if (holdout === 1 && parts.train.length === 0) parts.train.push(...parts.test.splice(0))
    const train = matched(joinFiles(parts.train, options), target, path, options)
    const isMarked = ({ name, file }: ArrayFile) =>
      [partInName(name), partOfPath(path, file)].includes('train')
    return {
      train,
      findings: findingsOfTestWords(path, [...new Set(parts.train.map(({ file }) => file))]),
      marked: portionOf(parts.train.map(isMarked)),
      ...(parts.test.length > 0 && { test: matched(joinParts(parts.test, options), target, path, options) }),
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

/**
 * Opens the input arrays at `path`, for predictions. Skips arrays that look like targets:
 * - the array named `target`;
 * - arrays of N x 1 with a name such as `y` or `train_labels`;
 * - one-dimensional arrays, unless there are no others.
 *
 * Returns training and test data, and files with arrays of the same name, as separate lists. All arrays of a list have the same number of rows.
 *
 * @throws DATA_MISSING, DATA_BAD_ARRAYS, and what `openArrays` throws
 */
export async function findInputArrays(
  path: string,
  target: string,
  options: StoreOptions & Reading,
): Promise<ArrayFile[][]> {
  const { train, test } = await requireArrayFiles(path, options)
  const arrays: ArrayFile[] = []
  let parts: ArrayFile[][] = []
  try {
    for (const file of [...train, ...test]) arrays.push(...(await openArrays(file, options)))
    parts = groupInputs(arrays, target, test, path, options)
    return parts
  } finally {
    const returned = new Set(parts.flat())
    for (const array of arrays) if (!returned.has(array)) await array.close()
  }
}

function groupInputs(
  arrays: readonly ArrayFile[],
  target: string,
  testFiles: readonly string[],
  path: string,
  reading: Reading,
): ArrayFile[][] {
  const others = arrays.filter(
    (array) =>
      array.name !== target &&
      inputName(array.name, reading) !== target &&
      !(isColumn(array) && labelName.test(array.name)),
  )
  const rows = others.filter(({ shape }) => shape.length > 1)
  const inputs = rows.length > 0 ? rows : others
  // Archives or folders with arrays of the same name have different samples.
  const areShards = new Set(inputs.map(({ name }) => name)).size < inputs.length
  const parts = [
    ...Map.groupBy(inputs, ({ name, file }) => {
      const part = testWords(name, reading) || isTestName(name, reading) || testFiles.includes(file)
      return areShards ? `${/\.npz$/i.test(file) ? file : dirname(file)} ${part}` : part
    }).values(),
  ]
  for (const part of parts)
    if (part.some(({ shape }) => shape[0] !== part[0]?.shape[0])) {
      const shapes = part.map(({ name, shape }) => `${name} (${shape.join(', ')})`).join('; ')
      const reason = `its arrays do not have the same number of rows: ${shapes}; take all from one data set`
      throw dataError({ code: 'DATA_BAD_ARRAYS', path, reason })
    }
  return parts
}

/** Removes words such as "train" and "test" from an array's name: `x_train` and `test_x` both become `x`. */
export function inputName(array: string, settings: Reading): string {
  const isTrain = (word: string) =>
    isFirstReading(settings) ? word === 'train' : partNamed(word) === 'train'
  const words = array.split('_').filter((word) => !isTrain(word) && !isTestName(word, settings))
  return words.join('_') || array
}

const testWords = (array: string, reading: Reading) =>
  `${array.split('_').filter((word) => isTestName(word, reading))}`

/** Joins the arrays that have the same name in several files, such as one `.npz` file for each year. */
function joinFiles(arrays: readonly ArrayFile[], reading: Reading): ArrayFile[] {
  return isFirstReading(reading) ? [...arrays] : joinArrays(arrays, (name) => name, reading)
}

/** Joins the arrays for which `nameOf` gives the same name. @throws DATA_BAD_ARRAYS */
function joinArrays(
  arrays: readonly ArrayFile[],
  nameOf: (name: string) => string,
  { isolated }: Reading,
): ArrayFile[] {
  // NumPy calls the first unnamed array of every archive arr_0, so only its shape tells inputs from labels.
  const groups = Map.groupBy(arrays, ({ name, shape }) =>
    /^arr_\d+$/.test(name) ? `${name} [${shape.slice(1)}]` : nameOf(name),
  )
  requireEqualParts(groups)
  if (isolated) requireSameSources([...groups.values()])
  return [...groups].map(([name, group]) => {
    const joined = joinRows(group)
    if (joined !== undefined) return joined
    const found = group.map(
      ({ file, shape, format }) => `${format.kind}${8 * format.bytes} (${shape.join(', ')}) in ${file}`,
    )
    const reason = `the parts of "${name}" differ in their type or shape: ${listSome(found)}; save them alike, or as one array`
    throw dataError({ code: 'DATA_BAD_ARRAYS', path: group[0]?.file ?? '', reason })
  })
}

/** Parts are joined in the order of their paths. A new part must not come before one array's parts and after another's. */
function requireSameSources(groups: readonly (readonly ArrayFile[])[]): void {
  const sourceOf = ({ file, shape }: ArrayFile) => [/\.npz$/i.test(file) ? file : dirname(file), shape[0]]
  const joined = groups.find(({ length }) => length > 1)
  if (joined !== undefined && new Set(groups.map((group) => JSON.stringify(group.map(sourceOf)))).size > 1)
    throw notIsolated(
      joined[0]?.file ?? '',
      'its arrays are continued in other files, but not all in the same ones. Save the inputs and targets of each part in one .npz file',
    )
}

/** Equal totals would hide that the labels of one file have slipped against its inputs. */
function requireEqualParts(groups: ReadonlyMap<string, readonly ArrayFile[]>): void {
  const rowsOf = (group: readonly ArrayFile[]) => group.map(({ shape }) => shape[0]).join(' + ')
  for (const [parts, alike] of Map.groupBy(groups, ([, group]) => group.length)) {
    if (parts === 1 || new Set(alike.map(([, group]) => rowsOf(group))).size === 1) continue
    const found = alike.map(([name, group]) => `${name} (${rowsOf(group)})`).join('; ')
    const reason = `the parts of its arrays do not have the same number of rows: ${found}; take each file's inputs and labels from one data set`
    throw dataError({ code: 'DATA_BAD_ARRAYS', path: alike[0]?.[1][0]?.file ?? '', reason })
  }
}

/** Joins the arrays of several test sets, such as MedMNIST's `val_images` and `test_images`. */
function joinParts(arrays: readonly ArrayFile[], reading: Reading): ArrayFile[] {
  if (isFirstReading(reading)) return [...arrays]
  const sorted = arrays.toSorted((a, b) =>
    testWords(a.name, reading).localeCompare(testWords(b.name, reading), 'en'),
  )
  return joinArrays(sorted, (name) => inputName(name, reading), reading)
}

const labelName = /(?:^|_)(?:y|labels?|targets?)(?:_|$)/i

const isColumn = ({ shape }: ArrayFile) => shape.length === 2 && shape[1] === 1

function matched(
  arrays: readonly ArrayFile[],
  target: string,
  path: string,
  reading: Reading,
): LabelledArrays {
  const refuse = (reason: string) => dataError({ code: 'DATA_BAD_ARRAYS', path, reason })
  const shapes = arrays.map(({ name, shape }) => `${name} (${shape.join(', ')})`).join('; ')
  const flat = arrays.filter(({ shape }) => shape.length === 1)
  const single = flat.length > 0 ? flat : arrays.filter(isColumn)
  const found =
    arrays.find(({ name }) => name === target) ??
    (single.length === 1 ? single[0] : arrays.find(({ name }) => inputName(name, reading) === target))
  if (found === undefined) throw refuse(`none of its arrays is the target: ${shapes}; name one "${target}"`)
  const inputs = arrays.filter((array) => array !== found && array.shape.length > 0)
  if (inputs.length === 0) throw refuse(`it has no array of inputs, only ${shapes}; add one`)
  if (inputs.some(({ shape }) => shape[0] !== found.shape[0]))
    throw refuse(`its arrays do not have the same number of rows: ${shapes}; take all from one data set`)
  // The first file would otherwise decide the order.
  if (reading.isolated)
    inputs.sort((a, b) => (inputName(a.name, reading) < inputName(b.name, reading) ? -1 : 1))
  return { inputs, target: found }
}
