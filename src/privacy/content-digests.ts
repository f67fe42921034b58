/** Recognises data that were renamed, moved or copied, so that they do not get a second privacy budget. */
import { createHash, createHmac } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { walkFolder } from '../util/walk-folder.ts'

/** Every start reads this much of a data set at most, however large it is. */
const [maxFiles, maxBytesOfFile] = [32, 4 * 2 ** 20]

/** Returns digests of the first files of a data set. They depend on no name, and leave out files that cannot be read. */
export async function digestsOfContents(dataset: string): Promise<string[]> {
  const digests = new Set<string>()
  let files = 0
  for await (const { path, size } of filesAt(dataset)) {
    await digestOf(path, size).then(
      (digest) => digests.add(digest),
      () => {},
    )
    if (++files === maxFiles) break
  }
  return [...digests]
}

/** Yields the files that are neither empty nor hidden, sorted by name. */
export async function* filesAt(dataset: string): AsyncGenerator<{ path: string; size: number }> {
  const below = walkFolder(dataset, { followsLinks: true, skipsHidden: true, skipsUnreadable: true })
  const isFolder = (await stat(dataset).catch(() => undefined))?.isDirectory()
  for await (const { path } of isFolder ? below : [{ path: dataset }]) {
    const status = await stat(path).catch(() => undefined)
    if (status?.isFile() && status.size > 0) yield { path, size: status.size }
  }
}

async function digestOf(file: string, size: number): Promise<string> {
  const hash = createHash('sha256').update(`${size}\0`)
  for await (const chunk of createReadStream(file, { end: maxBytesOfFile - 1 })) hash.update(chunk)
  return hash.digest('hex')
}

/** Returns the digests as a bookmark stores them. Those of different ledgers cannot be compared. */
export const keyedDigests = (digests: readonly string[], ledgerId: string): string[] =>
  digests.map((digest) => createHmac('sha256', ledgerId).update(digest).digest('hex').slice(0, 32))

/** Whether most files of the smaller data set are in the other. Different sites may share a test set or a code book. */
export function haveSameRecords(some: readonly string[], others: readonly string[]): boolean {
  const shared = some.filter((digest) => others.includes(digest))
  return 2 * shared.length > Math.min(some.length, others.length)
}
