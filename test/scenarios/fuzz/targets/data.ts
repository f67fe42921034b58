/** Data files: arrays and tables of every format, also compressed, pictures, and the vectors of `medoid aggregate`. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { readVectors } from '../../../../src/cli/lab/vector-input.ts'
import { openArrays } from '../../../../src/data/formats/array-file.ts'
import { decodePicture } from '../../../../src/data/kinds/pictures.ts'
import { openTable } from '../../../../src/data/tables/open-table.ts'
import {
  chooseTableFormat,
  type TableFormat,
  tableFormats,
} from '../../../../src/data/tables/table-formats.ts'
import { oneOf, refusing } from '../target.ts'

const folder = mkdtempSync(join(tmpdir(), 'medoid-fuzz-'))
process.on('exit', () => rmSync(folder, { recursive: true }))

function asFile(bytes: Buffer, name = 'input'): string {
  writeFileSync(join(folder, name), bytes)
  return join(folder, name)
}

async function readArrays(bytes: Buffer): Promise<void> {
  const arrays = await openArrays(asFile(bytes))
  try {
    for (const { shape, readRows } of arrays) if (shape[0]) await readRows([0, shape[0] - 1])
  } finally {
    for (const array of arrays) await array.close()
  }
}

async function readTable(file: string): Promise<void> {
  const table = await openTable(file)
  try {
    for await (const _ of table.blocks(table.columns));
  } finally {
    await table.close()
  }
}

/** Whether the reader of `format` accepts `bytes`. The file gets the format's extension, which may select the reader. */
export async function isTableOf(format: TableFormat, bytes: Buffer): Promise<boolean> {
  const name = `input.${format.extensions[0]}`
  return chooseTableFormat(name, bytes) === format && refusing(() => readTable(asFile(bytes, name)))(bytes)
}

async function isAnyTable(bytes: Buffer): Promise<boolean> {
  const accepted: boolean[] = []
  for (const format of tableFormats) accepted.push(await isTableOf(format, bytes))
  return accepted.includes(true)
}

export const fuzz = oneOf(
  refusing(readArrays),
  isAnyTable,
  refusing((bytes) => readVectors({ name: 'input', chunks: Readable.from([bytes]) })),
  refusing((bytes) => decodePicture(asFile(bytes), { height: 2, width: 2, channels: 3 })),
)
