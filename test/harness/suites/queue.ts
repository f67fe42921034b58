/** Runs jobs side by side. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, open, readFile, rm } from 'node:fs/promises'
import { availableParallelism, cpus, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Job } from './jobs.ts'

export interface Result {
  readonly job: Job
  readonly failure: string | undefined
  readonly output: string
  readonly seconds: number
  /** Lacks the processes that have outlived their parents. */
  readonly cpuSeconds: number
}

/**
 * Starts the jobs in their order, one for each core. While jobs wait and leave cores idle, half as many again may run.
 * More would starve real daemons when the waiting ends.
 */
export async function runQueue(jobs: readonly Job[], run: (job: Job) => Promise<void>): Promise<void> {
  const cores = Math.min(availableParallelism(), 8)
  const running = new Set<Promise<unknown>>()
  for (const job of jobs) {
    while (running.size >= cores) {
      const hasRoom = idleCores().then((idle) => idle > 0.4 && running.size < Math.floor(1.5 * cores))
      if (await Promise.race([hasRoom, Promise.race(running).then(() => false)])) break
    }
    const done: Promise<unknown> = run(job).then(() => running.delete(done))
    running.add(done)
  }
  await Promise.all(running)
}

/** Returns how many cores are idle during the next two seconds, on average. */
async function idleCores(): Promise<number> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0)
  const before = idleMs()
  await sleep(2000, undefined, { ref: false })
  return (idleMs() - before) / 2000
}

const groups = new Set<number>()
process.once('exit', () => groups.forEach(killGroup))

function killGroup(id: number): void {
  groups.delete(id)
  try {
    process.kill(-id, 'SIGKILL')
  } catch {
    // All its processes have ended.
  }
}

/** Runs a job in a process group and a temporary directory of its own. The directory stays after a failure. */
export async function runJob(
  job: Job,
  { env, log, limitSeconds }: { env: NodeJS.ProcessEnv; log: string; limitSeconds: number },
): Promise<Result> {
  // The name is short, because the path of a socket has at most 107 bytes.
  const TMPDIR = await mkdtemp(join(tmpdir(), 't'))
  // A pipe would stay open as long as any process that the job has left behind.
  await using file = await open(log, 'w')
  const began = performance.now()
  const child = spawn('sh', ['-c', `(${job.command}) >&2; code=$?; times; exit $code`, 'sh', ...job.files], {
    // Keys and ledgers must not end up in the user's own folder.
    env: { ...env, TMPDIR, XDG_STATE_HOME: join(TMPDIR, 'state-home') },
    stdio: ['ignore', 'pipe', file.fd],
    detached: true,
  })
  await once(child, 'spawn')
  const group = Number(child.pid)
  groups.add(group)
  let failure: string | undefined
  const limit = setTimeout(() => {
    failure = `it did not end within ${limitSeconds} s`
    killGroup(group)
  }, 1000 * limitSeconds)
  const [times = [], [code, signal]] = await Promise.all([child.stdout?.toArray(), once(child, 'exit')])
  clearTimeout(limit)
  killGroup(group)
  if (code === 0)
    await rm(TMPDIR, { recursive: true, maxRetries: 5 }).catch(({ message }) => console.warn(message))
  else failure = `${failure ?? `it ended with ${signal ?? code}`}; its files are in ${TMPDIR}`
  return {
    job,
    failure,
    output: await readFile(log, 'utf8'),
    seconds: (performance.now() - began) / 1000,
    cpuSeconds: times
      .join('')
      .matchAll(/(\d+)m([\d.]+)s/g)
      .reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0),
  }
}
