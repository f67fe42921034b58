/**
 * The checksum of a checkpoint. It is an entry of the metadata, because 0.6.0 accepts no other change of the header. It
 * covers the whole file, with zeros in its own place.
 *
 * It is AES-GMAC with a key and nonce of zeros, which takes less than half the CPU time of Node's CRC-32. It detects
 * accidents, and authenticates nothing.
 *
 * The entry is named `gmac`, and the key has 128 bits. The saved round's positions have the same checksum.
 */
import { createCipheriv } from 'node:crypto'
import { open } from 'node:fs/promises'
import { readValidHeader } from '../../../model/files/tensor-checksum.ts'
import { forEachPiece, readPieces } from '../../../util/checksums/pieces.ts'
import { isCodedError } from '../../../util/coded-error.ts'

export const zeroChecksum = '0'.repeat(32)

function createGmac() {
  const cipher = createCipheriv('aes-128-gcm', new Uint8Array(16), new Uint8Array(12))
  return {
    update: (piece: Uint8Array) => void cipher.setAAD(piece),
    digest() {
      cipher.final()
      return cipher.getAuthTag().toString('hex')
    },
  }
}

/** @param content a file with `zeroChecksum` as its `gmac` */
export async function checksumOfCheckpoint(content: Iterable<Uint8Array>): Promise<string> {
  const gmac = createGmac()
  await forEachPiece(content, gmac.update)
  return gmac.digest()
}

/** False for a valid file without a checksum, and for a missing one. Rejects if the file cannot be read. */
export async function isDamagedCheckpoint(path: string): Promise<boolean> {
  try {
    await using file = await open(path)
    const header = await readValidHeader(file)
    const stored = /(?<="gmac":")[^"]{32}/.exec(header.toString('latin1'))
    if (stored === null) return false
    header.write(zeroChecksum, stored.index)
    const gmac = createGmac()
    gmac.update(header)
    for await (const piece of readPieces(file, header.length)) gmac.update(piece)
    return gmac.digest() !== stored[0]
  } catch (error) {
    if (isCodedError(error)) return true
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EISDIR') return false
    throw error
  }
}
