/**
 * A checksum in a second file, for files whose bytes must be equal at the members of all releases.
 *
 * These are the initial models, the facts, the statistics and the accepted study. The second file is `medoid-*.crc32`.
 */

import { open, readFile, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { fileFailed } from '../../../model/files/model-file.ts'
import { crcOfFile, crcOfParts } from '../../../util/checksums/pieces.ts'
import { type WriteOptions, writeFileAtomic } from '../../../util/write-file.ts'
import { throwIfUnreadable } from './unreadable-file.ts'

const checksumPath = (path: string) =>
  join(dirname(path), `medoid-${basename(path).replace(/^medoid-/, '')}.crc32`)

/** The file has the checksum twice, so that its own damage does not condemn a sound file. */
const format = (crc: number) => `${crc.toString(16).padStart(8, '0')}\n`.repeat(2)
const soundPattern = /^([\da-f]{8}\n)\1$/

/** A crash may leave the file without a checksum, but never with that of another content. @throws MODEL_FILE_FAILED */
export async function writeWithChecksumFile(
  path: string,
  content: string | Uint8Array | Uint8Array[],
  options?: WriteOptions,
): Promise<void> {
  const parts = typeof content === 'string' ? [Buffer.from(content)] : [content].flat()
  try {
    await rm(checksumPath(path), { force: true })
    await writeFileAtomic(path, parts, options)
    await writeFileAtomic(checksumPath(path), format(await crcOfParts(parts)), options)
  } catch (cause) {
    throw fileFailed(path, cause)
  }
}

export async function removeWithChecksumFile(path: string): Promise<void> {
  for (const one of [path, checksumPath(path)]) await rm(one, { force: true })
}

/** False unless the file has a well-formed checksum. @throws DAEMON_FILE_UNREADABLE */
export async function failsChecksumFile(path: string): Promise<boolean> {
  const stored = await readFile(checksumPath(path), 'utf8').catch(throwIfUnreadable(checksumPath(path)))
  if (stored === undefined || !soundPattern.test(stored)) return false
  await using file = await open(path)
  return format(await crcOfFile(file)) !== stored
}
