/** Finds the pictures of a directory, and their classes: from the names of folders, or from a table of file names. */
import { dirname, extname, relative, sep } from 'node:path'
import type { StoreOptions } from './byte-source.ts'
import { dataError } from './errors.ts'
import { type FoundFiles, findFiles, picturePattern } from './find-files.ts'
import type { PartSurvey } from './local-data.ts'
import { openTables } from './open-table.ts'
import { tablePattern } from './table-formats.ts'
import type { TableReader } from './table-reader.ts'
import { textOf } from './table-survey.ts'

export interface PictureFiles {
  readonly files: readonly string[]
  /** The class of each file. */
  readonly labels: readonly string[]
  /** Pictures that do not exist, although the data set's table of file names lists them. */
  readonly unreadable: PartSurvey['unreadable']
}

export interface FoundPictures {
  readonly train: PictureFiles
  readonly test?: PictureFiles
}

/**
 * Finds the pictures at `path`, and the class of each picture. Two layouts are understood:
 *
 * - One folder for each class: `cat/1.png`, `dog/2.png`.
 * - A table, such as `labels.csv`, that lists the file name and the class (column `target`) of each picture.
 *
 * A folder or table with a name such as `test` or `validation` holds test data. The rest is training data.
 *
 * @throws DATA_MISSING, DATA_BAD_PICTURES, DATA_COLUMN_MISSING, DATA_UNREADABLE, DATA_TABLE_*
 */
export async function findPictures(
  path: string,
  target: string,
  options: StoreOptions,
): Promise<FoundPictures> {
  const tables = await findFiles(path, tablePattern)
  const isTable = tables.train[0] === path
  const root = isTable ? dirname(path) : path
  const pictures = await findFiles(root, picturePattern)
  if (pictures.train.length === 0) {
    const remedy = 'put .png or .jpg files there, in a folder for each class'
    throw dataError({ code: 'DATA_MISSING', source: path, remedy })
  }
  if (tables.train.length === 0) return byFolder(root, pictures)
  const pathsByName = indexByName(root, [...pictures.train, ...pictures.test])
  const read = async (files: readonly string[]) => {
    const table = await openTables(files, options)
    try {
      return await byTable(table, target, pathsByName)
    } finally {
      await table.close()
    }
  }
  return { train: await read(tables.train), ...(tables.test.length > 0 && { test: await read(tables.test) }) }
}

/**
 * Labels each picture with a folder name. For example, `cat/1.png`, `train/cat/2.png` and `test/cat/3.png` all have the
 * class `cat`.
 */
function byFolder(root: string, { train, test }: FoundFiles): FoundPictures {
  const foldersOf = (file: string) => relative(root, file).split(sep).slice(0, -1)
  const classAt = (depth: number, files: readonly string[], remedy: string): PictureFiles => {
    const labels = files.map((file) => foldersOf(file)[depth] ?? '')
    const bare = labels.indexOf('')
    if (bare === -1) return { files, labels, unreadable: [] }
    const reason = `${files[bare]} lies in no folder with the name of its class; ${remedy}`
    throw dataError({ code: 'DATA_BAD_PICTURES', path: root, reason })
  }
  const move = 'move it, or add a table of file names and classes'
  const folders = train.map(foldersOf)
  const isTrainFolder = (name = '') => /^train(?:ing)?$/i.test(name)
  if (test.length === 0)
    return { train: classAt(folders.every(([first]) => isTrainFolder(first)) ? 1 : 0, train, move) }
  const tested = classAt(1, test, `${move}; if its folder is a class and no test data, rename the folder`)
  const classes = new Set(tested.labels)
  const isBesideTest = folders.some(
    ([first = '', ...inner]) =>
      !isTrainFolder(first) && (classes.has(first) || (first !== '' && inner.length === 0)),
  )
  return { train: classAt(isBesideTest ? 0 : 1, train, move), test: tested }
}

/**
 * Indexes the paths of pictures by name. For example, `cat/1.png` is found under `cat/1.png`, `cat/1`, `1.png` and `1`.
 * Names that match several pictures are left out.
 */
function indexByName(root: string, files: readonly string[]): ReadonlyMap<string, string> {
  const pathsByName = new Map<string, string>()
  const ambiguous = new Set<string>()
  for (const file of files) {
    const parts = relative(root, file).split(sep)
    const paths = parts.map((_, depth) => parts.slice(depth).join('/'))
    for (const name of [...paths, ...paths.map((path) => path.slice(0, -extname(file).length))]) {
      if (pathsByName.has(name)) ambiguous.add(name)
      pathsByName.set(name, file)
    }
  }
  for (const name of ambiguous) pathsByName.delete(name)
  return pathsByName
}

/**
 * Reads the file name and the class of each picture from a table. The classes are in the column `target`. The column of
 * file names is guessed from the first rows: it is the column with the most names of existing pictures.
 *
 * @param pathsByName the path of each existing picture, under each name that the table may use for it
 */
async function byTable(
  table: TableReader,
  target: string,
  pathsByName: ReadonlyMap<string, string>,
): Promise<PictureFiles> {
  if (!table.columns.includes(target))
    throw dataError({ code: 'DATA_COLUMN_MISSING', file: table.file, column: target, known: table.columns })
  const column = await columnOfNames(table, target, pathsByName)
  const files: string[] = []
  const labels: string[] = []
  const unreadable: { file: string; reason: string }[] = []
  for await (const block of table.blocks([column, target]))
    for (const [name, label] of block) {
      const file = name === undefined ? undefined : pathsByName.get(withoutDot(textOf(name)))
      if (label === undefined) continue
      if (file === undefined)
        unreadable.push({ file: textOf(name), reason: `${table.file} names it, but it is not there` })
      else {
        files.push(file)
        labels.push(textOf(label))
      }
    }
  return { files, labels, unreadable }
}

const withoutDot = (name: string) => name.replaceAll('\\', '/').replace(/^\.\//, '')

async function columnOfNames(
  table: TableReader,
  target: string,
  pathsByName: ReadonlyMap<string, string>,
): Promise<string> {
  const columns = table.columns.filter((column) => column !== target)
  for await (const block of table.blocks(columns)) {
    const hits = columns.map(
      (_, i) => block.filter((row) => pathsByName.has(withoutDot(textOf(row[i])))).length,
    )
    const most = Math.max(...hits)
    const column = columns[hits.indexOf(most)]
    if (most > 0 && column !== undefined) return column
    break
  }
  const reason = `no column of ${table.file} names pictures that are there; write their names as they are on the disk`
  throw dataError({ code: 'DATA_BAD_PICTURES', path: table.file, reason })
}
