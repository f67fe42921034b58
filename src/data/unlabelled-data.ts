/** Opens unlabelled data for prediction. */
import { relative } from 'node:path'
import { printable } from '../util/coded-error.ts'
import { dataError } from './errors.ts'
import type { ArrayFile } from './formats/array-file.ts'
import type { StoreOptions } from './formats/byte-source.ts'
import { arrayInputs } from './kinds/array-data.ts'
import { findInputArrays } from './kinds/labelled-arrays.ts'
import type { LabelledInputs } from './kinds/labelled-dataset.ts'
import { pictureInputs, storedPictures } from './kinds/picture-data.ts'
import { surveyPictures } from './kinds/picture-survey.ts'
import { tableDataset, tableLayout } from './kinds/table-dataset.ts'
import { mnistDirectory } from './mnist.ts'
import { arrayPattern, findFiles, picturePattern, requireFiles, requireTables } from './parts/find-files.ts'
import type { Dataset } from './samples.ts'
import type { SampleFormat } from './shared-facts.ts'
import { openTable } from './tables/open-table.ts'
import { nameMatcher } from './values/spelling.ts'
import type { TableReader } from './values/table-reader.ts'

export interface NewDataOptions extends StoreOptions {
  /** For tables: the column that names the rows, such as a patient id. @default rows are numbered from 1 */
  readonly id?: string | undefined
}

/** A prediction reads each picture once, so none is kept. */
const readOnce = { memoryBytes: 0, diskBytes: 0 }

/** Unlabelled samples that are opened together for prediction, such as the rows of one CSV file. */
export interface UnlabelledSamples {
  readonly samples: Dataset
  /** Returns a name for a sample: its file, its id, or its row number. */
  nameOf(index: number): string
  /** The lines and values that could not be used, in sentences for the user. */
  readonly warnings?: readonly string[]
}

/**
 * Opens the samples at `path` for prediction, and yields one or more data sets. For example, a folder of CSV files
 * yields one data set per file, so that only one file is open at a time. The caller must close each data set.
 *
 * @param onUnreadable called with the name of each picture that cannot be read and is left out
 * @throws DATA_*
 */
export async function* openNewData(
  format: SampleFormat,
  path: string,
  onUnreadable: (file: string, reason: string) => void,
  options: NewDataOptions = {},
): AsyncGenerator<UnlabelledSamples, void, undefined> {
  const { settings } = format
  const source = path === 'mnist' ? mnistDirectory() : path
  if (settings.kind === 'table') yield* tables(format, source, options)
  else if (settings.kind === 'images' && (await findFiles(source, arrayPattern, settings)).train.length === 0)
    yield await pictureFiles(format, source, onUnreadable)
  else yield* arrayParts(format, source, options)
}

async function* arrayParts(
  { settings, facts }: SampleFormat,
  path: string,
  options: NewDataOptions,
): AsyncGenerator<UnlabelledSamples, void, undefined> {
  const parts = await findInputArrays(path, settings.target, { ...options, ...settings })
  const close = async (arrays: readonly ArrayFile[]) => {
    for (const array of arrays) await array.close()
  }
  let yielded = 0
  try {
    for (const arrays of parts) {
      const pictures =
        settings.kind === 'images' ? storedPictures(arrays, settings, path, readOnce) : undefined
      const inputs = pictures
        ? pictureInputs(pictures, settings, facts)
        : arrayInputs(arrays, settings, facts)
      const { file = path, name = '', shape = [] } = arrays[0] ?? {}
      // Each part counts its rows from 1, so its name must tell it from the others, as in `all.npz:x_test:1`.
      const sharesFile = parts.some((other) => other !== arrays && other[0]?.file === file)
      const prefix = [...(file === path ? [] : [relative(path, file)]), ...(sharesFile ? [name] : [])]
      yielded += 1
      yield {
        samples: unlabelled(inputs, shape[0] ?? 0, () => close(arrays)),
        nameOf: (index) => [...prefix, index + 1].join(':'),
      }
    }
  } finally {
    await close(parts.slice(yielded).flat())
  }
}

const unlabelled = (
  { inputs, readInputs }: Pick<LabelledInputs, 'inputs' | 'readInputs'>,
  size: number,
  close: () => Promise<void>,
): Dataset => ({
  size,
  inputs,
  read: async (indices) => ({ size: indices.length, inputs: await readInputs(indices) }),
  readTargets: async () => undefined,
  close,
})

async function* tables(
  { settings, facts }: SampleFormat,
  path: string,
  options: NewDataOptions,
): AsyncGenerator<UnlabelledSamples, void, undefined> {
  const { train, test } = await requireTables(path, settings)
  const { target: _, ...layout } = tableLayout(settings, facts)
  const inputs = [...layout.numbers, ...layout.categories].map(({ column }) => column)
  // Known categories show that a first row of words is no header.
  const levels = Object.fromEntries(layout.categories.map(({ column, terms }) => [column, [...terms]]))
  for (const file of [...train, ...test]) {
    const table = await openTable(file, { ...options, ...settings, inputs, levels, root: path })
    try {
      const part = file === path ? '' : `${relative(path, file)}:`
      const ids = options.id === undefined ? undefined : await readIds(table, options.id)
      const nameOf = (i: number) => ids?.[i] ?? `${part}${i + 1}`
      const { samples, warnings } = await tableDataset(table, layout, { ...options, refusesCodes: true })
      yield { samples, nameOf, warnings }
    } finally {
      await table.close()
    }
  }
}

async function readIds(table: TableReader, name: string): Promise<string[]> {
  const { file, columns } = table
  const column = nameMatcher(columns)(name) ?? name
  if (!columns.includes(column)) {
    const remedy = `choose one of its columns for --id: ${printable(columns.join(', '))}`
    throw dataError({ code: 'DATA_MISSING', source: `${file}, column "${printable(column, 80)}"`, remedy })
  }
  const ids: string[] = []
  for await (const block of table.blocks([column], [column]))
    for (const [cell] of block) ids.push(`${cell ?? ''}`)
  return ids
}

async function pictureFiles(
  { settings, facts }: SampleFormat,
  path: string,
  onUnreadable: (file: string, reason: string) => void,
): Promise<UnlabelledSamples> {
  const { train, test } = await requireFiles(path, picturePattern, 'put .png or .jpg files there', settings)
  const all = [...train, ...test]
  const { problems, warnings, open } = await surveyPictures(all, settings, false)
  for (const [i, problem] of [...problems].sort(([a], [b]) => a - b)) onUnreadable(all[i] ?? '', problem)
  const files = all.filter((_, i) => !problems.has(i))
  const source = open(readOnce)
  return {
    samples: unlabelled(pictureInputs(source, settings, facts), files.length, () => source.close()),
    nameOf: (index) => relative(path, files[index] ?? '') || path,
    warnings,
  }
}
