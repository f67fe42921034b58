/** The releases that scripts/releases/add.ts has recorded. Their keys protect nothing. */
import { globSync, readFileSync } from 'node:fs'
import { chmod, cp, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Command } from '../../scripts/usage.ts'

export interface ReleaseRecord {
  /** The exported values of each entry point. */
  readonly values: Record<string, readonly string[]>
  /** The results of `wordsOf` for all commands. */
  readonly commands: readonly string[]
}

export const releases: readonly string[] = globSync('*/stored', { cwd: import.meta.dirname })
  .map(dirname)
  .sort()

/** Where a release writes its state directories. Ledgers and remembered options hold paths within it. */
export const recordedIn = '/tmp/medoid-release'

export const folderOf = (release: string, ...path: string[]) => join(import.meta.dirname, release, ...path)

export const readRecord = (release: string): ReleaseRecord =>
  JSON.parse(readFileSync(folderOf(release, 'stored/release.json'), 'utf8'))

/** Lists what a user can type: the command, each flag with whether it takes a value, and each of its choices. */
export function wordsOf({ name, options }: Command): string[] {
  const words = options.flatMap(({ flags, about }) => {
    const choices = /choices: ((?:"[^"]+"(?:, )?)+)/.exec(about)?.[1]?.match(/[^", ]+/g) ?? []
    const value = flags.includes('<') ? ' VALUE' : ''
    const names = flags.match(/(?<![\w<])--?\w[\w-]*/g) ?? []
    return names.flatMap((flag) => [`${flag}${value}`, ...choices.map((choice) => `${flag} ${choice}`)])
  })
  return ['', ...words].map((word) => `medoid ${name} ${word}`.replace(/ +/g, ' ').trim())
}

/** Copies a state directory. Git does not keep the key's permissions. */
export async function restoreDirectory(release: string, name: string, to: string): Promise<void> {
  await cp(folderOf(release, 'stored', name), to, { recursive: true })
  await chmod(join(to, 'identity.key'), 0o600)
}

/** Copies a folder of a release's files, as if the release had run in `directory`. */
export async function restoreFiles(release: string, folder: string, directory: string): Promise<void> {
  await cp(folderOf(release, folder), directory, { recursive: true })
  for (const key of globSync(join(directory, '**/identity.key'))) await chmod(key, 0o600)
  for (const file of globSync(join(directory, '**/*.json'))) {
    const text = await readFile(file, 'utf8')
    if (!text.includes(recordedIn)) continue
    // An edited file must lose its checksum: a blank first line in 0.7.0, and later a first field.
    const unchecked = text.trimStart().replace(/^\{ "crc32": "\w+",/, '{')
    await writeFile(file, unchecked.replaceAll(recordedIn, directory))
  }
}
