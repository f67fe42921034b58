/** Turns data sets in the format of MNIST into what users have on their disks: PNG files in a folder for each class. */
import { existsSync, readFileSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import sharp from 'sharp'

/** For each folder, the number of pictures of each class. The folder `test` gets pictures of the test part. */
export type Counts = Readonly<Record<string, (label: number) => number>>

/**
 * Writes the pictures into folders below `folder`. No picture is written twice.
 *
 * @param source a directory with four IDX files
 * @param classes the name of each class
 */
export async function writePictures(
  source: string,
  classes: readonly string[],
  folder: string,
  counts: Counts,
): Promise<void> {
  const unused = { train: picturesByClass(source, 'train'), test: picturesByClass(source, 't10k') }
  for (const [name, countOf] of Object.entries(counts))
    for (const [label, className] of classes.entries()) {
      const pictures = unused[name === 'test' ? 'test' : 'train'].get(label)?.splice(0, countOf(label)) ?? []
      const directory = join(folder, name, className)
      if (pictures.length > 0) await mkdir(directory, { recursive: true })
      await Promise.all(
        pictures.map(({ row, pixels }) => sharp(pixels, { raw }).toFile(join(directory, `${row}.png`))),
      )
    }
}

const raw = { width: 28, height: 28, channels: 1 } as const

function picturesByClass(source: string, part: string) {
  const read = (name: string) => {
    const path = join(source, `${part}-${name}-ubyte`)
    return existsSync(path) ? readFileSync(path) : gunzipSync(readFileSync(`${path}.gz`))
  }
  // The offsets skip the headers of the IDX format.
  const [all, labels] = [read('images-idx3').subarray(16), read('labels-idx1').subarray(8)]
  const size = raw.width * raw.height
  const pictures = Array.from(labels, (label, row) => ({
    label,
    row,
    pixels: all.subarray(row * size, (row + 1) * size),
  }))
  return Map.groupBy(pictures, ({ label }) => label)
}
