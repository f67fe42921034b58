/** Writes small data sets for tests, and reads them as a member by itself does. */
import { rmSync } from 'node:fs'
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { z } from 'zod'
import { reportData } from '../../../src/data/check-data.ts'
import { dataSettings } from '../../../src/data/data-settings.ts'
import { openLocalData } from '../../../src/data/open-data.ts'
import type { Dataset } from '../../../src/data/samples.ts'
import { combineSummaries } from '../../../src/data/shared-facts.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-saved-'))
process.once('exit', () => rmSync(directory, { recursive: true }))

export type Files = Readonly<Record<string, string | Uint8Array>>
export type Settings = NonNullable<z.input<typeof dataSettings>>

export async function save(files: Files): Promise<string> {
  const folder = await mkdtemp(join(directory, 'set-'))
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true })
    await writeFile(join(folder, name), content)
  }
  return folder
}

export const tableSettings = (given: Settings = {}) =>
  dataSettings.parse({ kind: 'table', target: 'outcome', normalise: 'none', holdout: 0, ...given })

/** Returns each sample as its inputs and then its class. */
export async function rowsIn(dataset: Dataset): Promise<(number | string)[][]> {
  const rows: (number | string)[][] = []
  for (let i = 0; i < dataset.size; i++) {
    const { inputs, target } = await dataset.read([i])
    const values = inputs.flatMap(({ data }) =>
      Array.from<number | bigint>(data).map((x) => Number(Number(x).toPrecision(7))),
    )
    const value = Number(target?.data[0])
    rows.push(target ? [...values, dataset.target?.classes?.[value] ?? value] : values)
  }
  return rows
}

/** Reads a folder, or the folder that `save` makes of some files. By default they are a table, and are not scaled. */
export async function readSaved(files: Files | string, given: Settings = {}) {
  const path = typeof files === 'string' ? files : await save(files)
  const settings = tableSettings(given)
  const data = await openLocalData(settings, path)
  try {
    const report = await reportData(data, settings, path)
    const facts = combineSummaries([data.summary], 0)
    const { train, test } = await data.open(facts)
    return {
      ...{ train: await rowsIn(train), test: await rowsIn(test), facts, data },
      classes: Object.fromEntries(data.train.classes),
      said: report.findings.map(({ text }) => text.replaceAll(`${path}/`, '')).join('\n'),
    }
  } finally {
    await data.close()
  }
}
