/** Divides Fashion-MNIST among seven sites. Each changes its pictures in its own way, like another scanner. */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'

/** Each returns a site's grey level, from 0 to 1, in the column x of a row of the original picture. */
const scanners: readonly ((row: (x: number) => number, x: number, side: number) => number)[] = [
  (row, x) => row(x),
  (row, x) => row(x) / 2,
  (row, x) => Math.sqrt(row(x)),
  (row, x) => (x < 3 ? 0 : row(x - 3)),
  (row, x) => 0.3 + 0.4 * row(x),
  (row, x, side) => row(side - 1 - x),
  (row, x) => row(x) ** 2,
]

/**
 * Writes each site's part of the four IDX files in `source`, and returns the sites' folders.
 *
 * @param testedSites the number of sites that divide the test pictures
 */
export function writeScannerSites(source: string, root: string, testedSites: number): Promise<string[]> {
  const sites = scanners.map(async (scan, site) => {
    const folder = join(root, `${site}`)
    await mkdir(folder)
    for (const name of await readdir(source)) {
      const file = gunzipSync(await readFile(join(source, name)))
      const side = name.includes('images') ? file.readUInt32BE(8) : 1
      const [headerBytes, size] = name.includes('images') ? [16, side * side] : [8, 1]
      const parts = name.startsWith('train') ? scanners.length : testedSites
      const count = Math.floor(file.readUInt32BE(4) / parts)
      file.writeUInt32BE(count, 4)
      const own = file.subarray(headerBytes + (site % parts) * count * size).subarray(0, count * size)
      const scanned = (k: number) => scan((x) => Number(own[k - (k % side) + x]) / 255, k % side, side)
      const content = size === 1 ? own : Uint8Array.from(own, (_, k) => Math.round(255 * scanned(k)))
      await writeFile(join(folder, name.replace(/\.gz$/, '')), [file.subarray(0, headerBytes), content])
    }
    return folder
  })
  return Promise.all(sites)
}
