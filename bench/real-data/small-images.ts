/** Makes a small copy of MNIST or Fashion-MNIST, on which a simulated run takes about a second. */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'

const [fullSide, side] = [28, 14]
const [trainSamples, testSamples] = [8400, 4200]
const [imageHeaderBytes, labelHeaderBytes] = [16, 8]

/** Writes the first samples of the four IDX files in `source` to `folder`, with images of half the side. */
export async function writeSmallImages(source: string, folder: string): Promise<string> {
  await mkdir(folder)
  for (const name of await readdir(source)) {
    const stored = await readFile(join(source, name))
    const file = name.endsWith('.gz') ? gunzipSync(stored) : stored
    const count = name.startsWith('train') ? trainSamples : testSamples
    file.writeUInt32BE(count, 4)
    const small = name.includes('images')
      ? halveImages(file, count)
      : file.subarray(0, labelHeaderBytes + count)
    await writeFile(join(folder, `${name.replace(/\.gz$/, '')}.gz`), gzipSync(small, { level: 0 }))
  }
  return folder
}

function halveImages(file: Buffer, count: number): Buffer {
  const pixels = new Uint8Array(count * side * side).map((_, k) => {
    const corner = imageHeaderBytes + 2 * Math.floor(k / side) * fullSide + 2 * (k % side)
    const at = (offset: number) => Number(file[corner + offset])
    return Math.round((at(0) + at(1) + at(fullSide) + at(fullSide + 1)) / 4)
  })
  const small = Buffer.concat([file.subarray(0, imageHeaderBytes), pixels])
  small.writeUInt32BE(side, 8)
  small.writeUInt32BE(side, 12)
  return small
}
