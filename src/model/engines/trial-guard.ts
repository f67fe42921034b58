/**
 * A watchdog for the child process in which an engine is tried out. Kills the child if it uses too much memory or
 * outlives its parent. The watchdog runs in its own thread, because an engine blocks the main thread.
 */
import { workerData } from 'node:worker_threads'

export interface GuardOptions {
  /** The process ID of the parent process. */
  readonly parent: number
  readonly maxBytes: number
}

const { parent, maxBytes } = workerData as GuardOptions
const checkEveryMs = 50

setInterval(() => {
  if (process.ppid !== parent || process.memoryUsage.rss() > maxBytes) process.kill(process.pid, 'SIGKILL')
}, checkEveryMs)
