/** Finds and loads module files: modules that users wrote, and the entry points of threads and child processes. */
import { type ChildProcess, type ForkOptions, fork } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { basename, extname, resolve, sep } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { reasonOf } from './coded-error.ts'
import { addressSpaceOptions } from './machine/address-space.ts'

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

/** `src/` or `dist/`. */
const ownCode = fileURLToPath(new URL('..', import.meta.url))

/** Whether the file at `path` is a part of medoid. */
export const isMedoidModule = (path: string): boolean => path.startsWith(ownCode)

/** Matches `at f (FILE:3:7)` and `at FILE:3:7`, and the line `FILE:3` that Node.js puts before a syntax error. */
const place = /(?:^|^\s+at (?:async )?|^\s+at .*? \()(file:\/\/\/\S+?|\/.+?):(\d+)(?::\d+)?\)?$/gm

/** Messages cut long reasons, which must not remove the line. */
const maxReasonLength = 140

/** Returns the error's message with the user's line that threw it, if the error names one: `no data (rule.ts:12)`. */
export function reasonWithLine(error: unknown): string {
  const reason = reasonOf(error)
  const stack = error instanceof Error ? (error.stack ?? '') : ''
  for (const [, location = '', line] of stack.matchAll(place)) {
    const file = location.startsWith('file:') ? fileURLToPath(location) : location
    if (isMedoidModule(file) || file.includes(`${sep}node_modules${sep}`)) continue
    const brief = reason.length > maxReasonLength ? `${reason.slice(0, maxReasonLength)}...` : reason
    return `${brief} (${basename(file)}:${line})`
  }
  return reason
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

/** Returns the options for a child process of Node.js that runs medoid. */
export const childOptions = (): string[] => [noDebugger, ...addressSpaceOptions()]

/** Starts `module` in a child process with an IPC channel. */
export function forkModule(
  module: URL | string,
  options: ForkOptions = {},
  args: readonly string[] = [],
): ChildProcess {
  // Only with the default `execArgv` does Node.js leave out the parent's `--eval`.
  const env = { ...process.env, NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} ${noDebugger}` }
  return fork(module, args, { ...options, env })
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

/** Whether Node.js has refused `import` or `export`. It does so beside the package.json that `npm init` writes. */
export function isReadAsCommonJs(reason: string): boolean {
  return /^(?:Cannot use import statement outside a module|Unexpected token 'export')/.test(reason)
}

/** Returns the remedy for the error message `reason`. */
export function moduleRemedy(reason: string, otherwise = 'Give a .ts or .js module.'): string {
  return isReadAsCommonJs(reason)
    ? 'If Node.js reads the file as CommonJS, rename it to .mts (.mjs for JavaScript), or set "type": "module" in package.json.'
    : otherwise
}
