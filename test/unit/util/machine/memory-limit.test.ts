import assert from 'node:assert/strict'
import { mkdirSync, mkdtempDisposableSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir, totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { memoryGroups } from '../../../../src/util/machine/cgroups.ts'
import { freeMemory, memoryLimit } from '../../../../src/util/machine/memory-limit.ts'

const scratch = mkdtempDisposableSync(join(tmpdir(), 'medoid-cgroups-'))
after(scratch.remove)

/** Returns a root directory with this /proc/self/cgroup, and these files below /sys/fs/cgroup. */
function systemWith(membership: string, files: Record<string, number | string>): string {
  const root = mkdtempSync(join(scratch.path, 'root-'))
  const write = (path: string, content: number | string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), `${content}\n`)
  }
  write('proc/self/cgroup', membership)
  for (const [path, content] of Object.entries(files)) write(join('sys/fs/cgroup', path), content)
  return root
}

test("a container's limit counts if it is below the machine's memory", (t) => {
  const constrained = t.mock.method(process, 'constrainedMemory')
  const limits = [2 ** 28, 0, 2 ** 64].map((bytes) => {
    constrained.mock.mockImplementation(() => bytes)
    return memoryLimit(scratch.path)
  })
  assert.deepEqual(limits, [2 ** 28, totalmem(), totalmem()])
})

test("under cgroup v2, a job's limit counts, and the cache of files is free", () => {
  const root = systemWith('0::/slurm/job/step/task', {
    'slurm/memory.max': 9000,
    'slurm/memory.current': 8700,
    'slurm/job/memory.max': 2000,
    'slurm/job/memory.high': 1000,
    'slurm/job/memory.current': 900,
    'slurm/job/memory.stat': 'anon 400\nfile 500\nshmem 100\ninactive_file 300\nactive_file 100',
    'slurm/job/step/task/memory.max': 'max',
    'slurm/other/memory.max': 1,
  })
  assert.deepEqual(memoryGroups(root), [
    { limit: 9000, free: 300 },
    { limit: 1000, free: 500 },
  ])
  assert.equal(memoryLimit(root), 1000)
  assert.equal(freeMemory(root), process.platform === 'darwin' ? undefined : 300)
})

test("under cgroup v1, a job's limit counts", () => {
  const root = systemWith('5:cpu,cpuacct:/other\n4:memory:/slurm/job/task\n0::/', {
    'memory/slurm/job/memory.limit_in_bytes': 1000,
    'memory/slurm/job/memory.usage_in_bytes': 900,
    'memory/slurm/job/memory.stat': 'inactive_file 5\ntotal_inactive_file 300\ntotal_active_file 100',
    'memory/slurm/job/task/memory.limit_in_bytes': '9223372036854771712',
  })
  assert.deepEqual(memoryGroups(root), [{ limit: 1000, free: 500 }])
})

test("the group at the mount point counts, unless the process is outside that group's namespace", () => {
  const limitsIn = (membership: string) =>
    memoryGroups(systemWith(membership, { 'memory.max': 1000 })).map(({ limit }) => limit)
  assert.deepEqual(limitsIn('0::/docker/absent'), [1000])
  assert.deepEqual(limitsIn('0::/'), [1000])
  assert.deepEqual(limitsIn('0::/../other'), [])
})

test("a container's cache of files counts as free, although Node.js counts it as used", (t) => {
  t.mock.method(process, 'availableMemory', () => 20)
  const root = systemWith('0::/', {
    'memory.max': 4000,
    'memory.current': 3980,
    'memory.stat': 'inactive_file 3800\nactive_file 100',
  })
  assert.equal(freeMemory(root), process.platform === 'darwin' ? undefined : 3920)
})
