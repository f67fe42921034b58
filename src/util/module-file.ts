/** Finds and loads module files: modules that users wrote, and the entry points of threads and child processes. */
import { type ChildProcess, type ForkOptions, fork } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { extname, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

const extensions = new Set(['.ts', '.mts', '.js', '.mjs'])

/** Whether `path` names a JavaScript or TypeScript module, by its extension. */
export function isModulePath(path: string): boolean {
  return extensions.has(extname(path))
}

/**
 * The exports of a module that a user wrote. A TypeScript module needs no build. Rejects with the error that the module
 * throws.
 */
export function importModule(path: string): Promise<Readonly<Record<string, unknown>>> {
  return import(pathToFileURL(resolve(path)).href)
}

/**
 * The URL of the module `name` in the folder of the calling module. The caller passes its `import.meta.url`, and `name`
 * without an extension. The extension is `.ts` in `src` and `.js` in `dist`.
 */
export function siblingModule(importMetaUrl: string, name: string): URL {
  const extension = importMetaUrl.endsWith('.ts') ? 'ts' : 'js'
  return new URL(`${name}.${extension}`, importMetaUrl)
}

/** The option for every child process of Node.js. Otherwise SIGUSR1 opens its debugger to all users of the machine. */
export const noDebugger = '--disable-sigusr1'

/** Starts `module` in a child process with an IPC channel. */
export function forkModule(module: URL | string, options: ForkOptions = {}): ChildProcess {
  // Only with the default `execArgv` does Node.js leave out the parent's `--eval`.
  const env = { ...process.env, NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} ${noDebugger}` }
  return fork(module, { ...options, env })
}

/**
 * Reads a file that the build generates. For a caller in `src/x/` or `dist/x/`, this is `dist/x/<name>`. Returns
 * undefined if the file does not exist.
 *
 * @param importMetaUrl the caller's `import.meta.url`
 */
export function readBuilt(importMetaUrl: string, name: string): Uint8Array<ArrayBuffer> | undefined {
  const root = new URL('../../', import.meta.url)
  const folder = importMetaUrl.slice(root.href.length).replace(/^src\//, 'dist/')
  try {
    return readFileSync(new URL(name, new URL(folder, root)))
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined
    throw error
  }
}
