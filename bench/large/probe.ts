/** Loaded into each daemon of a benchmark with `--import`. Appends a `Sample` to a file at each event, and changes nothing. */
import { subscribe } from 'node:diagnostics_channel'
import { appendFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import type { Socket } from 'node:net'
import { isMainThread } from 'node:worker_threads'
import type { StatusTracker } from '../../src/daemon/status/status-tracker.ts'

export interface Sample {
  /** `round` is the end of a round. The last round ends where the closing agreement begins. */
  readonly event: 'round' | 'closed' | 'exit'
  readonly step: number
  /** Processor seconds of all threads, without the script. */
  readonly cpu: number
  readonly mainCpu: number
  readonly seconds: number
  readonly peakBytes: number
  readonly bytesIn: number
  readonly bytesOut: number
  /** The longest stall of the event loop so far, on the clock and in processor seconds of the main thread. */
  readonly stall: number
  readonly stallCpu: number
}

const { PROBE_FILE: file, PROBE_ROUNDS: rounds } = process.env

if (isMainThread && file !== undefined) {
  const secondsOf = ({ user, system }: NodeJS.CpuUsage) => (user + system) / 1e6
  const now = () => ({ seconds: performance.now() / 1e3, mainCpu: secondsOf(process.threadCpuUsage()) })
  const sockets: Socket[] = []
  for (const channel of ['net.client.socket', 'net.server.socket'])
    subscribe(channel, (message) => sockets.push((message as { socket: Socket }).socket))

  // Stalls count from the moment at which the daemon has members.
  let tick: ReturnType<typeof now> | undefined
  let [stall, stallCpu] = [0, 0]
  const look = () => {
    if (tick === undefined) return
    const before = tick
    tick = now()
    stall = Math.max(stall, tick.seconds - before.seconds)
    stallCpu = Math.max(stallCpu, tick.mainCpu - before.mainCpu)
  }
  setInterval(look, 20).unref()

  const note = (event: Sample['event'], step: number) => {
    look()
    const sample: Sample = {
      ...now(),
      event,
      step,
      stall,
      stallCpu,
      cpu: secondsOf(process.cpuUsage()),
      peakBytes: 1024 * process.resourceUsage().maxRSS,
      bytesIn: sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0),
      bytesOut: sockets.reduce((sum, { bytesWritten }) => sum + bytesWritten, 0),
    }
    appendFileSync(file, `${JSON.stringify(sample)}\n`)
  }

  const watch = (tracker: StatusTracker) => {
    const { setMembers, updateProgress, recordStep } = tracker
    const last = Number(rounds)
    let isClosing = false
    tracker.setMembers = function (members) {
      tick ??= now()
      setMembers.call(this, members)
    }
    tracker.updateProgress = function (progress) {
      if (progress.step > last && !isClosing) note('round', last)
      isClosing ||= progress.step > last
      updateProgress.call(this, progress)
    }
    tracker.recordStep = function (report, transferMs) {
      recordStep.call(this, report, transferMs)
      note(report.step < last ? 'round' : 'closed', report.step)
    }
  }
  // The class is in a bundle that does not export it.
  Object.assign(globalThis, { watchStatusTracker: watch })
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context)
      const source = url.includes('/dist/') ? `${loaded.source}` : ''
      if (!/^(var StatusTracker = class|export class StatusTracker)\b/m.test(source)) return loaded
      return { ...loaded, source: `${source}\nwatchStatusTracker(StatusTracker.prototype)` }
    },
  })
  process.on('exit', () => note('exit', Number(rounds)))
}
