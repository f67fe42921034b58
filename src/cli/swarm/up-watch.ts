/** Shows the peer of `medoid up` on the terminal. */

import { spawn } from 'node:child_process'
import { resultReporter } from '../../results/dashboard/progress-line.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import type { Screen } from '../../util/terminal/terminal.ts'
import { startupLines } from '../shared/peer-lines.ts'
import type { PeerOutput } from '../shared/peer-output.ts'

/** How often the status line is redrawn on a terminal. */
const liveMs = 200
/** How often the status is read when its line cannot be redrawn in place, as in a pipe or with `--json`. */
const plainMs = 5_000

interface WatchFlags {
  readonly json: boolean
  readonly trainer?: string
  readonly dataset?: string
  readonly rule?: string
}

export class PeerWatch implements Disposable {
  readonly #output: PeerOutput
  readonly #screen: Screen
  readonly #resultLine = resultReporter()
  #steps = 0
  #timer: NodeJS.Timeout | undefined

  constructor(output: PeerOutput, screen: Screen) {
    this.#output = output
    this.#screen = screen
  }

  /** @param data the state directory */
  start(data: string, flags: WatchFlags, read: () => DaemonStatus): void {
    const { say, show, isTerminal } = this.#output
    const status = read()
    this.#steps = status.swarm.steps
    const lines = startupLines(data, status, joinWords(flags))
    // The `join` line has the id and the addresses too.
    const isShort = isTerminal && status.addresses.length > 0
    for (const line of lines) if (!(isShort && /^(?:id|listen) /.test(line))) say(line)
    notifyReady(lines[0] ?? '')
    show(status)
    this.#timer = setInterval(() => show(read()), this.#screen.isLive && !flags.json ? liveMs : plainMs)
  }

  showResult(evaluation: DaemonStatus['evaluation']): void {
    const result = this.#resultLine(evaluation, this.#steps)
    if (result !== undefined) this.#output.say(`round   ${result}`)
  }

  /** Leaves the status line as it is. */
  settle(): void {
    clearInterval(this.#timer)
    this.#screen.settle()
  }

  [Symbol.dispose](): void {
    this.settle()
  }
}

/** People pass the line on, and any argument or variable may be a secret. So only a program with its script is repeated. */
export const shownCommand = (trainer: string): string =>
  /^(?:[\w./~-]+ ){0,2}[\w./~-]+\.(?:py|[cm]?[jt]s|sh)$/.test(trainer) && !/ -/.test(trainer)
    ? trainer
    : 'COMMAND'

/** Returns the options that the printed command for other peers needs. */
function joinWords({ trainer, dataset, rule }: WatchFlags): string[] {
  return [
    ...(trainer === undefined ? [] : ['--trainer', shownCommand(trainer)]),
    ...(dataset === undefined ? [] : ['--dataset', 'PATH']),
    ...(rule === undefined ? [] : ['--rule', rule]),
  ]
}

/**
 * Tells systemd that the peer is ready, if systemd started it as a service with `NotifyAccess`. `systemctl status` shows
 * the text `status`.
 */
function notifyReady(status: string): void {
  if (process.env.NOTIFY_SOCKET === undefined) return
  // Node cannot send to systemd's datagram socket itself.
  spawn('systemd-notify', ['--ready', `--status=${status}`], { stdio: 'ignore' }).on('error', () => {})
}
