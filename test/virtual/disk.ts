/**
 * One directory in memory. A power cut loses contents that were not synced, and may undo each rename since the last sync.
 * Of appended bytes that were not synced, it may keep any beginning.
 */
import { basename } from 'node:path'
import type { Random } from '../../src/util/prng.ts'
import { currentProcess, systemError } from './process.ts'

interface File {
  content: Buffer
  synced: Buffer
  isAppended?: boolean
}

export class VirtualDisk {
  readonly directory: string
  /** Called before each operation takes effect. It may kill the process, or throw. */
  beforeOperation: (operation: string, name: string) => void = () => {}
  /** If false, the disk ignores syncs of the directory. */
  syncsDirectory = true
  /** If false, the disk ignores syncs of files to which bytes were appended. */
  syncsAppends = true
  /** If false, the disk has no room for a saved round, so that restarts take the way of very short rounds. */
  savesRounds = true
  /** The number of renames that power cuts have undone. */
  lostRenames = 0
  #files = new Map<string, File>()
  #synced = new Map<string, File>()

  constructor(directory: string) {
    this.directory = directory
  }

  /** Returns a copy of all files, by name. */
  backUp(): Map<string, Buffer> {
    return new Map(Array.from(this.#files, ([name, { content }]) => [name, content]))
  }

  /** Replaces all files. */
  restore(files: Iterable<readonly [string, Buffer]>): void {
    this.#files = new Map(Array.from(files, ([name, content]) => [name, { content, synced: content }]))
    this.#synced = new Map(this.#files)
  }

  cutPower(random: Random): void {
    const names = new Set([...this.#files.keys(), ...this.#synced.keys()])
    this.restore(
      [...names].flatMap((name) => {
        const file = (random.below(2) === 0 ? this.#files : this.#synced).get(name)
        if (file !== this.#files.get(name) && !name.endsWith('.tmp')) this.lostRenames++
        if (file === undefined) return []
        const { content, synced, isAppended } = file
        const unsynced = isAppended ? content.length - synced.length : 0
        const kept = unsynced > 0 ? content.subarray(0, synced.length + random.below(unsynced + 1)) : synced
        return [[name, kept] as const]
      }),
    )
  }

  /** The functions of `node:fs/promises` that a daemon uses. */
  readonly calls = {
    mkdir: async () => undefined,
    statfs: async () => ({ bavail: 1e6, bsize: 4096 }),
    realpath: async (path: string) => path,
    readdir: async () => [...this.#files.keys()],
    stat: async (path: string) => ({
      mode: 0o600,
      size: this.#file(path).content.length,
      isFile: () => true,
    }),
    readFile: async (path: string, encoding?: 'utf8') =>
      encoding ? this.#file(path).content.toString() : Buffer.from(this.#file(path).content),
    rm: (path: string) => this.#operate('rm', path, () => this.#files.delete(basename(path))),
    unlink: (path: string) => this.#operate('rm', path, () => this.#files.delete(basename(path))),
    truncate: (path: string, length: number) =>
      this.#operate('truncate', path, () => {
        this.#file(path).content = this.#file(path).content.subarray(0, length)
      }),
    rename: (from: string, to: string) =>
      this.#operate('rename', to, () =>
        this.#files.set(basename(to), this.#file(from)).delete(basename(from)),
      ),
    copyFile: (from: string, to: string) =>
      this.#operate('copy', to, () => this.#files.set(basename(to), { ...this.#file(from) })),
    link: (from: string, to: string) =>
      this.#operate('link', to, () => this.#files.set(basename(to), this.#file(from))),
    open: async (path: string, flags?: string) => {
      if (flags === 'w' && !this.savesRounds && path.includes('medoid-round'))
        throw systemError('ENOSPC', path)
      if (flags === 'w')
        await this.#operate('create', path, () =>
          this.#files.set(basename(path), { content: Buffer.of(), synced: Buffer.of() }),
        )
      return this.#handle(path)
    },
  }

  #handle(path: string): object {
    const close = async () => {}
    const syncDirectory = () => {
      if (this.syncsDirectory) this.#synced = new Map(this.#files)
    }
    if (path === this.directory) return { close, sync: () => this.#operate('sync', '.', syncDirectory) }
    const file = this.#file(path)
    return {
      close,
      [Symbol.asyncDispose]: close,
      stat: () => this.calls.stat(path),
      readFile: () => this.calls.readFile(path),
      read: async (into: Uint8Array, at: number, length: number, from: number) => ({
        buffer: into,
        bytesRead: file.content.copy(into, at, from, from + length),
      }),
      sync: () =>
        this.#operate('sync', path, () => {
          if (this.syncsAppends || !file.isAppended) file.synced = file.content
        }),
      appendFile: (data: Uint8Array) =>
        this.#operate('append', path, () =>
          Object.assign(file, { content: Buffer.concat([file.content, data]), isAppended: true }),
        ),
      writeFile: (data: string | Uint8Array | Iterable<Uint8Array>) =>
        this.#operate('write', path, () => {
          const isWhole = typeof data === 'string' || data instanceof Uint8Array
          file.content = isWhole ? Buffer.from(data) : Buffer.concat([...data])
        }),
    }
  }

  #file(path: string): File {
    const file = this.#files.get(basename(path))
    if (file === undefined) throw systemError('ENOENT', path)
    return file
  }

  async #operate(operation: string, path: string, apply: () => unknown): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, 1 + 2 * Math.random()))
    this.beforeOperation(operation, basename(path))
    if (currentProcess()?.hasEnded) await new Promise(() => {})
    apply()
  }
}
