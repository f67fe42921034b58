/** Runs a program among hosts that reach only each other, and counts what it and all its descendants use. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Host } from '../../test/scenarios/hosts/namespaces.ts'

const ticksPerSecond = Number(execFileSync('getconf', ['CLK_TCK']))

/** Starts `command` on the last host. Its processes enter host i through the file `$PEERS_HOSTS/i`. */
export async function startSandbox(
  hosts: readonly Host[],
  command: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
) {
  const [host, folder] = [hosts.at(-1) as Host, join(cwd, 'hosts')]
  const names = hosts.map(({ pid }, i) => `touch ${i}; mount --bind /proc/${pid}/ns/net ${i}`)
  await host.run([`mkdir '${folder}'; cd '${folder}'`, ...names].join('\n'))
  // The shell is process 1 of a new namespace. It inherits the processor time of orphans, and its end kills all.
  const first = ['sh', '-c', 'mount -t tmpfs shm /dev/shm && "$@"; exit $?', 'sh']
  const child = host.spawn('unshare', ['--pid', '--kill-child', '--mount-proc', ...first, ...command], {
    cwd,
    env: { ...env, PEERS_HOSTS: folder },
  })

  const proc = `/proc/${child.pid}/root/proc`
  const sumOverProcesses = (value: (folder: string) => number) => {
    let sum = 0
    for (const pid of readdirSync(proc).filter((name) => /^\d+$/.test(name))) {
      try {
        sum += value(`${proc}/${pid}`)
      } catch (error) {
        if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
      }
    }
    return sum
  }
  /** User and system time, with those of the children that have ended. */
  const cpuOf = (folder: string) => {
    const stat = readFileSync(`${folder}/stat`, 'utf8')
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / ticksPerSecond
  }
  /** Shared pages count once, and mapped files, such as libraries, not at all. */
  const memoryOf = (folder: string) =>
    [...readFileSync(`${folder}/smaps_rollup`, 'utf8').matchAll(/^Pss_(?:Anon|Shmem): +(\d+)/gm)].reduce(
      (sum, [, kibibytes]) => sum + 1024 * Number(kibibytes),
      0,
    )

  return {
    exit: once(child, 'close'),
    streams: [child.stdout, child.stderr],
    cpuSeconds: () => sumOverProcesses(cpuOf),
    memoryBytes: () => sumOverProcesses(memoryOf),
  }
}

export type Sandbox = Awaited<ReturnType<typeof startSandbox>>
