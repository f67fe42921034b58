/** Checks whether this machine has enough memory and disk space for the model of a swarm. */
import { stat, statfs } from 'node:fs/promises'
import { formatBytes } from '../../util/format.ts'
import { heapShare, requireAddressSpace } from '../../util/machine/address-space.ts'
import { freeBytes } from '../../util/machine/disk-space.ts'
import { freeMemory, memoryLimit } from '../../util/machine/memory-limit.ts'
import type { DaemonCost, DiskNeed, Need } from '../cost/predict-cost.ts'
import { daemonError } from '../errors.ts'
import { statePath } from '../state/state-files.ts'

/** The resources of this machine, in bytes. */
export interface Machine {
  /** The maximum amount of memory that this process may use. */
  readonly memory: number
  /** Unknown on macOS, whose figure may count the cache of files as used. */
  readonly freeMemory: number | undefined
  /** The free space on the disk of the state directory. */
  readonly freeDisk: number
}

export async function readMachine(stateDirectory: string): Promise<Machine> {
  return {
    memory: memoryLimit(),
    freeMemory: freeMemory(),
    freeDisk: freeBytes(await statfs(stateDirectory)),
  }
}

/** @throws DAEMON_TOO_LITTLE_MEMORY, MACHINE_TOO_LITTLE_ADDRESS_SPACE if the model does not fit, even if nothing else runs */
export function requireMemory({ memory }: Machine, { least: needed }: Need): void {
  requireAddressSpace(needed / heapShare)
  if (memory >= needed) return
  throw daemonError({
    code: 'DAEMON_TOO_LITTLE_MEMORY',
    needed: formatBytes(needed),
    found: formatBytes(memory),
  })
}

/** @throws DAEMON_TOO_LITTLE_DISK if there is no room for the files of a run */
export function requireDisk({ freeDisk }: Machine, { least: needed }: Need, data: string): void {
  if (freeDisk >= needed) return
  throw daemonError({
    code: 'DAEMON_TOO_LITTLE_DISK',
    data,
    needed: formatBytes(needed),
    found: formatBytes(freeDisk),
  })
}

export const describeMemoryNeed = ({ peak }: Need): string =>
  `the daemon needs up to ${formatBytes(peak)} of memory, beside the training`

export function describeDiskNeed({ peak, underAttack }: DiskNeed): string {
  const attacked = underAttack > peak ? `, or ${formatBytes(underAttack)} under attack` : ''
  return `the run needs up to ${formatBytes(peak)} of disk${attacked}`
}

/** Whether the disk has room for the run, also under attack. The models that `data` already holds need no new room. */
export async function hasDiskFor({ freeDisk }: Machine, need: DiskNeed, data: string): Promise<boolean> {
  let missing = need.underAttack - freeDisk
  if (missing <= 0) return true
  for (const name of [
    'first-model.bin',
    'first-model.onnx',
    'checkpoint.safetensors',
    'model.safetensors',
    'medoid-round-positions.safetensors',
  ] as const) {
    const file = await stat(statePath(data, name)).catch(() => undefined)
    missing -= file?.size ?? 0
  }
  return missing <= 0
}

/** Returns the warnings of `up` for a machine that can start the run, but may not last through it. */
export async function shortageWarnings(
  machine: Machine,
  { memory, disk }: Pick<DaemonCost, 'memory' | 'disk'>,
  data: string,
): Promise<string[]> {
  const warnings: string[] = []
  if (machine.memory < memory.peak)
    warnings.push(
      `${describeMemoryNeed(memory)}, and may use ${formatBytes(machine.memory)}. Give it more memory`,
    )
  if (!(await hasDiskFor(machine, disk, data)))
    warnings.push(`${describeDiskNeed(disk)}, and ${formatBytes(machine.freeDisk)} are free. Make room`)
  return warnings
}
