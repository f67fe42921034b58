/** Labels pictures in a private swarm: by each picture's own path, or by its own row of a table. */
import { relative, sep } from 'node:path'
import type { ReaderSettings } from '../data-settings.ts'
import { dataError, notIsolated } from '../errors.ts'
import { partOfPath } from '../parts/find-files.ts'
import { namesGroup } from '../parts/groups.ts'
import { type DataPart, partInName, partNamed } from '../values/part-names.ts'
import { spellingKey } from '../values/spelling.ts'
import { type TableReader, textOf } from '../values/table-reader.ts'
import { classMatcher } from '../values/terms.ts'
import { isImagesFolder, type LabelledPicture, masksAmong, type PlacedPicture } from './class-folders.ts'
import { type FindPicture, type ListedPictures, labelByTable } from './picture-table.ts'

export interface IsolatedPicture extends LabelledPicture {
  /** Whether its path or its row says that it is for training. */
  readonly isMarked: boolean
}

/** Returns a function that finds a picture's part. The outermost folder marks it by any word, others by their whole name. */
function picturePlacer(root: string, settings: ReaderSettings): (file: string) => PlacedPicture {
  const findClass = classMatcher(settings)
  const partOf = (name: string, depth: number): DataPart | undefined =>
    findClass(name) === undefined ? (depth === 0 ? partInName : partNamed)(name) : undefined
  return (file) => {
    const folders = relative(root, file).split(sep).slice(0, -1)
    const parts = folders.map(partOf)
    const at = parts.findIndex(Boolean)
    return { file, part: parts[at], folders: folders.filter((_, depth) => depth !== at) }
  }
}

/**
 * A picture's class is the outermost folder that `data.classes` lists. Its patient is the outermost other folder.
 *
 * @throws DATA_BAD_PICTURES, DATA_NOT_ISOLATED
 */
export function labelByOwnPath(
  root: string,
  files: readonly string[],
  settings: ReaderSettings,
): IsolatedPicture[] {
  const refuse = (reason: string) => dataError({ code: 'DATA_BAD_PICTURES', path: root, reason })
  if (masksAmong(root, files).size > 0)
    throw notIsolated(
      root,
      'some images look like the masks of others. Remove them, or rename them if they are samples',
    )
  const findClass = classMatcher(settings)
  const pictures = files.map(picturePlacer(root, settings)).map(({ file, part, folders }) => {
    const listed = folders.find((name) => findClass(name) !== undefined)
    const label = listed ?? folders[0]
    if (label === undefined)
      throw refuse(
        `${file} is not in a folder named after its class; move it, or add a table of file names and classes`,
      )
    const owner = folders.find((name) => name !== listed && !isImagesFolder(name))
    if (settings.group !== undefined && (owner === undefined || !namesGroup(owner)))
      throw refuse(
        `data.group is set, but ${file} is not in a folder for its patient; use folders such as CLASS/PATIENT, or a table with that column`,
      )
    const key =
      settings.group === undefined ? relative(root, file).replaceAll(sep, '/') : spellingKey(owner ?? '')
    return { file, label, key, isTest: part === 'test', isMarked: part === 'train' }
  })
  if (pictures.length > 1 && new Set(pictures.map(({ key }) => key)).size === 1)
    throw notIsolated(
      root,
      'all images lie in one folder, which counts as their patient. If the folders of the classes are inside it, name it in --dataset. Otherwise use folders such as CLASS/PATIENT',
    )
  return pictures
}

/**
 * Like `labelByTable`, but requires that each row names a picture, and that no other column names other pictures. One
 * more picture or row can then not change which picture a row means.
 *
 * @throws DATA_NOT_ISOLATED, and the errors of `labelByTable`
 */
export async function labelByOwnRow(
  table: TableReader,
  pictures: { readonly root: string; readonly find: FindPicture },
  settings: ReaderSettings,
): Promise<Omit<ListedPictures, 'pictures'> & { readonly pictures: readonly IsolatedPicture[] }> {
  const { root, find } = pictures
  const listed = await labelByTable(table, pictures, settings)
  if (listed.unreadable.length > 0)
    throw notIsolated(
      table.file,
      `${listed.unreadable.length} of its rows name no image, or several. Correct or remove these rows`,
    )
  if (!(await isOnlyColumn(table, listed.column, find, settings)))
    throw notIsolated(
      table.file,
      'it does not show which column names the images. Give that column a name, such as file, and remove the columns that are not used',
    )
  const place = picturePlacer(root, settings)
  const tablePart = partOfPath(root, table.file)
  return {
    ...listed,
    pictures: listed.pictures.map((picture) => {
      const parts = [tablePart, place(picture.file).part]
      const isMarked = parts.includes('train') || listed.marked.has(picture.file)
      return { ...picture, isTest: picture.isTest || parts.includes('test'), isMarked }
    }),
  }
}

/** Whether `chosen` is no row index, and each other column names the same pictures or fails in some row. */
async function isOnlyColumn(
  table: TableReader,
  chosen: string,
  find: FindPicture,
  { target, group }: ReaderSettings,
): Promise<boolean> {
  if (table.indexColumns?.includes(chosen)) return false
  const others = table.columns.filter(
    (name) => name !== chosen && name !== target && !table.indexColumns?.includes(name),
  )
  const columns = [chosen, target, group ?? chosen, ...others]
  const [failing, differing] = [new Set<number>(), new Set<number>()]
  for await (const block of table.blocks(columns, columns))
    for (const [name, label, owner, ...cells] of block) {
      if (label === undefined || (group !== undefined && !namesGroup(owner))) continue
      for (const [i, cell] of cells.entries()) {
        const file = cell === undefined || failing.has(i) ? undefined : find(textOf(cell), table.file)
        if (file === undefined) failing.add(i)
        else if (file !== find(textOf(name), table.file)) differing.add(i)
      }
    }
  return [...differing].every((i) => failing.has(i))
}
