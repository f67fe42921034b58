/** Opens a member's data with the reader for that kind of data. */
import type { DataSettings } from './data-settings.ts'
import type { LocalData, LocalDataOptions } from './local-data.ts'
import { mnistDirectory } from './mnist.ts'
import {
  arrayPattern,
  findFiles,
  listTables,
  missingData,
  picturePattern,
  textPattern,
} from './parts/find-files.ts'
import { tablePattern } from './tables/table-formats.ts'

/**
 * Opens the data at `path`: a file or a directory on this machine, or `mnist` for the demo's data set. The path must
 * come from this member's own settings, never from the swarm. Only the modules for this kind of data are loaded.
 *
 * @throws DATA_*
 */
export async function openLocalData(
  settings: DataSettings,
  path: string,
  given: LocalDataOptions = {},
): Promise<LocalData> {
  const options = { ...given, reading: settings.reading }
  const directory = path === 'mnist' ? mnistDirectory() : path
  switch (settings.kind) {
    case 'images':
      return (await import('./kinds/picture-data.ts')).openPictureData(settings, directory, options)
    case 'table':
      return (await import('./kinds/table-data.ts')).openTableData(settings, directory, options)
    case 'text':
      return (await import('./kinds/text-data.ts')).openTextData(settings, directory, options)
    case 'arrays':
      return (await import('./kinds/array-data.ts')).openArrayData(settings, directory, options)
    default:
      return settings.kind satisfies never
  }
}

/**
 * Returns the kind of data that a file or directory most likely contains.
 *
 * @throws DATA_UNREADABLE; DATA_MISSING if no file has a known format
 */
export async function guessKind(path: string): Promise<DataSettings['kind']> {
  if (path === 'mnist') return 'images'
  const holds = async (pattern: RegExp) => (await findFiles(path, pattern)).train.length > 0
  if ((await holds(picturePattern)) || (await holds(/idx\d/i))) return 'images'
  if (await holds(tablePattern)) return 'table'
  if (await holds(arrayPattern)) return 'arrays'
  const [plain] = await listTables(path)
  if (plain !== undefined && (await (await import('./tables/csv.ts')).looksLikeTable(plain))) return 'table'
  if (await holds(textPattern)) return 'text'
  const remedy =
    'no file has a known extension. Convert the data to a format of docs/DATA.md, such as .csv, .png or .npy'
  throw await missingData(path, remedy)
}
