/** Finds the pictures of a directory, and their classes: from the names of folders, or from a table of file names. */
import { dirname } from 'node:path'
import type { DataSettings, ReaderSettings } from '../data-settings.ts'
import { notIsolated } from '../errors.ts'
import { type Finding, inQuotes, listSome, warningFinding } from '../findings.ts'
import {
  type LabelledPicture,
  type LabelledPictures,
  labelByFirstReading,
  labelByFolder,
  placePictures,
} from '../folders/class-folders.ts'
import { type IsolatedPicture, labelByOwnPath, labelByOwnRow } from '../folders/isolated-pictures.ts'
import {
  columnOfNames,
  type FindPicture,
  type ListedPictures,
  labelByTable,
  pictureFinder,
  withoutRepeats,
} from '../folders/picture-table.ts'
import type { StoreOptions } from '../formats/byte-source.ts'
import { type PartSurvey, type Portion, portionOf } from '../local-data.ts'
import {
  divideFiles,
  type FoundFiles,
  findFiles,
  findingsOfOnlyTestData,
  findingsOfTestWords,
  listFiles,
  listTables,
  missingData,
  onlyTestData,
  picturePattern,
} from '../parts/find-files.ts'
import { sharedGroupFindings } from '../parts/groups.ts'
import { isFirstReading } from '../reading.ts'
import { openTables } from '../tables/open-table.ts'
import { plainTablePattern, tablePatternOf } from '../tables/table-formats.ts'

export interface PictureFiles {
  readonly files: readonly string[]
  /** The class of each file, as its folder or table spells it. */
  readonly labels: readonly string[]
  /** The key of each file. Files with the same key are held out together. */
  readonly keys: readonly string[]
  /** Pictures that do not exist, although the data set's table of file names lists them. */
  readonly unreadable: PartSurvey['unreadable']
}

export interface FoundPictures {
  readonly train: PictureFiles
  readonly test?: PictureFiles
  readonly findings: readonly Finding[]
  /** The files of the tables that list the pictures. */
  readonly tables: readonly string[]
  /** With `isolated`: how many training pictures have a path or a row that says `train`. */
  readonly marked?: Portion
}

interface Found extends LabelledPictures {
  readonly unreadable?: { readonly [Part in 'train' | 'test']: PartSurvey['unreadable'] }
}

const pictureRemedy = 'put .png or .jpg files there, in a folder for each class'
const tableRemedy = `it has a table, but the settings ask for images. To train on the table, set data.kind: table, and in a swarm file also task.data: own, because mnist always means images. Otherwise ${pictureRemedy}`

/**
 * Finds the pictures at `path`, and the class of each picture. Two layouts are understood:
 *
 * - One folder for each class: `cat/1.png`, `dog/2.png`.
 * - A table, such as `labels.csv`, that lists the file name and the class (column `target`) of each picture.
 *
 * A folder or table with a name such as `test` or `validation` holds test data, and so may a split column. The rest is
 * training data.
 *
 * @throws DATA_MISSING, DATA_BAD_PICTURES, DATA_COLUMN_MISSING, DATA_UNREADABLE, DATA_TABLE_*, DATA_NOT_ISOLATED
 */
export async function findPictures(
  path: string,
  settings: ReaderSettings,
  options: StoreOptions,
): Promise<FoundPictures> {
  const isPlainTable = !isFirstReading(settings) && plainTablePattern.test(path)
  const usual = await findFiles(path, isPlainTable ? plainTablePattern : tablePatternOf(settings), settings)
  const root = usual.train[0] === path ? dirname(path) : path
  const files = await listFiles(root, picturePattern, settings)
  if (files.length === 0) throw await missingData(root, usual.train.length > 0 ? tableRemedy : pictureRemedy)
  const found =
    usual.train.length > 0 || isFirstReading(settings) ? usual : await plainTables(root, settings, options)
  if (settings.isolated) {
    if (found !== usual && found.train.length > 0)
      throw notIsolated(
        root,
        'a text file may be the table of its images. Name that file in --dataset, or save it as a .csv file with commas between the cells',
      )
    return isolatedPictures({ root, files, tables: usual, isTableGiven: root !== path }, settings, options)
  }
  const unrelated =
    root === path && !isFirstReading(settings)
      ? await unrelatedTables({ root, files, tables: found }, settings, options)
      : []
  const isRelated = (file: string) => !unrelated.includes(file)
  const tables = { train: found.train.filter(isRelated), test: found.test.filter(isRelated) }
  const { pictures, unreadable, ...labelled }: Found =
    tables.train.length + tables.test.length > 0
      ? await byTables({ root, files, tables, isTableGiven: root !== path }, settings, options)
      : isFirstReading(settings)
        ? labelByFirstReading(root, await findFiles(root, picturePattern, settings))
        : labelByFolder(root, files, settings)
  const ignored = `These tables are left out, because they have neither file names of images nor a column ${inQuotes(settings.target)}: ${listSome(unrelated)}.`
  const findings = [...labelled.findings, ...(unrelated.length > 0 ? [warningFinding(ignored)] : [])]
  const [train, test] = [pictures.filter(({ isTest }) => !isTest), pictures.filter(({ isTest }) => isTest)]
  findings.push(
    ...findingsOfTestWords(
      root,
      train.map(({ file }) => file),
    ),
  )
  const absent = [...(unreadable?.train ?? []), ...(unreadable?.test ?? [])]
  // If all pictures look like test data, they are the training data.
  if (train.length + tables.test.length === 0 && test.length > 0)
    findings.push(...findingsOfOnlyTestData(settings))
  const used = [...tables.train, ...tables.test]
  if (tables.test.length === 0 ? train.length === 0 || test.length === 0 : pictures.length === 0)
    return { train: filesOf(pictures, absent), findings, tables: used }
  const parts = { train: filesOf(train, unreadable?.train), test: filesOf(test, unreadable?.test) }
  const { group } = settings
  const shared = group === undefined ? [] : sharedGroupFindings(group, parts.train.keys, parts.test.keys)
  return { ...parts, findings: [...findings, ...shared], tables: used }
}

/** With tables, each picture must be listed once. A new table or row would otherwise take pictures from other records. */
async function isolatedPictures(
  { root, files, tables, isTableGiven }: TabledFolder,
  settings: ReaderSettings,
  options: StoreOptions,
): Promise<FoundPictures> {
  const paths = [...tables.train, ...tables.test]
  const find = pictureFinder(root, paths.length > 0 ? files : [], settings)
  const lists = []
  for (const path of paths) {
    const table = await openTables([path], { ...options, ...settings, root })
    lists.push(await labelByOwnRow(table, { root, find }, settings).finally(() => table.close()))
  }
  const pictures: IsolatedPicture[] =
    paths.length > 0 ? lists.flatMap((list) => list.pictures) : labelByOwnPath(root, files, settings)
  const listed = new Set(pictures.map(({ file }) => file))
  const unlabelled = new Set(lists.flatMap((list) => list.unlabelled))
  if (listed.size < pictures.length || [...unlabelled].some((file) => listed.has(file)))
    throw notIsolated(root, 'some images are listed more than once. Keep one row for each')
  const unlisted = files.filter((file) => !listed.has(file) && !unlabelled.has(file))
  if (unlisted.length > 0 && !isTableGiven)
    throw notIsolated(
      root,
      `no table lists ${unlisted.length} of its images. Remove them, or name the table in --dataset`,
    )
  const { train = [], test = [] } = Object.groupBy(pictures, ({ isTest }) => (isTest ? 'test' : 'train'))
  if (train.length === 0 && test.length > 0) throw onlyTestData(root)
  const { group } = settings
  const parts = { train: filesOf(train), test: filesOf(test) }
  return {
    ...(test.length > 0 ? parts : { train: parts.train }),
    marked: portionOf(train.map(({ isMarked }) => isMarked)),
    tables: paths,
    findings: [
      ...lists.flatMap(({ findings }) => findings),
      ...findingsOfUnlisted(unlisted),
      ...findingsOfTestWords(root, parts.train.files),
      ...(group === undefined ? [] : sharedGroupFindings(group, parts.train.keys, parts.test.keys)),
    ],
  }
}

function findingsOfUnlisted(files: readonly string[]): Finding[] {
  const text = `${files.length} images are left out, because no table lists them: ${listSome(files)}. Add them to the table if they are samples.`
  return files.length > 0 ? [warningFinding(text)] : []
}

function filesOf(
  pictures: readonly LabelledPicture[],
  unreadable: PartSurvey['unreadable'] = [],
): PictureFiles {
  return {
    files: pictures.map(({ file }) => file),
    labels: pictures.map(({ label }) => label),
    keys: pictures.map(({ key }) => key),
    unreadable,
  }
}

interface TabledFolder {
  readonly root: string
  /** All pictures below `root`. */
  readonly files: readonly string[]
  readonly tables: FoundFiles
  /** Whether the user named the table itself, and not its folder. */
  readonly isTableGiven: boolean
}

/** A folder with more text files than this has one for each picture, such as a report. */
const maxPlainTables = 10

/** Returns the files such as `labels.txt` that are tables with the column of classes. */
async function plainTables(root: string, settings: DataSettings, options: StoreOptions): Promise<FoundFiles> {
  const files = await listTables(root)
  const tables: string[] = []
  for (const file of files.length > maxPlainTables ? [] : files) {
    // The check names the files that are not read.
    const table = await openTables([file], { ...options, ...settings, root }).catch(() => undefined)
    if (table?.columns.includes(settings.target) && table.columns.length > 1) tables.push(file)
    await table?.close()
  }
  return divideFiles(root, tables, settings)
}

/** Returns the tables that label no pictures, such as a list of scanners. */
async function unrelatedTables(
  { root, files, tables }: Omit<TabledFolder, 'isTableGiven'>,
  settings: DataSettings,
  options: StoreOptions,
): Promise<string[]> {
  const unrelated: string[] = []
  let find: FindPicture | undefined
  for (const file of [...tables.train, ...tables.test]) {
    const table = await openTables([file], { ...options, ...settings, root })
    try {
      if (table.columns.includes(settings.target)) continue
      find ??= pictureFinder(root, files, settings)
      if ((await columnOfNames(table, settings, find)) === undefined) unrelated.push(file)
    } finally {
      await table.close()
    }
  }
  return unrelated
}

async function byTables(
  { root, files, tables, isTableGiven }: TabledFolder,
  settings: DataSettings,
  options: StoreOptions,
): Promise<Found> {
  const isFirst = isFirstReading(settings)
  const find = pictureFinder(root, files, settings)
  const read = async (paths: readonly string[]) => {
    const lists: ListedPictures[] = []
    // Reading 1 looks for the column of names once, in all tables together.
    for (const group of isFirst && paths.length > 0 ? [paths] : paths.map((path) => [path])) {
      const table = await openTables(group, { ...options, ...settings, root })
      lists.push(await labelByTable(table, { root, find }, settings).finally(() => table.close()))
    }
    return lists
  }
  const [train, test] = [await read(tables.train), await read(tables.test)]
  const placed = isFirst ? [] : placePictures(root, files, settings)
  const inTestFolder = new Set(placed.filter(({ part }) => part === 'test').map(({ file }) => file))
  const trainListed = train.flatMap(({ pictures }) => pictures)
  const testListed = test.flatMap(({ pictures }) => pictures)
  const testFiles = new Set(isFirst ? [] : testListed.map(({ file }) => file))
  const listed = [
    // A table of all pictures may lie beside a table of the test pictures.
    ...trainListed
      .filter(({ file }) => !testFiles.has(file))
      .map((picture) => ({ ...picture, isTest: picture.isTest || inTestFolder.has(picture.file) })),
    ...testListed.map((picture) => ({ ...picture, isTest: true })),
  ]
  const lists = [...train, ...test]
  const named = new Set([...listed.map(({ file }) => file), ...lists.flatMap(({ unlabelled }) => unlabelled)])
  const unlisted = files.filter((file) => !named.has(file))
  const findings = lists.flatMap((list) => list.findings)
  const unreadable = {
    train: train.flatMap((list) => list.unreadable),
    test: test.flatMap((list) => list.unreadable),
  }
  // Only the test pictures have a table, and the training pictures lie in the folders of their classes.
  const others = unlisted.filter((file) => !inTestFolder.has(file))
  const isByFolder =
    !isTableGiven && others.length > 0 && listed.length > 0 && listed.every(({ isTest }) => isTest)
  const byFolder = isByFolder && !isFirst ? labelByFolder(root, others, settings) : undefined
  const leftOut = byFolder ? unlisted.filter((file) => inTestFolder.has(file)) : unlisted
  findings.push(...findingsOfUnlisted(leftOut))
  const once = withoutRepeats(listed, settings)
  return {
    pictures: [...(byFolder?.pictures ?? []), ...once.pictures],
    findings: [...findings, ...once.findings, ...(byFolder?.findings ?? [])],
    unreadable,
  }
}
