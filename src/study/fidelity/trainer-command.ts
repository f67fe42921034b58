/**
 * Finds a `--trainer` that surely bypasses the frozen code. Only the command's words are visible here. The Python package
 * notices the other ways during a run, such as PYTHONPATH or an installed script.
 */
import { realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { isWithin } from '../../daemon/project/paths.ts'
import type { CodeListing } from '../frozen-code.ts'

export interface Bypass {
  /** The path as the command has it. */
  readonly path: string
  /** The path of the same file in the frozen copy. Absent if the copy has none. */
  readonly frozen?: string
}

/** Shell scripts are missing, because one from elsewhere often only prepares the environment. */
const programFile = /\.(?:py|[cm]?[jt]s|R|jl)$/

/** @param work the folder in which a run starts the command */
export function findBypass(
  command: string,
  listing: CodeListing,
  work: string,
  environment = process.env,
): Bypass | undefined {
  const { root, files, folders } = listing
  const frozenPaths = new Set([root, ...[...folders, ...files].map((path) => join(root, path))])
  const words = wordsOf(command, { ...environment, PWD: '.' })
  const places = words
    .flatMap((word) => word.split(/[=:]/))
    .flatMap((path) => {
      const inRun = resolve(work, path)
      const isInCopy = !isAbsolute(path) && isWithin(work, inRun)
      // The copy may not exist yet, and has the same entries as the original.
      const real = realPathOf(isInCopy ? resolve(root, path) : inRun)
      return real === undefined ? [] : { path, isInCopy, real, isFrozen: frozenPaths.has(real) }
    })
  const original = places.find(({ isFrozen, isInCopy }) => isFrozen && !isInCopy)
  if (original !== undefined) return { path: original.path, frozen: relative(root, original.real) || '.' }

  const programs = places.filter(({ path }) => programFile.test(path))
  // A launcher from elsewhere may start a frozen program or module.
  if (words.includes('-m') || programs.some(({ isFrozen }) => isFrozen)) return undefined
  return programs[0] && { path: programs[0].path }
}

/** Splits a command as a shell would, and expands `~` and plain variables. It runs nothing. */
function wordsOf(command: string, environment: NodeJS.ProcessEnv): string[] {
  const expand = (text: string) =>
    text.replaceAll(/\$(?:(\w+)|\{(\w+)\})/g, (whole, plain, braced) => environment[plain ?? braced] ?? whole)
  const unquote = (_: string, single?: string, double?: string, escaped?: string, bare = '') =>
    single ?? escaped ?? expand(double ?? bare)
  return (command.match(/(?:'[^']*'|"[^"]*"|\\.|[^\s'"\\;&|()<>])+/g) ?? []).map((word) =>
    word.replace(/^~(?=\/|$)/, homedir).replaceAll(/'([^']*)'|"([^"]*)"|\\(.)|([^'"\\]+)/g, unquote),
  )
}

function realPathOf(path: string): string | undefined {
  try {
    return realpathSync(path)
  } catch {
    return undefined
  }
}
