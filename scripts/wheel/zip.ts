/** Writes a ZIP file whose bytes depend only on its entries. */
import { type ZipOptions, zipSync } from 'fflate'

export interface Entry {
  readonly path: string
  readonly content: Buffer
  readonly isExecutable?: boolean
}

/** zlib's default. */
export const compressionLevel = 6

const unix = 3

/** The format stores local times, from 1980 on. */
const earliestTime = new Date(1980, 0, 1)

/** fflate writes no ZIP64, which more entries would need. */
const maxEntries = 65_535

export function zip(entries: readonly Entry[], level: NonNullable<ZipOptions['level']>): Buffer {
  if (entries.length > maxEntries) throw new Error(`A ZIP file cannot have ${entries.length} entries.`)
  const files = entries.map(({ path, content, isExecutable }): [string, [Buffer, ZipOptions]] => [
    path,
    [content, { os: unix, attrs: (isExecutable ? 0o100755 : 0o100644) * 2 ** 16 }],
  ])
  return Buffer.from(zipSync(Object.fromEntries(files), { level, mtime: earliestTime }).buffer)
}
