/**
 * Fits medoid into a limit on the address space (`ulimit -v`), which some batch systems and login nodes set.
 *
 * Such a limit also counts addresses that hold no data. By default, V8 reserves at least 8 GiB for every WebAssembly
 * memory, and a daemon has about seven, some of them in libp2p. Only options at the start of Node.js change that.
 */
import { type CodedError, createErrorFactory, type Sentences } from '../coded-error.ts'
import { formatBytes } from '../format.ts'
import { lazy } from '../lazy.ts'
import { readSystemFile } from './cgroups.ts'

const gibibyte = 2 ** 30
const pageBytes = 2 ** 16
/** The most that 32-bit addresses reach. */
const maxWasmBytes = 4 * gibibyte

/** The smallest limit under which a daemon trains a small model. */
export const leastAddressSpace = 8 * gibibyte

/** The share of the limit for each WebAssembly memory. All of them together take about half. */
const wasmShare = 1 / 16

/** The share of the limit that remains for vectors on the heap, beside WebAssembly memories, threads and code. */
export const heapShare = 1 / 4

/** Returns the soft limit in a text like /proc/self/limits, in bytes; infinity if there is none. */
export function parseAddressSpaceLimit(limits: string): number {
  return Number(/^Max address space +(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY)
}

/** Returns this process's limit in bytes; infinity if there is none, and on other systems than Linux. */
export const addressSpaceLimit = lazy(() => parseAddressSpaceLimit(readSystemFile('/proc/self/limits')))

const maxPagesOption = '--wasm-max-mem-pages'

/** Returns the options that every process of Node.js needs under `limit`. They change no result. */
export function addressSpaceOptions(limit = addressSpaceLimit()): string[] {
  if (!Number.isFinite(limit)) return []
  const pages = Math.floor(Math.min(maxWasmBytes, limit * wasmShare) / pageBytes)
  // The first option makes the code check its bounds, so that a memory needs no addresses beyond its maximum.
  return ['--disable-wasm-trap-handler', `${maxPagesOption}=${pages}`]
}

/** Returns the size to which a WebAssembly memory of this process can grow. */
export function wasmMemoryBytes(options: readonly string[] = process.execArgv): number {
  const pages = options.findLast((option) => option.startsWith(`${maxPagesOption}=`))?.split('=')[1]
  return pages === undefined ? maxWasmBytes : Math.min(maxWasmBytes, Number(pages) * pageBytes)
}

/** Returns how many threads a pool may start. V8 reserves 512 MiB for the code of each, so the pool takes an eighth. */
export const affordableThreads = (limit = addressSpaceLimit()): number =>
  Math.max(1, Math.floor(limit / (4 * gibibyte)))

/**
 * Under a limit, replaces this process by one with the options for it. The process keeps its id and its standard
 * streams, but would lose an IPC channel. So medoid passes the options to its own children from the start.
 */
export function restartForAddressSpace(moreOptions: readonly string[]): void {
  const { execPath, execArgv, argv, env } = process
  const options = addressSpaceOptions()
  if (options.every((option) => execArgv.includes(option))) return
  // glibc reserves 64 MiB for each arena, and by default creates up to eight of them for each core.
  const environment = { MALLOC_ARENA_MAX: '2', ...env }
  process.execve?.(
    execPath,
    [execPath, ...execArgv, ...moreOptions, ...options, ...argv.slice(1)],
    environment,
  )
}

interface AddressSpaceProblem {
  readonly code: 'MACHINE_TOO_LITTLE_ADDRESS_SPACE'
  readonly limit: number
  /** Unknown if a reservation has failed. */
  readonly needed?: number
}

export const addressSpaceSentences: Sentences<AddressSpaceProblem> = {
  /** The limit on the address space (`ulimit -v`) is too low. */
  MACHINE_TOO_LITTLE_ADDRESS_SPACE: ({ limit, needed }) => {
    const found = `The address space is limited to ${formatBytes(limit)}`
    const job = "or raise the job's limit, such as h_vmem or vmem"
    return needed === undefined
      ? `${found}, and is used up. Run ulimit -v unlimited, ${job}. Start a program of your own with node ${addressSpaceOptions(limit).join(' ')}.`
      : `${found}, and medoid needs at least ${formatBytes(needed)}. Run ulimit -v ${Math.ceil(needed / 1024)} or more, ${job}.`
  },
}

const addressSpaceError = createErrorFactory(addressSpaceSentences)

/** @throws MACHINE_TOO_LITTLE_ADDRESS_SPACE */
export function requireAddressSpace(needed: number, limit = addressSpaceLimit()): void {
  if (limit < needed) throw addressSpaceError({ code: 'MACHINE_TOO_LITTLE_ADDRESS_SPACE', limit, needed })
}

/** Returns the error for a reservation that has failed; undefined if there is no limit to blame. */
export function exhaustedAddressSpace(cause: unknown): CodedError | undefined {
  const limit = addressSpaceLimit()
  if (!Number.isFinite(limit)) return undefined
  return addressSpaceError({ code: 'MACHINE_TOO_LITTLE_ADDRESS_SPACE', limit }, { cause })
}
