/** How much memory this process may use: the machine's, or the limit of its container or batch job. */
import { freemem, totalmem } from 'node:os'
import { memoryGroups } from './cgroups.ts'

/** Returns the smallest limit, in bytes. @param root the directory with `proc` and `sys` */
export function memoryLimit(root = '/'): number {
  // Without a limit, `constrainedMemory` returns 0 or more than the machine has.
  const innermost = process.constrainedMemory() || Number.POSITIVE_INFINITY
  return Math.min(totalmem(), innermost, ...memoryGroups(root).map(({ limit }) => limit))
}

/** Returns how many bytes are free within every limit. Unknown on macOS, which may count the cache of files as used. */
export function freeMemory(root = '/'): number | undefined {
  if (process.platform === 'darwin') return undefined
  const groups = memoryGroups(root)
  // Under a limit, Node.js counts the cache of files as used. So its figure serves only if no group could be read.
  if (groups.length === 0) return process.availableMemory()
  return Math.min(freemem(), ...groups.map(({ free }) => free))
}
