/**
 * Replaces a large file again and again. Each version overwrites the one before the last, which takes less than half the
 * CPU time of a new file. The present version is never changed, so a crash is as harmless as with `writeFileAtomic`.
 */
import { link, lstat, open, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { syncDirectory, unlessAbsent, type WriteOptions } from '../../util/write-file.ts'

/** The next start removes such files of a killed process. */
const temporaryPath = (path: string, kind: 'spare' | 'previous') => `${path}.${kind}.${process.pid}.tmp`

export async function replaceThroughSpare(
  path: string,
  content: Iterable<Uint8Array>,
  { mode = 0o644 }: Pick<WriteOptions, 'mode'> = {},
): Promise<void> {
  const [spare, previous] = [temporaryPath(path, 'spare'), temporaryPath(path, 'previous')]
  try {
    await overwrite(spare, content, mode)
    // The link fails at the first save, and on disks without hard links.
    const isKept = await link(path, previous).then(
      () => true,
      () => false,
    )
    await rename(spare, path)
    if (isKept) await rename(previous, spare)
    await syncDirectory(dirname(path))
  } catch (error) {
    await removeSpare(path)
    throw error
  }
}

export async function removeSpare(path: string): Promise<void> {
  for (const kind of ['spare', 'previous'] as const) await rm(temporaryPath(path, kind), { force: true })
}

/** Returns how much of the next version of `path` needs no free space. */
export async function spareBytes(path: string): Promise<number> {
  const status = await lstat(temporaryPath(path, 'spare')).catch(unlessAbsent)
  return status?.nlink === 1 ? status.size : 0
}

async function overwrite(path: string, content: Iterable<Uint8Array>, mode: number): Promise<void> {
  // A backup may be a link to an earlier version, and must keep its content.
  const status = await lstat(path).catch(() => undefined)
  const isReusable = status?.isFile() && status.nlink === 1
  if (!isReusable) await rm(path, { force: true })
  let length = 0
  function* counted() {
    for (const piece of content) {
      length += piece.length
      yield piece
    }
  }
  await using file = await open(path, isReusable ? 'r+' : 'w', mode)
  await file.writeFile(counted())
  await file.truncate(length)
  await file.sync()
}
