/**
 * Replaces the functions by which Node.js reaches the operating system: clocks, timers, random numbers, sockets,
 * files and threads. Code outside a virtual process still gets the real ones.
 */
import crypto from 'node:crypto'
import { getEventListeners } from 'node:events'
import fs from 'node:fs'
import files from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import os from 'node:os'
import { matchesGlob } from 'node:path'
import timers from 'node:timers/promises'
import { abortable } from '../../src/util/signal.ts'
import { replaceCrypto } from './cheap-crypto.ts'
import { VirtualDisk } from './disk.ts'
import { type VirtualNetwork, VirtualServer } from './network.ts'
import { currentProcess, systemError, type VirtualProcess, VirtualTimer } from './process.ts'
import { replaceScratch } from './scratch.ts'
import { replaceThreads } from './threads.ts'

/** What the processes of a simulation can reach. */
export interface VirtualSystem {
  readonly network: VirtualNetwork
  readonly disks: readonly VirtualDisk[]
}

export interface SystemOptions {
  /** Whether `cheap-crypto.ts` replaces signatures and encryption. The traffic stays the same. @default true */
  readonly cheapCrypto?: boolean
}

// Node.js draws random numbers when it loads its matcher. They would shift those of the first scenario in a process.
matchesGlob('', '*')

const epochMs = Date.UTC(2030, 0)

/** Makes virtual processes call `virtual` in place of the function `name` of `owner`. */
export type Replace = <Arguments extends unknown[]>(
  owner: object,
  name: string,
  virtual: (process: VirtualProcess, ...args: Arguments) => unknown,
) => void

/** Returns the function that puts the real functions back. Only one system can be installed at a time. */
export function installSystem(system: VirtualSystem, { cheapCrypto = true }: SystemOptions): () => void {
  const undo: (() => void)[] = []
  const replace: Replace = (owner, name, virtual) => {
    const real = Reflect.get(owner, name)
    undo.push(() => Reflect.set(owner, name, real))
    Reflect.set(owner, name, (...args: never) => {
      const process = currentProcess()
      return process === undefined
        ? real.apply(owner, args)
        : Reflect.apply(virtual, owner, [process, ...(args as [])])
    })
  }
  const { nodeTiming } = performance
  const setTiming = (get: () => object) =>
    Object.defineProperty(performance, 'nodeTiming', { configurable: true, get })
  setTiming(() => (currentProcess() === undefined ? nodeTiming : { idleTime: performance.now() }))
  undo.push(() => setTiming(() => nodeTiming))
  undo.push(trackSignals(replace))
  undo.push(replaceScratch())
  undo.push(replaceThreads())
  replaceTime(replace)
  replaceChance(replace)
  replaceDevices(replace, system)
  if (cheapCrypto) replaceCrypto(replace)
  syncBuiltinESMExports()
  return () => {
    for (const restore of undo) restore()
    syncBuiltinESMExports()
  }
}

/**
 * Node.js keeps the listeners of two kinds of signal alive, and with them the whole simulation: a result of
 * `AbortSignal.any`, and the option `signal` of `addEventListener`. A killed process never aborts its signals. Returns
 * the function that removes these listeners.
 */
function trackSignals(replace: Replace): () => void {
  const { any } = AbortSignal
  const signals: WeakRef<AbortSignal>[] = []
  replace(AbortSignal, 'any', (_, sources: AbortSignal[]) => {
    const signal = any(sources)
    signals.push(new WeakRef(signal))
    return signal
  })

  const { addEventListener } = EventTarget.prototype
  EventTarget.prototype.addEventListener = function (type, listener, options) {
    const signal = typeof options === 'object' ? options?.signal : undefined
    if (signal !== undefined && currentProcess() !== undefined) signals.push(new WeakRef(signal))
    addEventListener.call(this, type, listener, options)
  }

  return () => {
    EventTarget.prototype.addEventListener = addEventListener
    for (const signal of signals.flatMap((reference) => reference.deref() ?? []))
      for (const listener of getEventListeners(signal, 'abort'))
        signal.removeEventListener('abort', listener as () => void)
  }
}

function replaceTime(replace: Replace): void {
  replace(Date, 'now', ({ clock, host }) => Math.floor(epochMs + clock.now() + host.clockOffsetMs))
  replace(performance, 'now', ({ clock, startedAt }) => clock.now() - startedAt)
  // Code takes no virtual time, so nobody uses up a budget of processor time.
  replace(process, 'threadCpuUsage', () => ({ user: 0, system: 0 }))
  for (const kind of ['Timeout', 'Interval', 'Immediate']) {
    replace(globalThis, `set${kind}`, (process, run: (...args: unknown[]) => void, ...args: unknown[]) => {
      const ms = kind === 'Immediate' ? 0.01 : Math.max(1, Number(args.shift()) || 0)
      return new VirtualTimer(process, ms, () => run(...args), kind === 'Interval')
    })
    replace(globalThis, `clear${kind}`, (_, timer?: VirtualTimer) => timer?.close?.())
  }
  replace(timers, 'setTimeout', (process, ms: number, value: unknown, options?: { signal?: AbortSignal }) => {
    const passed = new Promise((resolve) => process.after(ms, () => resolve(value)))
    return options?.signal === undefined ? passed : abortable(passed, options.signal)
  })
  const timedOut = new DOMException('The operation was aborted due to timeout', 'TimeoutError')
  replace(AbortSignal, 'timeout', (process, ms: number) => {
    if (!Number.isInteger(ms) || ms < 0) throw systemError('ERR_OUT_OF_RANGE', `delay ${ms}`)
    const controller = new AbortController()
    process.after(ms, () => controller.abort(timedOut))
    return controller.signal
  })
}

/** The session keys of Noise and the ids of processes stay random. They decide nothing. */
function replaceChance(replace: Replace): void {
  const fill = ({ random }: VirtualProcess, array: ArrayBufferView) => {
    const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength)
    for (let i = 0; i < bytes.length; i++) bytes[i] = random.below(256)
    return array
  }
  replace(Math, 'random', ({ random }) => random.uniform())
  replace(globalThis.crypto, 'getRandomValues', fill)
  replace(crypto, 'randomFillSync', fill)
  replace(crypto, 'randomBytes', (process, length: number) => fill(process, Buffer.alloc(length)))
}

/** SQLite only locks the directory, and a virtual machine never runs two daemons. */
class DatabaseSync {
  exec(): void {}
  close(): void {}
}

function replaceDevices(replace: Replace, { network, disks }: VirtualSystem): void {
  replace(os, 'networkInterfaces', () => ({}))
  replace(net, 'connect', (process, address: string) => network.connect(process, address))
  replace(net, 'createServer', (process, ...args: unknown[]) => {
    const onConnection = args.find((arg) => typeof arg === 'function')
    return new VirtualServer(network, process).on('connection', (socket) => onConnection?.(socket))
  })
  // Virtual time runs on during a call of the real disk, so a seed would no longer determine the run.
  const withoutEffect = ['access', 'chmod', 'lstat', 'mkdtemp', 'readlink', 'rmdir', 'utimes', 'writeFile']
  for (const name of [...Object.keys(new VirtualDisk('').calls), ...withoutEffect])
    replace(files, name, async (_, path: string, ...args: unknown[]) => {
      // No virtual disk is read-only.
      if (name === 'access' && args[0] === fs.constants.W_OK) return undefined
      const disk = disks.find(({ directory }) => `${path}/`.startsWith(`${directory}/`))
      if (disk === undefined || withoutEffect.includes(name)) throw systemError('ENOENT', path)
      return Reflect.get(disk.calls, name)(path, ...args)
    })
  const { getBuiltinModule } = process
  replace(fs, 'createReadStream', async function* (_, path: string, { start = 0 } = {}) {
    yield (await files.readFile(path)).subarray(start)
  })
  replace(process, 'getBuiltinModule', (_, id: string) =>
    id === 'node:sqlite' ? { DatabaseSync } : getBuiltinModule(id),
  )
}
