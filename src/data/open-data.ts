/** Opens a member's data with the reader for that kind of data. */
import { type DataSettings, type ReaderSettings, readerSettings } from './data-settings.ts'
import { notIsolated } from './errors.ts'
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
import { isFirstReading } from './reading.ts'
import { tablePattern } from './tables/table-formats.ts'

/**
 * Opens the data at `path`: a file or a directory on this machine, or `mnist` for the demo's data set. The path must
 * come from this member's own settings, never from the swarm. Only the modules for this kind of data are loaded.
 * With `isolated`, no samples are held out: `holdOutRecords` does that.
 *
 * @throws DATA_*
 */
export async function openLocalData(
  settings: DataSettings,
  path: string,
  given: LocalDataOptions = {},
): Promise<LocalData> {
  const isolated = given.isolated === true && !isFirstReading(settings)
  const { needsGroup = isolated } = given
  const data = await openKind(
    { ...readerSettings(settings), isolated, needsGroup, ...(isolated && { holdout: 0 }) },
    path === 'mnist' ? mnistDirectory() : path,
    { ...given, isolated, reading: settings.reading },
  )
  if (!isolated) return data
  const { heldOut: _, ...train } = data.train
  const reason = settings.holdout === 0 ? undefined : doubtOfSplit(data)
  if (reason === undefined) return { ...data, train }
  await data.close()
  throw notIsolated(path, reason)
}

/**
 * Samples are held out only if there are no test data. One test record would thus move other records into training,
 * unless each record says its own side, or none does.
 */
function doubtOfSplit({ train: { marked = 'none' }, test }: LocalData): string | undefined {
  if (marked === (test === undefined ? 'none' : 'all')) return undefined
  return test === undefined
    ? 'a name or a column marks samples for training, and none for testing. Add test data, or set data.holdout to 0 to train on all. For data.holdout to apply, remove the column, such as split or is_test, or the word train from the name'
    : 'it has test data, and other samples that are not marked for training. Put those into a folder train, or write train in their column'
}

async function openKind(
  settings: ReaderSettings,
  directory: string,
  options: LocalDataOptions,
): Promise<LocalData> {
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
    'no file has a known extension. Convert the data to a format of docs/guides/data.md, such as .csv, .png or .npy'
  throw await missingData(path, remedy)
}
