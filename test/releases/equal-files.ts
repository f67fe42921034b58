/**
 * Of the releases' files with equal bytes and mode, only the oldest is stored. The others are symbolic links to it.
 * A test may read through a link. To change or import a file, it must use a copy from releases.ts.
 */
import { hash } from 'node:crypto'
import {
  copyFileSync,
  lstatSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs'
import { dirname, join, relative } from 'node:path'

/** Lists files and links, in the order of `folders`. */
export function filesIn(folders: readonly string[]): string[] {
  return folders.flatMap((folder) =>
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => !entry.isDirectory())
      .map(({ parentPath, name }) => join(parentPath, name))
      .sort(),
  )
}

export const isLink = (path: string): boolean => lstatSync(path).isSymbolicLink()

/** Of a file's mode, git keeps only whether its owner may execute it. */
const contentOf = (path: string) => `${statSync(path).mode & 0o100} ${hash('sha256', readFileSync(path))}`

/** Maps each file that equals an earlier one to the target that its link must have. */
export function requiredLinks(folders: readonly string[]): Map<string, string> {
  const links = new Map<string, string>()
  for (const [original = '', ...others] of Map.groupBy(filesIn(folders), contentOf).values())
    for (const path of others) links.set(path, relative(dirname(path), original))

  return links
}

/** Runs `change` while no file is a link, so that it changes only the files that it names. Then links equal files. */
export async function withSeparateFiles(
  folders: readonly string[],
  change: () => Promise<void>,
): Promise<void> {
  for (const path of filesIn(folders).filter(isLink)) {
    const original = realpathSync(path)
    rmSync(path)
    copyFileSync(original, path)
  }

  try {
    await change()
  } finally {
    for (const [path, target] of requiredLinks(folders)) {
      rmSync(path)
      symlinkSync(target, path)
    }
  }
}
