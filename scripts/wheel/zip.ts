/** Writes a ZIP file whose bytes depend only on its entries. Node's zlib is several times as fast as fflate. */
import { promisify } from 'node:util'
import { crc32, deflateRaw } from 'node:zlib'

export interface Entry {
  readonly path: string
  readonly content: Buffer
  readonly isExecutable?: boolean
}

/** zlib's default. */
export const compressionLevel = 6

const version = 20
const madeOnUnix = 0x300 | version
const utf8Names = 0x800
const deflated = 8
const firstDayOf1980 = 0x21

/** Throws beyond 65,535 entries or 4 GiB, which would need ZIP64. */
export async function zip(entries: readonly Entry[], level: number): Promise<Buffer> {
  const files: Buffer[] = []
  const index: Buffer[] = []
  let offset = 0
  for (const { path, content, isExecutable } of entries) {
    const name = Buffer.from(path)
    const packed = await promisify(deflateRaw)(content, { level })
    const header = Buffer.concat([
      numbers(2, version, utf8Names, deflated, 0, firstDayOf1980),
      numbers(4, crc32(content), packed.length, content.length),
      numbers(2, name.length, 0),
    ])
    const attributes = numbers(2, 0, 0, 0, 0, isExecutable ? 0o100755 : 0o100644)
    index.push(numbers(4, 0x02014b50), numbers(2, madeOnUnix), header, attributes, numbers(4, offset), name)
    const file = Buffer.concat([numbers(4, 0x04034b50), header, name, packed])
    files.push(file)
    offset += file.length
  }
  const directory = Buffer.concat(index)
  const counts = numbers(2, 0, 0, entries.length, entries.length)
  const end = [numbers(4, 0x06054b50), counts, numbers(4, directory.length, offset), numbers(2, 0)]
  return Buffer.concat([...files, directory, ...end])
}

function numbers(bytesEach: 2 | 4, ...values: number[]): Buffer {
  const bytes = Buffer.alloc(bytesEach * values.length)
  for (const [k, value] of values.entries()) bytes.writeUIntLE(value, k * bytesEach, bytesEach)
  return bytes
}
