/** Measures a command and all processes that it starts, through Linux's /proc. */
import { type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'

export interface ProcessUsage {
  /** 0 for the command itself, 1 for its children, and so on. */
  readonly depth: number
  readonly cpuSeconds: number
  /** The kernel's record of the largest resident memory, shared libraries included. */
  readonly peakMB: number
  /** The resident part of the executable and its libraries, which processes have in common. */
  readonly codeMB: number
}

/** What a process uses after its last sample is not counted. */
const sampleEveryMs = 25
const mbPerKiB = 1024 / 1e6
const ticksPerSecond = 100

export async function measureProcesses(
  command: string,
  args: readonly string[],
  options: SpawnOptions,
): Promise<ProcessUsage[]> {
  const child = spawn(command, args, { ...options, stdio: ['ignore', 'ignore', 'inherit'] })
  const usages = new Map<string, ProcessUsage>()

  const timer = setInterval(() => sampleTree(`${child.pid}`, 0, usages), sampleEveryMs)
  const [code] = await once(child, 'exit').finally(() => clearInterval(timer))
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} has failed`)

  return [...usages.values()]
}

function sampleTree(pid: string, depth: number, usages: Map<string, ProcessUsage>): void {
  const [user, system] = readOfProcess(pid, 'stat').split(') ')[1]?.split(' ').slice(11) ?? []
  const [, peak, code] = /VmHWM:\s+(\d+).*RssFile:\s+(\d+)/s.exec(readOfProcess(pid, 'status')) ?? []
  if (peak === undefined) return

  const cpuSeconds = (Number(user) + Number(system)) / ticksPerSecond
  usages.set(pid, { depth, cpuSeconds, peakMB: Number(peak) * mbPerKiB, codeMB: Number(code) * mbPerKiB })

  for (const child of readOfProcess(pid, `task/${pid}/children`).match(/\d+/g) ?? [])
    sampleTree(child, depth + 1, usages)
}

/** Returns an empty text if the process has ended. */
function readOfProcess(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8')
  } catch {
    return ''
  }
}
