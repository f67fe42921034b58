/** Takes the class of each picture from a table of file names. */
import { dirname, extname, posix, relative, sep } from 'node:path'
import type { DataSettings, ReaderSettings } from '../data-settings.ts'
import { dataError } from '../errors.ts'
import { inQuotes, listSome, warningFinding } from '../findings.ts'
import type { PartSurvey } from '../local-data.ts'
import { picturePattern } from '../parts/find-files.ts'
import { namesGroup, ungroupedFindings } from '../parts/groups.ts'
import { findingsOfPatients } from '../parts/patients.ts'
import { requireColumns } from '../parts/table-parts.ts'
import { isFirstReading, type Reading } from '../reading.ts'
import { findSplitColumn, hasRows, rowsOfPart, splitFindings } from '../tables/split-column.ts'
import { nameMatcher, spellingKey } from '../values/spelling.ts'
import { type Cell, type TableReader, textOf } from '../values/table-reader.ts'
import { classMatcher } from '../values/terms.ts'
import type { LabelledPicture, LabelledPictures } from './class-folders.ts'

/** Returns the picture that `name` means in the table file `table`. */
export type FindPicture = (name: string, table: string) => string | undefined

/**
 * Indexes pictures by name. For example, `cat/1.png` is found under `cat/1.png`, `cat/1`, `1.png` and `1`, and under a
 * path from another machine that ends with one of these. A name that several pictures have finds the one below the
 * table's folder, or none.
 */
export function pictureFinder(root: string, files: readonly string[], reading: Reading): FindPicture {
  const filesByName = new Map<string, string[]>()
  for (const file of files) {
    const parts = relative(root, file).split(sep)
    const paths = parts.map((_, depth) => parts.slice(depth).join('/'))
    for (const name of [...paths, ...paths.map((path) => path.slice(0, -extname(file).length))]) {
      if (!filesByName.has(name)) filesByName.set(name, [])
      filesByName.get(name)?.push(file)
    }
  }
  const only = (found: readonly string[] = []) => (found.length === 1 ? found[0] : undefined)
  const withoutDot = (name: string) => name.replaceAll('\\', '/').replace(/^\.\//, '')
  if (isFirstReading(reading)) return (name) => only(filesByName.get(withoutDot(name)))
  let findName: ReturnType<typeof nameMatcher> | undefined
  const filesNamed = (name: string) => {
    if (filesByName.has(name)) return filesByName.get(name)
    findName ??= nameMatcher([...filesByName.keys()])
    return filesByName.get(findName(name) ?? '')
  }
  return (name, table) => {
    const parts = posix.normalize(withoutDot(name)).split('/')
    for (const depth of parts.keys()) {
      const tail = parts.slice(depth).join('/')
      // `dog/1.png` must not find `cat/1.png`, so a shortened path must be the picture's whole path.
      const isWhole = (file: string) => relative(root, file).split(sep).length === parts.length - depth
      const found = filesNamed(tail)?.filter((file) => depth === 0 || isWhole(file)) ?? []
      if (found.length > 0)
        return only(found) ?? only(found.filter((file) => file.startsWith(dirname(table) + sep)))
    }
    return undefined
  }
}

/** Returns the column with the most names of existing pictures in the first rows; undefined if no column has one. */
export async function columnOfNames(
  table: TableReader,
  { target }: DataSettings,
  find: FindPicture,
): Promise<string | undefined> {
  const columns = table.columns.filter((column) => column !== target)
  for await (const block of table.blocks(columns, columns)) {
    const hits = columns.map(
      (_, i) => block.filter((row) => find(textOf(row[i]), table.file) !== undefined).length,
    )
    const most = Math.max(...hits)
    const best = columns.filter((_, i) => hits[i] === most && most > 0)
    // The row numbers 0, 1, 2 also look like the names of 0.png, 1.png and 2.png.
    const hasExtension = (column: string) =>
      block.some((row) => picturePattern.test(textOf(row[columns.indexOf(column)])))
    return best.find(hasExtension) ?? best.find((column) => !table.indexColumns?.includes(column)) ?? best[0]
  }
  return undefined
}

export interface ListedPictures extends LabelledPictures {
  /** The names in the table that match no picture. */
  readonly unreadable: PartSurvey['unreadable']
  /** The pictures that the table lists without a class, or without a patient if it needs one. */
  readonly unlabelled: readonly string[]
  /** The column with the names of the pictures. */
  readonly column: string
  /** With `isolated`: the pictures whose part a split column names. */
  readonly marked: ReadonlySet<string>
}

/**
 * Reads the file name and the class of each picture from a table. A split column marks test pictures.
 *
 * @throws DATA_COLUMN_MISSING, DATA_BAD_PICTURES, DATA_TABLE_BAD_ROW
 */
export async function labelByTable(
  table: TableReader,
  { root, find }: { readonly root: string; readonly find: FindPicture },
  settings: ReaderSettings,
): Promise<ListedPictures> {
  const { target, group, holdout, needsGroup, isolated } = settings
  requireColumns(table, group === undefined || holdout === 1 ? [target] : [target, group])
  const column = await columnOfNames(table, settings, find)
  if (column === undefined) {
    const reason = `no column of ${table.file} names images that are there; write their names as they are on the disk`
    throw dataError({ code: 'DATA_BAD_PICTURES', path: table.file, reason })
  }
  const split = isFirstReading(settings) ? undefined : await findSplitColumn(table, settings)
  const pictures: LabelledPicture[] = []
  const unreadable: { file: string; reason: string }[] = []
  const [unlabelled, ungrouped]: [string[], string[]] = [[], []]
  const marked = new Set<string>()
  const others = [group, split?.column].filter((name) => name !== undefined && table.columns.includes(name))
  const columns = [...new Set([column, target, ...others])].filter((name) => name !== undefined)
  const cellIn = (row: readonly Cell[], name: string | undefined) => row[columns.indexOf(name ?? '')]
  for await (const block of table.blocks(columns, columns))
    for (const row of block) {
      const [name, label] = row
      const file = name === undefined ? undefined : find(textOf(name), table.file)
      if (label === undefined) unlabelled.push(file ?? textOf(name ?? ''))
      else if (needsGroup && group !== undefined && !namesGroup(cellIn(row, group)))
        ungrouped.push(file ?? '')
      else if (file === undefined)
        unreadable.push({
          file: textOf(name ?? ''),
          reason: `${table.file} names it, but no image or more than one has that name`,
        })
      else {
        const owner = textOf(cellIn(row, group) ?? relative(root, file).replaceAll(sep, '/'))
        // a.png and A.png are two records.
        const key = isolated && group === undefined ? owner : spellingKey(owner)
        if (split?.isMarked?.(cellIn(row, split.column))) marked.add(file)
        pictures.push({
          file,
          label: textOf(label),
          isTest: split?.isTest(cellIn(row, split.column)) ?? false,
          key,
        })
      }
    }
  const missing = `${inQuotes(target)} is missing in ${unlabelled.length} rows of ${table.file}, which are left out. Fill it in if you can.`
  const warnings = [...(table.warnings?.() ?? []), ...(unlabelled.length > 0 ? [missing] : [])]
  const tested = split && rowsOfPart(table, split, 'test')
  const ofPatients =
    tested && (await hasRows(tested))
      ? await findingsOfPatients([rowsOfPart(table, split, 'train')], [tested], settings, column)
      : await findingsOfPatients([table], [], settings, column)
  const findings = [
    ...warnings.map(warningFinding),
    ...ungroupedFindings(group, ungrouped.length),
    ...splitFindings(table, split, settings),
    ...ofPatients,
  ]
  return { pictures, unreadable, unlabelled: [...unlabelled, ...ungrouped], column, marked, findings }
}

/**
 * Keeps each picture once, as a table with a row for each finding lists it several times. A picture is for testing if
 * any of its rows says so. It is left out if its rows give it different classes.
 */
export function withoutRepeats(listed: readonly LabelledPicture[], settings: DataSettings): LabelledPictures {
  if (isFirstReading(settings)) return { pictures: listed, findings: [] }
  const findClass = classMatcher(settings)
  const pictures: LabelledPicture[] = []
  const [repeated, conflicting]: [string[], string[]] = [[], []]
  for (const [file, rows] of Map.groupBy(listed, ({ file }) => file)) {
    const classes = rows.length === 1 ? [] : rows.map(({ label }) => findClass(label) ?? spellingKey(label))
    if (new Set(classes).size > 1) conflicting.push(file)
    else {
      pictures.push(...rows.toSorted((a, b) => Number(b.isTest) - Number(a.isTest)).slice(0, 1))
      if (rows.length > 1) repeated.push(file)
    }
  }
  const warnings = [
    repeated.length > 0 &&
      `${repeated.length} images are listed more than once, and count once: ${listSome(repeated)}. Remove the other rows.`,
    conflicting.length > 0 &&
      `${conflicting.length} images are left out, because they are listed with different classes: ${listSome(conflicting)}. Keep one row for each, or join the classes with data.merge.`,
  ]
  return { pictures, findings: warnings.flatMap((text) => (text ? warningFinding(text) : [])) }
}
