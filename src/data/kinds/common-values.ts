/** Finds the classes, categories and numeric columns that enough records have to be named in a draft. */
import { type DataSettings, readerSettings } from '../data-settings.ts'
import type { LocalData } from '../local-data.ts'
import { requireTables } from '../parts/find-files.ts'
import { openTableParts } from '../parts/table-parts.ts'
import { readClasses } from '../samples.ts'
import { numberReader } from '../values/numbers.ts'
import { nameMatcher, spellingKey, spellingOf } from '../values/spelling.ts'
import { type Cell, textColumns, textOf } from '../values/table-reader.ts'
import { classMatcher } from '../values/terms.ts'

/** Whether enough records have `term` in `column`. Without `term`: whether enough have a number there. */
export type IsCommon = (column: string, term?: string) => boolean

/**
 * Counts records: the values of `data.group`, or else samples.
 *
 * @param data the data at `path`, opened with `needsGroup`, and with no samples held out
 * @throws DATA_*
 */
export async function commonValues(
  data: LocalData,
  settings: DataSettings,
  path: string,
  least: number,
): Promise<IsCommon> {
  const records = new Map<string, Map<string, Set<string | number>>>()
  const add: AddValue = (column, term, record) => {
    const terms = records.get(column) ?? new Map<string, Set<string | number>>()
    const seen = terms.get(term) ?? new Set()
    if (seen.size < least) records.set(column, terms.set(term, seen.add(record)))
  }
  if (settings.kind === 'table') await addCells(data, settings, path, add)
  else await addClasses(data, settings, add)
  return (column, term = '') => (records.get(column)?.get(term)?.size ?? 0) >= least
}

type AddValue = (column: string, term: string, record: string | number) => void

async function addCells(
  { summary }: LocalData,
  settings: DataSettings,
  path: string,
  add: AddValue,
): Promise<void> {
  const { group, target } = readerSettings(settings)
  const numberIn = numberReader(settings)
  const readerOf = (column: string): ((cell: Cell) => string | undefined) => {
    const terms = summary.terms.get(column)
    if (terms === undefined) return (cell) => (numberIn(cell) === undefined ? undefined : '')
    const find =
      column === target
        ? classMatcher({ ...settings, classes: [...terms] })
        : nameMatcher(terms, spellingOf(settings, column))
    return (cell) => (cell === undefined ? undefined : find(textOf(cell)))
  }
  const columns = [...summary.numbers.keys(), ...summary.terms.keys()]
  const readers = columns.map((column) => ({ column, termOf: readerOf(column) }))
  const ids = group === undefined ? [] : [group]
  const parts = await openTableParts(
    { ...readerSettings(settings), needsGroup: true },
    path,
    await requireTables(path, settings),
    {},
  )
  try {
    let rows = 0
    for await (const block of parts.train.blocks([...columns, ...ids], [...textColumns(settings), ...ids]))
      for (const row of block) {
        const record = group === undefined ? rows++ : spellingKey(textOf(row.at(-1)))
        for (const [i, { column, termOf }] of readers.entries()) {
          const term = termOf(row[i])
          if (term !== undefined) add(column, term, record)
        }
      }
  } finally {
    await parts.close()
  }
}

async function addClasses(data: LocalData, { target }: DataSettings, add: AddValue): Promise<void> {
  if (data.train.classes.size === 0) return
  // A data set needs two classes, and these data may have one.
  const terms = new Map([[target, [...data.train.classes.keys(), '\0']]])
  const { train } = await data.open({ ...data.summary, terms })
  const unitOf = await train.readUnits?.()
  for (const [index, label] of (await readClasses(train)).entries())
    add(target, train.target?.classes?.[label] ?? '', unitOf?.(index) ?? index)
}
