/** Refuses tables in which the rows of one patient would count as different people. */
import type { ReaderSettings } from '../data-settings.ts'
import { type Finding, inQuotes, loggable, refusalFinding } from '../findings.ts'
import { manyValues } from '../tables/column-kind.ts'
import { hasPersonalDetails, hasPersonIds, mayHavePersonIds, mayNamePersons } from '../tables/id-columns.ts'
import { spellingKey } from '../values/spelling.ts'
import { type TableReader, textOf } from '../values/table-reader.ts'
import { namesGroup } from './groups.ts'

/** A column `patient` with two values tells patients from controls. */
const leastPatients = 3

/**
 * @param test empty if a share of `train` is held out
 * @param fileColumn the column with the names of pictures, which may be called `name`
 */
export async function findingsOfPatients(
  train: readonly TableReader[],
  test: readonly TableReader[],
  { group, isUngrouped, target, holdout, isolated }: ReaderSettings,
  fileColumn?: string,
): Promise<Finding[]> {
  if (group !== undefined || isUngrouped || holdout === 1) return []
  const header = train.flatMap(({ columns }) => columns)
  const columns = new Set(header.filter(hasPersonIds))
  for (const column of await repeatedIds(train, isolated)) columns.add(column)
  for (const column of header.filter(hasPersonalDetails)) if (column !== fileColumn) columns.add(column)
  columns.delete(target)

  for (const column of columns) {
    const remedy = remedyFor(column, header)
    const text = isolated
      ? ofPrivateSwarm(column, remedy)
      : await ofLeak(column, remedy, train, test, holdout)
    if (text !== undefined) return [loggable(refusalFinding(text))]
  }
  return []
}

/**
 * Returns the columns such as `id` whose values repeat. Each file may number its rows from 1, and a few repetitions are
 * slips that change no result. But epsilon must hold for every patient, so with `isolated` any repetition counts.
 */
async function repeatedIds(tables: readonly TableReader[], isolated = false): Promise<string[]> {
  const mostRowsOfEach = isolated ? 1 : 1.1
  const repeated: string[] = []
  for (const together of isolated ? [tables] : tables.map((table) => [table]))
    for (const column of new Set(together.flatMap(({ columns }) => columns.filter(mayNamePersons)))) {
      const { patients, rows } = await readPatients(together, column)
      if (patients.size >= manyValues && rows > mostRowsOfEach * patients.size) repeated.push(column)
    }
  return repeated
}

const ifNoPatients = 'If the column does not name patients, set data.group to none.'
const ifNamesakes = 'If they are different patients, set data.group to the column of patient ids, or to none.'

/** Names make poor groups: two patients can share one, and one patient's can be spelled in two ways. */
function remedyFor(column: string, header: readonly string[]): string {
  if (!hasPersonalDetails(column))
    return `The founder must set data.group to ${inQuotes(column)}. ${ifNoPatients}`
  const ids = header.find(mayHavePersonIds)
  const guess = ids === undefined ? '' : `, which may be ${inQuotes(ids)}`
  return `The founder must set data.group to the column of patient ids${guess}. If no patient has several rows, set it to none.`
}

const ofPrivateSwarm = (column: string, remedy: string): string =>
  `${inQuotes(column)} seems to name patients, and epsilon would hold for each row, but not for a patient with several. ${remedy}`

async function ofLeak(
  column: string,
  remedy: string,
  train: readonly TableReader[],
  test: readonly TableReader[],
  holdout: number,
): Promise<string | undefined> {
  if (test.length === 0 && holdout === 0) return undefined
  const [trained, tested] = [await readPatients(train, column), await readPatients(test, column)]
  if (trained.patients.size < leastPatients) return undefined

  const effect =
    "a patient's rows would be both trained and tested on, and results would look better than they are"
  if (test.length > 0)
    return [...tested.patients].some((patient) => trained.patients.has(patient))
      ? `Training and test data share values of ${inQuotes(column)}, so ${effect}. Move each patient's rows to one side. ${hasPersonalDetails(column) ? ifNamesakes : ifNoPatients}`
      : undefined
  return trained.rows > trained.patients.size
    ? `${inQuotes(column)} repeats its values, so ${effect}. ${remedy}`
    : undefined
}

async function readPatients(tables: readonly TableReader[], column: string) {
  const patients = new Set<string>()
  let rows = 0
  for (const table of tables.filter(({ columns }) => columns.includes(column)))
    for await (const block of table.blocks([column], [column]))
      for (const [cell] of block.filter(([cell]) => namesGroup(cell))) {
        patients.add(spellingKey(textOf(cell)))
        rows += 1
      }
  return { patients, rows }
}
