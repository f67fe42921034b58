import { type ChildProcess, spawn } from 'node:child_process'

/**
 * Makes sure that a training script (`leader`) and its process group die when medoid exits, even on SIGKILL. Otherwise
 * the script would keep its GPU until the end of its round.
 *
 * A helper shell waits on a pipe that only medoid holds open, and kills the group when the pipe closes.
 */
export function endWithThisProcess(leader: ChildProcess): void {
  if (leader.pid === undefined) return
  const watchdog = spawn('/bin/sh', ['-c', `read line; kill -s KILL -- -${leader.pid}`], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  // Without a shell, the script ends when it next uses its socket.
  watchdog.on('error', () => {})
  leader.once('exit', () => watchdog.kill('SIGKILL'))
}
