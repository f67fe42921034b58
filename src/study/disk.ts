/** The limit on what a study stores at a site. */
import { lstat, statfs } from 'node:fs/promises'
import { formatBytes } from '../util/format.ts'
import { freeBytes } from '../util/machine/disk-space.ts'
import { walkFolder } from '../util/walk-folder.ts'
import { studyError } from './errors.ts'

/** A run starts only if this much stays free, so that its failure can still be recorded. */
const reserveBytes = 64e6

/** Follows no links. A file that a script removes meanwhile counts as empty. */
export async function bytesBelow(folder: string): Promise<number> {
  let bytes = 0
  for await (const { path, kind } of walkFolder(folder, { skipsUnreadable: true }))
    if (kind !== 'folder') bytes += (await lstat(path).catch(() => undefined))?.size ?? 0
  return bytes
}

/** @throws STUDY_NO_ROOM */
export function checkDiskLimit(bytes: number, maxBytes: number): void {
  if (bytes <= maxBytes) return
  const reason = `the study needs ${formatBytes(bytes)}, and its limit (study.diskGB or --disk) is ${formatBytes(maxBytes)}`
  throw studyError({ code: 'STUDY_NO_ROOM', reason })
}

export async function isDiskFull(folder: string): Promise<boolean> {
  return freeBytes(await statfs(folder)) < reserveBytes
}

/** Checks that the study in `data` can grow by `moreBytes`. @throws STUDY_NO_ROOM */
export async function requireStudyRoom(data: string, moreBytes: number, maxBytes: number): Promise<void> {
  checkDiskLimit((await bytesBelow(data)) + moreBytes, maxBytes)
  const free = freeBytes(await statfs(data))
  if (moreBytes + reserveBytes > free)
    throw studyError({
      code: 'STUDY_NO_ROOM',
      reason: `the disk has only ${formatBytes(free)} free`,
    })
}
