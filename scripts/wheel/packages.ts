/** Finds and fetches the npm packages that dist/ loads on a platform. */
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdtempSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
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

/** Unpacks a package from npm's cache or registry into a new folder in `scratch`, and returns that folder. */
export function download({ name, version, integrity }: PinnedPackage, scratch: string): string {
  const folder = mkdtempSync(join(scratch, 'package-'))
  const flags = ['--prefer-offline', '--loglevel=error', '--pack-destination', folder]
  const printed = execFileSync('npm', ['pack', `${name}@${version}`, ...flags], { encoding: 'utf8' })
  const archive = join(folder, printed.trim())
  const found = `sha512-${hash('sha512', readFileSync(archive), 'base64')}`
  if (found !== integrity)
    throw new Error(
      `${name} ${version} has the digest ${found} instead of ${integrity}. Check your registry.`,
    )
  execFileSync('tar', ['-xzf', archive, '-C', folder])
  return join(folder, 'package')
}
