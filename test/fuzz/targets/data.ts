/** Data files: NumPy, IDX, CSV and Parquet, also compressed, pictures, and the vectors of `medoid aggregate`. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { readVectors } from '../../../src/commands/vector-input.ts'
import { openArrays } from '../../../src/data/array-file.ts'
import { openTable } from '../../../src/data/open-table.ts'
import { decodePicture } from '../../../src/data/pictures.ts'
import { oneOf, refusing } from '../target.ts'

const folder = mkdtempSync(join(tmpdir(), 'medoid-fuzz-'))
process.on('exit', () => rmSync(folder, { recursive: true }))

function asFile(bytes: Buffer): string {
  writeFileSync(join(folder, 'input'), bytes)
  return join(folder, 'input')
}

async function readArrays(bytes: Buffer): Promise<void> {
  const arrays = await openArrays(asFile(bytes))
  try {
    for (const { shape, readRows } of arrays) if (shape[0]) await readRows([0, shape[0] - 1])
  } finally {
    for (const array of arrays) await array.close()
  }
}

async function readTable(bytes: Buffer): Promise<void> {
  const table = await openTable(asFile(bytes))
  try {
    for await (const _ of table.blocks(table.columns));
  } finally {
    await table.close()
  }
}

export const fuzz = oneOf(
  refusing(readArrays),
  refusing(readTable),
  refusing((bytes) => readVectors({ name: 'input', chunks: Readable.from([bytes]) })),
  refusing((bytes) => decodePicture(asFile(bytes), { height: 2, width: 2, channels: 3 })),
)
