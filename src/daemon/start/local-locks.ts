/** Finds network disks that are mounted so that other machines do not see a lock. */
import { readFileSync, realpathSync } from 'node:fs'
import { existingParent } from '../../util/write-file.ts'

/** The options of NFS, SMB and Lustre. SQLite takes POSIX locks, so `local_lock=flock` does no harm. */
const localLocks = /^(?:nolock|local_lock=(?:all|posix)|nobrl|localflock)$/

/** Returns a warning if a lock in `folder` holds only on this machine. Only Linux tells that. */
export function localLocksWarning(folder: string, mounts = readMounts()): string | undefined {
  const path = `${realpathSync(existingParent(folder))}/`
  const around = mounts.split('\n').flatMap((line) => {
    const [, escaped, , options = ''] = line.split(' ')
    const point = escaped?.replace(/\\(\d{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)))
    return point && path.startsWith(point.replace(/\/?$/, '/')) ? { point, options } : []
  })
  const innermost = around.sort((a, b) => a.point.length - b.point.length).at(-1)
  const option = innermost?.options.split(',').find((one) => localLocks.test(one))
  return (
    option &&
    `${folder} is mounted with ${option}, so medoid cannot keep a second machine out of it. Use it from one machine at a time, or choose another disk.`
  )
}

function readMounts(): string {
  try {
    return readFileSync('/proc/self/mounts', 'utf8')
  } catch {
    return ''
  }
}
