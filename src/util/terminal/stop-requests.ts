/** Detects when a command should stop: on a signal, or when its parent process exits. */
import { isatty } from 'node:tty'
import { advanceWarning } from '../../util/signal.ts'

/**
 * A second stop request within this time is ignored. One Ctrl-C can arrive twice: once from the terminal, and once
 * forwarded by npm.
 */
const repeatMs = 500
const parentCheckMs = 1_000

/**
 * Calls `stop` when this process should end:
 * - at Ctrl-C or SIGTERM;
 * - at SIGUSR2, by which schedulers announce that they will kill a job;
 * - when the terminal closes (SIGHUP);
 * - when the IPC channel to the parent process closes;
 * - when the npm process that started this one ends.
 * `isUrgent` is true from the second Ctrl-C or SIGTERM on. SIGUSR1 is ignored, because Node.js would open its debugger.
 * Returns a function that stops listening.
 *
 * `nohup` keeps a program alive by making it ignore SIGHUP, but Node.js undoes this at startup. `nohup` also redirects
 * the standard streams away from the terminal. So this function ignores SIGHUP if no standard stream is a terminal.
 */
export function onStopRequest(stop: (isUrgent: boolean, reason?: Error) => void): () => void {
  const hasTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor))
  let lastRequest = Number.NEGATIVE_INFINITY
  const request = () => stop(false)
  const interrupt = () => {
    if (performance.now() - lastRequest < repeatMs) return
    const isUrgent = Number.isFinite(lastRequest)
    lastRequest = performance.now()
    stop(isUrgent)
  }
  // npm runs a command in a shell. SIGTERM ends npm and the shell, but does not reach the command.
  const parent = process.ppid
  const checkParent = () => {
    if (process.ppid === parent) return
    clearInterval(timer)
    request()
  }
  const timer = process.env.npm_command === undefined ? undefined : setInterval(checkParent, parentCheckMs)
  timer?.unref()
  const hangUp = () => {
    if (hasTerminal) request()
    // npm cannot ignore SIGHUP, so the same signal has ended npm. The end of npm must not count as a request here.
    else clearInterval(timer)
  }
  const listeners = {
    SIGINT: interrupt,
    SIGTERM: interrupt,
    SIGUSR1() {},
    SIGUSR2: () => stop(false, advanceWarning),
    SIGHUP: hangUp,
    disconnect: request,
  }
  for (const [event, listener] of Object.entries(listeners)) process.on(event, listener)
  // The parent may have ended while this process was loading. Other programs than medoid may disconnect at once to detach it.
  const isSupervised = (process.env.MEDOID_STUDY ?? process.env.MEDOID_REHEARSAL) !== undefined
  if (isSupervised && process.connected === false) request()
  return () => {
    clearInterval(timer)
    for (const [event, listener] of Object.entries(listeners)) process.off(event, listener)
  }
}
