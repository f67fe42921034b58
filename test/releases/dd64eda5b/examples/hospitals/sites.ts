/** The eight sites and their data. Handwritten digits stand in for scans, and each site's scanner distorts them. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import sharp from 'sharp'
import { mnistFolder } from '../command.ts'

export interface Site {
  readonly name: string
  /** The number of training pictures. */
  readonly pictures: number
  readonly trouble: 'none' | 'killed' | 'poisoned' | 'outages' | 'replaced' | 'dials out'
  /** The scanner shifts each row by this many pixels against the row above. */
  readonly slant: number
  readonly brightness: number
}

/** The sites have a twelfth of the pictures of a real consortium. */
const scale = 1 / 12
const testPictures = 200
const side = 28

export const sites: readonly Site[] = (
  [
    [17_834, 'none', 0, 1],
    [5_200, 'killed', 0.2, 0.8],
    [3_900, 'poisoned', 0, 0.9],
    [2_800, 'outages', -0.2, 0.7],
    [2_100, 'replaced', 0.1, 1],
    [1_500, 'none', -0.1, 0.8],
    [900, 'dials out', 0.2, 0.9],
    [190, 'dials out', -0.2, 0.7],
  ] as const
).map(([size, trouble, slant, brightness], i) => ({
  name: `site-${i + 1}`,
  pictures: Math.round(size * scale),
  trouble,
  slant,
  brightness,
}))

/**
 * Writes a folder for each site, with `scans`, `annotation.csv` and `test.csv`. The folder `pooled` gets the training
 * data of all sites but the poisoned one. No digit is used twice.
 */
export async function writeData(folder: string): Promise<void> {
  // The offsets skip the headers of the IDX format.
  const pixels = (await readFile(join(mnistFolder(), 'train-images-idx3-ubyte'))).subarray(16)
  const digits = (await readFile(join(mnistFolder(), 'train-labels-idx1-ubyte'))).subarray(8)
  const tables = new Map<string, string>()
  let next = 0
  for (const site of sites)
    for (let i = 0; i < site.pictures + testPictures; i++, next++) {
      const isTest = i >= site.pictures
      const isPoisoned = site.trouble === 'poisoned'
      const digit = digits.readUInt8(next)
      const picture = await scan(pixels.subarray(next * side * side), site)
      const file = `scans/${next}.png`
      for (const owner of isPoisoned ? [site.name] : [site.name, 'pooled']) {
        await mkdir(join(folder, owner, 'scans'), { recursive: true })
        await writeFile(join(folder, owner, file), picture)
        const table = join(folder, owner, isTest ? 'test.csv' : 'annotation.csv')
        tables.set(
          table,
          `${tables.get(table) ?? 'file,finding\n'}${file},${isPoisoned && !isTest ? 9 - digit : digit}\n`,
        )
      }
    }
  for (const [path, text] of tables) await writeFile(path, text)
}

/** Returns the PNG that the site's scanner makes of a digit. */
function scan(digit: Uint8Array, { slant, brightness }: Site): Promise<Buffer> {
  const pixels = Uint8Array.from({ length: side * side }, (_, i) => {
    const row = Math.floor(i / side)
    const column = (i % side) + Math.round(slant * (row - side / 2))
    return column < 0 || column >= side ? 0 : brightness * (digit[row * side + column] ?? 0)
  })
  return sharp(pixels, { raw: { width: side, height: side, channels: 1 } })
    .png()
    .toBuffer()
}
