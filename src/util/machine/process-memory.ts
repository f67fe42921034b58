/** The memory of a process together with all that it has started. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

/** Returns resident bytes, in which shared libraries count once for each process. Undefined on a system without `ps`. */
export async function memoryOfProcessTree(root: number): Promise<number | undefined> {
  const columns = ['pid=', 'ppid=', 'rss='].flatMap((column) => ['-o', column])
  const listing = await promisify(execFile)('ps', ['-A', ...columns]).catch(() => undefined)
  const processes = (listing?.stdout ?? '').split('\n').map((line) => {
    const [pid, parent, kibibytes = Number.NaN] = line.trim().split(/\s+/).map(Number)
    return { pid, parent, bytes: 1024 * kibibytes }
  })

  const tree = processes.filter(({ pid }) => pid === root)
  for (const { pid } of tree) tree.push(...processes.filter(({ parent }) => parent === pid))
  return tree.reduce((sum, { bytes }) => sum + bytes, 0) || undefined
}
