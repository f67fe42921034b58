/** A model file as it leaves a site. Its metadata lose the site's own results, so all sites have the same header. */
import { createReadStream } from 'node:fs'
import { open } from 'node:fs/promises'
import { readExactly } from '../../data/formats/byte-source.ts'
import { formatNote } from '../../model/files/model-file.ts'
import { dataStartOf, decodeHeader, lengthBytes, safetensorsHeader } from '../../model/files/safetensors.ts'
import { Cleanup } from '../../util/cleanup.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { writeFileAtomic } from '../../util/write-file.ts'

/**
 * A list of the common notes, so that a note of a later release stays private until somebody has thought about it.
 * Not every release writes `format`, so the receiver adds it.
 */
const sharedNotes = new Set(['producer', 'swarm', 'model', 'step', 'steps', 'seed', 'statistics'])

export interface PortableModel extends AsyncDisposable {
  readonly bytes: number
  /** Covers the names and shapes of the tensors, and the common statistics. */
  readonly headerDigest: string
  /** Whether the file on disk has this very header. */
  readonly isUnchanged: boolean
  /** The common statistics of a script, as JSON. */
  readonly statistics: string | undefined
  read(offset: number, maxBytes: number): Promise<Uint8Array>
  /** Writes a copy that the user's libraries can load. */
  saveAs(path: string): Promise<void>
}

/** @throws MODEL_SAFETENSORS_*, and the errors of the file system */
export async function openPortableModel(path: string): Promise<PortableModel> {
  await using cleanup = new Cleanup()
  const file = cleanup.use(await open(path))
  const { size } = await file.stat()
  const start = dataStartOf(await readExactly(file, 0, Math.min(lengthBytes, size), path), size)
  const storedHeader = await readExactly(file, 0, start, path)
  const { places, metadata } = decodeHeader(storedHeader, size)
  const tensors = places.map(({ name, shape, begin, end }) => ({
    name,
    shape,
    values: { length: (end - begin) / 4 },
  }))
  const notes = Object.fromEntries(Object.entries(metadata).filter(([name]) => sharedNotes.has(name)))
  const header = safetensorsHeader(tensors, notes)
  async function* loadableParts(): AsyncIterable<Uint8Array> {
    yield safetensorsHeader(tensors, { ...formatNote, ...notes })
    yield* createReadStream(path, { start })
  }
  const bytes = header.length + size - start
  const opened = cleanup.move()
  return {
    bytes,
    headerDigest: toHex(sha256(header)),
    isUnchanged: Buffer.compare(header, storedHeader) === 0,
    statistics: metadata.statistics,
    async read(offset, maxBytes) {
      const end = Math.min(bytes, offset + maxBytes)
      const from = Math.max(offset, header.length)
      const data = end > from ? [await readExactly(file, start + from - header.length, end - from, path)] : []
      return Buffer.concat([header.subarray(offset, end), ...data])
    },
    saveAs: (target) => writeFileAtomic(target, loadableParts()),
    [Symbol.asyncDispose]: () => opened.run(),
  }
}
