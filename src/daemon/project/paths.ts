/** Compares paths, and tells the folders of tools from those of the user. */
import { existsSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { showsIdentity } from '../state/key-place.ts'

export const realPathOf = (path: string): string => (existsSync(path) ? realpathSync(path) : path)

/** Returns the real path that a file has, or will have once it is written. */
export const realPlaceOf = (path: string): string =>
  existsSync(path) ? realpathSync(path) : join(realPathOf(dirname(resolve(path))), basename(path))

/** Whether `path` is `folder` or lies below it. */
export const isWithin = (folder: string, path: string): boolean =>
  join(path, sep).startsWith(join(folder, sep))

export const shownPath = (folder: string, path: string): string =>
  isWithin(folder, path) ? relative(folder, path) : path

/** Returns the folders that contain the absolute `path`, the nearest first. */
export function parentsOf(path: string): string[] {
  const parent = dirname(path)
  return parent === path ? [] : [parent, ...parentsOf(parent)]
}

export const isPythonEnvironment = (folder: string): boolean =>
  ['pyvenv.cfg', 'conda-meta'].some((mark) => existsSync(join(folder, mark)))

export const hasPackages = (folder: string): boolean =>
  basename(folder) === 'node_modules' || isPythonEnvironment(folder)

/** Whether `folder` is a state directory, or the folder in which medoid creates them. */
export const holdsState = (folder: string): boolean => basename(folder) === '.medoid' || showsIdentity(folder)

export const homeFolder = (): string => realPathOf(homedir())

const systemFolders = ['/dev', '/proc', '/run', '/sys', '/usr', '/var']

/** Whether `folder` belongs to the machine, or holds the user's settings and caches. */
export const isMachineFolder = (folder: string): boolean =>
  systemFolders.includes(folder) || (basename(folder).startsWith('.') && dirname(folder) === homedir())
