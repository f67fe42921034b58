/** Finds the npm packages that dist/ loads on a platform. */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { bundled } from '../bundle.ts'
import type { PinnedPackage, Platform } from './platforms.ts'

interface LockedPackage extends Omit<PinnedPackage, 'name'> {
  readonly dependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
  /** Whether the npm package contains it. */
  readonly inBundle?: boolean
  /** Only packages with native code have these three. */
  readonly os?: readonly string[]
  readonly cpu?: readonly string[]
  readonly libc?: readonly string[]
}

export const locked: Readonly<Record<string, LockedPackage>> = JSON.parse(
  readFileSync(new URL('../../package-lock.json', import.meta.url), 'utf8'),
).packages

/** Returns the packages by their folders, such as `node_modules/a/node_modules/b`. */
export function packagesFor(platform: Platform): Map<string, LockedPackage & PinnedPackage> {
  const found = new Map<string, LockedPackage & PinnedPackage>()
  const visit = (importer: string) => {
    const { dependencies, optionalDependencies } = locked[importer] ?? {}
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
      if (name.startsWith('@types/') || (importer === '' && bundled.test(name))) continue
      const folder = resolve(name, importer)
      const one = locked[folder]
      if (one === undefined || found.has(folder) || !runsOn(one, platform)) continue
      found.set(folder, { name, ...one })
      visit(folder)
    }
  }
  visit('')
  return found
}

function resolve(name: string, importer: string): string {
  const folder = posix.join(importer, 'node_modules', name)
  return folder in locked || importer === '.' ? folder : resolve(name, posix.dirname(importer))
}

const runsOn = ({ os, cpu, libc }: LockedPackage, platform: Platform) =>
  ![os?.includes(platform.os), cpu?.includes(platform.cpu), libc?.includes('glibc')].includes(false)
