/** Finds leaked file descriptors, on Linux and macOS. */
import { fstatSync, readdirSync, type Stats, statSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the files below `folder` that this process has open, once for each descriptor. */
export function openFilesIn(folder: string): string[] {
  const open = readdirSync('/dev/fd').flatMap((name) => describe(Number(name)) ?? [])
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).flatMap((name) => {
    const file = statSync(join(folder, name))
    return open.filter(({ dev, ino }) => dev === file.dev && ino === file.ino).map(() => name)
  })
}

function describe(descriptor: number): Stats | undefined {
  try {
    return fstatSync(descriptor)
  } catch {
    // The descriptor with which /dev/fd was listed is closed by now.
    return undefined
  }
}
