/** Finds the data files of a directory, and divides them into training and test data. */
import { stat } from 'node:fs/promises'
import { basename, relative, resolve, sep } from 'node:path'
import { walkFolder } from '../../util/walk-folder.ts'
import type { DataSettings } from '../data-settings.ts'
import { dataError, notIsolated, printableReason } from '../errors.ts'
import { type Finding, listSome, loggable, refusalFinding, warningFinding } from '../findings.ts'
import { medicalRemedy } from '../formats/medical-formats.ts'
import { isFirstReading, type Reading } from '../reading.ts'
import { missingTableRemedy, plainTablePattern, tablePatternOf } from '../tables/table-formats.ts'
import {
  type DataPart,
  hasTestWord,
  isExternalName,
  isSplitName,
  isTestName,
  marksTestDataClearly,
  partInName,
} from '../values/part-names.ts'

export interface FoundFiles {
  readonly train: readonly string[]
  /** Files with a word such as test, validation or holdout in their name, or in the name of their folder. */
  readonly test: readonly string[]
}

export const arrayPattern = /\.(?:npy|npz)$|idx\d+[-_.]ubyte(?:\.gz)?$|\.idx\d*(?:\.gz)?$/i
export const picturePattern = /\.(?:png|jpe?g|webp|gif|tiff?)$/i
export const textPattern = /\.(?:txt|text|md)(?:\.gz)?$/i

/** Files that describe a data set, and those that Windows and Spark leave beside it. */
const noDataPattern = /^(?:readme|licen[cs]e|thumbs\.db$|desktop\.ini$|_SUCCESS$|_(?:common_)?metadata$)/i

/**
 * Maximum number of files in a directory. With more files, the path is probably a mistake, such as the root of a disk.
 */
const maxFiles = 20_000_000

/**
 * Returns the files at `path` whose names match `pattern`. If `path` is a directory, its folders are searched too.
 * Hidden files and folders, Office's lock files and `__MACOSX` are left out.
 *
 * @throws DATA_UNREADABLE
 */
export async function listFiles(path: string, pattern: RegExp, reading: Reading = {}): Promise<string[]> {
  const files: string[] = []
  const isFirst = isFirstReading(reading)
  try {
    if ((await stat(path)).isFile()) return pattern.test(path) ? [path] : []
    let folders = 0
    for await (const entry of walkFolder(path, { followsLinks: !isFirst, skipsHidden: true })) {
      if (!isFirst && /^~\$|^__MACOSX$/.test(entry.name)) entry.skip()
      else if (entry.kind === 'folder') folders += 1
      else if (pattern.test(entry.name)) files.push(entry.path)
      if (files.length + folders > maxFiles) throw new Error(`it has more than ${maxFiles} files`)
    }
    return files
  } catch (cause) {
    throw dataError({ code: 'DATA_UNREADABLE', file: path, reason: printableReason(cause) }, { cause })
  }
}

/** Returns the names that lead from `root` to each file, without the folders that all files share. */
export function namesBelow(root: string, files: readonly string[]): string[][] {
  const paths = files.map((file) => relative(root, file).split(sep))
  const isShared = (depth: number) =>
    paths.every((names) => depth < names.length - 1 && names[depth] === paths[0]?.[depth])
  let shared = 0
  while (paths.length > 0 && isShared(shared)) shared += 1
  return paths.map((names) => names.slice(shared))
}

/** A partition such as `result=valid` is named after a value, which marks no part. */
function partOfFolderOrFile(name: string): DataPart | undefined {
  if (/^dev\./i.test(name)) return 'test'
  const [, column] = /^([^=]+)=/.exec(name) ?? []
  return column === undefined || isSplitName(column) ? partInName(name) : undefined
}

const outermostPart = (names: readonly string[]) => names.map(partOfFolderOrFile).find(Boolean)

/** Returns the part that the whole path of `file` below `root` marks, whichever other files there are. */
export const partOfPath = (root: string, file: string): DataPart | undefined =>
  outermostPart(relative(root, file).split(sep))

/** Divides `files` by the outermost name on their path that marks a part. @throws DATA_NOT_ISOLATED */
export function divideFiles(root: string, files: readonly string[], reading: Reading): FoundFiles {
  const areTest = isFirstReading(reading)
    ? files.map((file) => isTestName(relative(root, file).split(sep)[0] ?? '', reading))
    : reading.isolated
      ? files.map((file) => partOfPath(root, file) === 'test')
      : namesBelow(root, files).map((names) => outermostPart(names) === 'test')
  if (reading.isolated && files.length > 0 && !areTest.includes(false)) throw onlyTestData(root)
  // If all files look like test data, they are the training data.
  if (!areTest.includes(false)) return { train: files, test: [] }
  return { train: files.filter((_, i) => !areTest[i]), test: files.filter((_, i) => areTest[i]) }
}

/** Returns the error for a private member whose samples are all marked for testing. */
export const onlyTestData = (root: string): Error =>
  notIsolated(
    root,
    'all its samples are marked for testing. Remove words such as test from their paths or columns',
  )

export const trainsOnTestData =
  'All samples are named or marked as test data, and they are trained on, because there are no others. To keep them for testing, add training data, or join with --evaluate-only. Otherwise remove words such as test from their paths or columns.'

/** The warning for a member without privacy whose samples are all marked so. It trains on them, unless all are held out. */
export const findingsOfOnlyTestData = ({ holdout }: Pick<DataSettings, 'holdout'>): Finding[] =>
  holdout === 1 ? [] : [loggable(warningFinding(trainsOnTestData))]

/** The warning for more test than training samples. */
export function findingOfMostlyTestData(root: string, files: readonly string[], reading: Reading): Finding {
  const { test } = divideFiles(root, files, { ...reading, isolated: false })
  const named = test.length > 0 ? `: ${listSome(test.map((file) => relative(root, file)))}` : ''
  const text = (examples: string) =>
    `Most samples are not trained on, because they are named or marked as test data${examples}. If that is not intended, remove words such as test from their paths or columns.`
  return loggable(warningFinding(text(named)), text(''))
}

/** Refuses a name such as `blood_tests.csv`, which may or may not mark test data. */
export function findingsOfDoubtfulNames(root: string, files: readonly string[], reading: Reading): Finding[] {
  const paths = namesBelow(root, files)
  const { test = [], train = [] } = Object.groupBy(paths, (names) => outermostPart(names) ?? 'train')
  const trained = [...new Set(train.flat())]
  const doubtful = [...new Set(test.flatMap((names) => names.find(partOfFolderOrFile) ?? []))].filter(
    (name) => isTestName(name, reading) && !marksTestDataClearly(name, trained),
  )
  if (doubtful.length === 0 || train.length === 0) return []
  const text = (examples: string) =>
    `It is unclear whether some files are test data, because their names only contain a word such as test${examples}. Move test data into a folder test. Rename other files without that word.`
  return [loggable(refusalFinding(text(`: ${listSome(doubtful)}`)), text(''))]
}

/** Refuses to train on a file or folder such as `external.csv` beside others. */
export function findingsOfExternalNames(root: string, files: readonly string[]): Finding[] {
  const trained = namesBelow(root, files).filter((names) => outermostPart(names) === undefined)
  const external = [...new Set(trained.flatMap((names) => names.slice(0, 1).filter(isExternalName)))]
  if (external.length === 0 || files.length === 1) return []
  const text = (examples: string) =>
    `It is unclear whether some files are test data, because they are named external${examples}. Move test data into a folder test. Rename other files without that word.`
  return [loggable(refusalFinding(text(`: ${listSome(external)}`)), text(''))]
}

/** Whether all `files` are named as test data. The name of `root` counts too, unless a name below it says `train`. */
export const areTestFiles = (root: string, files: readonly string[]): boolean =>
  files.length > 0 &&
  files.every((file) => (partOfPath(root, file) ?? partOfFolderOrFile(basename(resolve(root)))) === 'test')

/** Warns of training files whose path also speaks of testing, such as `training_data/test.csv` or `cat/test_1.png`. */
export function findingsOfTestWords(root: string, train: readonly string[]): Finding[] {
  const paths = namesBelow(root, train).map((names) => names.join('/'))
  // A partition such as `result=valid` is named after a value. `ICUTest` and `Xtest` are two words each.
  const gaps = /=[^/]*|(?=\p{Lu}\p{Ll})|(?<=(?<!\p{L})[XYxy])/gu
  const doubtful = paths.filter((path) => hasTestWord(path.replaceAll(gaps, ' ')))
  if (doubtful.length === 0 || doubtful.length === paths.length) return []
  return [
    warningFinding(
      `These files are trained on, although their paths suggest test data: ${listSome(doubtful)}. If they are test data, move them into a folder test at the top of the data set.`,
    ),
  ]
}

/**
 * Like `listFiles`, but divides the files into training and test data.
 *
 * @throws DATA_UNREADABLE
 */
export async function findFiles(path: string, pattern: RegExp, reading: Reading = {}): Promise<FoundFiles> {
  return divideFiles(path, await listFiles(path, pattern, reading), reading)
}

/**
 * Like `findFiles`, but requires training data.
 *
 * @throws what `findFiles` throws, and DATA_MISSING with `remedy` if there is no file to train on
 */
export async function requireFiles(
  path: string,
  pattern: RegExp,
  remedy: string,
  reading: Reading = {},
): Promise<FoundFiles> {
  const found = await findFiles(path, pattern, reading)
  if (found.train.length === 0) throw await missingData(path, remedy)
  return found
}

/** Returns the error DATA_MISSING with `remedy`, or with the remedy for medical volumes if `path` has any. */
export async function missingData(path: string, remedy: string): Promise<Error> {
  const medical = await medicalRemedy(await listFiles(path, /./))
  return dataError({ code: 'DATA_MISSING', source: path, remedy: medical ?? remedy })
}

/** Returns the tables at `path`. Files such as `.txt` and `.data` count only where there is no other table. */
export async function listTables(path: string, reading: Reading = {}): Promise<string[]> {
  const tables = await listFiles(path, tablePatternOf(reading), reading)
  if (tables.length > 0 || isFirstReading(reading)) return tables
  return (await listFiles(path, plainTablePattern)).filter((file) => !noDataPattern.test(basename(file)))
}

/** @throws DATA_UNREADABLE, DATA_MISSING, DATA_NOT_ISOLATED */
export async function requireTables(path: string, reading: Reading): Promise<FoundFiles> {
  const files = await listTables(path, reading)
  if (files.length === 0) throw dataError({ code: 'DATA_MISSING', source: path, remedy: missingTableRemedy })
  if (reading.isolated && files.some((file) => file !== path && !tablePatternOf(reading).test(file)))
    throw notIsolated(
      path,
      'its tables would be ignored once a .csv file is added. Name one file in --dataset, or save them as .csv files with commas between the cells',
    )
  return divideFiles(path, files, reading)
}

/**
 * Divides the files at `path` by whether their extensions belong to the kind of data. README and licence files are not
 * listed.
 *
 * @throws DATA_UNREADABLE
 */
export async function sortFiles(
  path: string,
  settings: DataSettings,
): Promise<{ read?: string[]; ignored?: string[] }> {
  const patterns = {
    // Pictures may come with a table of their labels.
    images: [picturePattern, arrayPattern, tablePatternOf(settings)],
    table: [],
    text: [textPattern],
    arrays: [arrayPattern],
  }[settings.kind]
  const tables = new Set(settings.kind === 'table' ? await listTables(path, settings) : [])
  const isRead = (file: string) =>
    tables.has(file) || patterns.some((pattern) => pattern.test(basename(file)))
  const files = (await listFiles(path, /./, settings)).filter((file) => !noDataPattern.test(basename(file)))
  return Object.groupBy(files, (file) => (isRead(file) ? 'read' : 'ignored'))
}
