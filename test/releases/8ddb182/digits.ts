import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

/** Returns an IDX file. Type 8 means bytes, and type 13 float32. */
export function idxFile(shape: readonly number[], type = 8): Buffer {
  const head = Buffer.from([
    0,
    0,
    type,
    shape.length,
    ...shape.flatMap((size) => [0, 0, size >> 8, size & 255]),
  ])
  const bytes = shape.reduce((product, size) => product * size, type === 8 ? 1 : 4)
  return Buffer.concat([head, Uint8Array.from({ length: bytes }, (_, i) => i % 10)])
}

/** Writes 40 pictures in the four files that the release 8ddb182 read. */
export async function writeDigits(
  directory: string,
  { images = idxFile([40, 28, 28]), labels = idxFile([40]) }: { images?: Buffer; labels?: Buffer } = {},
): Promise<string> {
  await mkdir(directory, { recursive: true })
  await writeFile(join(directory, 'train-images-idx3-ubyte'), images)
  await writeFile(join(directory, 'train-labels-idx1-ubyte'), labels)
  await writeFile(join(directory, 't10k-images-idx3-ubyte'), idxFile([40, 28, 28]))
  await writeFile(join(directory, 't10k-labels-idx1-ubyte'), idxFile([40]))
  return directory
}
