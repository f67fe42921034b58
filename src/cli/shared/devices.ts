/**
 * The options `--gpu` and `--threads`. They become environment variables, which the engines' native libraries, the
 * process that tries the engines, and a training script all read.
 */
import { findGraphicsCards, type GraphicsCard } from '../../model/engines/graphics-cards.ts'
import { requestedThreads } from '../../model/engines/threads.ts'
import type { BackendChoice } from '../../model/learner-options.ts'
import { commandError } from '../../util/command-errors.ts'

export interface DeviceFlags {
  /** The number of a card, as `nvidia-smi` shows it, or the position of an assigned MIG instance. */
  readonly gpu?: number
  readonly threads?: number
  readonly backend: BackendChoice
  readonly trainer?: string
}

/**
 * Sets the variables, and returns the flags. With `--gpu`, the backend `auto` becomes `cuda`, so that a card that does
 * not work is an error.
 *
 * @throws COMMAND_BAD_OPTION, COMMAND_CONFLICT
 */
export function applyDeviceFlags<Flags extends DeviceFlags>(
  flags: Flags,
  env = process.env,
  findCards: () => readonly GraphicsCard[] = findGraphicsCards,
): Flags {
  const { gpu, threads, backend, trainer } = flags
  // A script sets its own number of threads.
  if (threads !== undefined && trainer === undefined)
    env.OMP_NUM_THREADS = `${Math.min(threads, requestedThreads(env))}`
  if (gpu === undefined) return flags
  if (!['auto', 'cuda', 'tensorflow'].includes(backend))
    throw commandError({ code: 'COMMAND_CONFLICT', options: `--gpu and --backend ${backend}` })
  const ready = findCards().filter(({ number, obstacle }) => number !== undefined && obstacle === undefined)
  if (ready.length === 0)
    throw badGpu(gpu, 'the number of an NVIDIA GPU, but none is ready here. Run medoid doctor without --gpu')
  const assigned = env.CUDA_VISIBLE_DEVICES
  if (assigned?.startsWith('MIG-')) {
    env.CUDA_VISIBLE_DEVICES = selectInstance(gpu, assigned)
  } else {
    if (!ready.some(({ number }) => number === gpu))
      throw badGpu(gpu, ready.map(({ number, name }) => `${number} (${name})`).join(' or '))
    env.CUDA_DEVICE_ORDER = 'PCI_BUS_ID'
    env.CUDA_VISIBLE_DEVICES = `${gpu}`
  }
  return backend === 'auto' && trainer === undefined ? { ...flags, backend: 'cuda' } : flags
}

/**
 * A MIG instance is a part of a GPU. The GPU's number could select a part that this process was not assigned, so `gpu`
 * counts the instances in the list `assigned`, from 0.
 */
function selectInstance(gpu: number, assigned: string): string {
  const instances = assigned.split(',').flatMap((entry) => entry.trim() || [])
  const selected = instances[gpu]
  if (selected !== undefined) return selected
  throw badGpu(gpu, instances.map((name, position) => `${position} (${name})`).join(' or '))
}

function badGpu(gpu: number, allowed: string): Error {
  return commandError({ code: 'COMMAND_BAD_OPTION', option: '--gpu', value: `${gpu}`, allowed })
}
