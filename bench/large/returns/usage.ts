/** Reads a process's memory and disk use from Linux's /proc. Files and the process may vanish at any moment. */
import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs'
import { join } from 'node:path'

function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

/** The largest resident set so far, in bytes. */
export function peakMemory(pid: number): number {
  const status = unlessGone(() => readFileSync(`/proc/${pid}/status`, 'utf8')) ?? ''
  return 1024 * Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? 0)
}

const pathsIn = (folder: string) =>
  unlessGone(() => readdirSync(folder))?.map((name) => join(folder, name)) ?? []

/** The bytes of the files in `data`, with those that the process holds open after unlinking them. */
export function usedDisk(pid: number, data: string): number {
  const open = pathsIn(`/proc/${pid}/fd`).filter((link) =>
    unlessGone(() => readlinkSync(link))?.startsWith(`${data}/`),
  )
  const files = [...pathsIn(data), ...open].flatMap((path) => unlessGone(() => statSync(path)) ?? [])
  const bytesByInode = new Map(files.map(({ ino, blocks }) => [ino, 512 * blocks]))
  return bytesByInode.values().reduce((sum, bytes) => sum + bytes, 0)
}
