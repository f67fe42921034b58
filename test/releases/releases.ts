/** The releases that scripts/releases/add.ts has recorded. Their keys protect nothing. */
import { existsSync, globSync } from 'node:fs'
import { chmod, cp, readFile, rm, writeFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'

/** A release's folder is named after its commit. The oldest comes first. */
const versions = new Map([
  ['8ddb182', 'the preview'],
  ['f7370257', '0.1.0'],
  ['c2db4067', '0.2.0'],
  ['bcc3c1fb', '0.3.0'],
  ['b1114abd', '0.4.0'],
  ['7105fb2c', '0.5.0'],
  ['1942febc', '0.6.0'],
  ['616f8cde', '0.7.0'],
  ['2bb7ed15', '0.8.0'],
  ['ce0d7e40', '0.9.0'],
  ['868da163', '0.10.0'],
  ['c392403c', '0.11.0'],
  ['4fde118d', '0.12.0'],
  ['dd64eda5b', '0.13.0'],
])

/** Seeded searches draw from this list, so its order matters. */
export const releases: readonly string[] = [...versions.keys()].sort()

export const newestRelease = [...versions.keys()].at(-1) as string

/** The newest release of each stored format. */
const oneForEachFormat = ['8ddb182', 'f7370257', 'c2db4067', newestRelease]

/** Returns the releases from `first` on whose stored runs the daemons open. The short run takes one of each format. */
export function storedSince(first: string): string[] {
  const all = [...versions.keys()]
  if (!all.includes(first)) throw new Error(`${first} is no release.`)

  const since = all.slice(all.indexOf(first))
  return process.env.ONE_RELEASE_PER_FORMAT ? since.filter((name) => oneForEachFormat.includes(name)) : since
}

/** Returns the name of a release for messages and the titles of tests. */
export function versionOf(release: string): string {
  const version = versions.get(release)
  if (version === undefined) throw new Error(`Add ${release} to the versions in test/releases/releases.ts.`)
  return version
}

/** Where a release writes its state directories. Ledgers and remembered options hold paths within it. */
export const recordedIn = '/tmp/medoid-release'

/** The path may be a link to an equal file: see equal-files.ts. */
export const folderOf = (release: string, ...path: string[]) => join(import.meta.dirname, release, ...path)

/** Copies the newest release's examples into `project`. Returns their folder. */
export async function restoreExamples(project: string): Promise<string> {
  const examples = join(project, 'examples')
  await restoreFiles(newestRelease, 'examples', examples)
  return examples
}

export const halvingTrainer = join(import.meta.dirname, 'halving-trainer.ts')

/** The oldest comes first. */
export const releaseFolders: readonly string[] = [...versions.keys()].map((release) =>
  folderOf(release, 'stored'),
)

/** Copies a state directory with its key, as for a site that moves. Git does not keep the key's permissions. */
export async function restoreDirectory(release: string, name: string, to: string): Promise<void> {
  await cp(folderOf(release, 'stored', name), to, { recursive: true, dereference: true })

  const [link, key] = [join(to, 'medoid-key.txt'), join(to, 'identity.key')]
  if (existsSync(link)) {
    const keyName = basename((await readFile(link, 'utf8')).trim())
    const [stored = keyName] = globSync(folderOf(release, 'stored/**/keys', keyName))
    await cp(stored, key, { dereference: true })
    await rm(link)
  }
  await chmod(key, 0o600)
}

/** Copies a folder of a release's files, as if the release had run in `directory`. */
export async function restoreFiles(release: string, folder: string, directory: string): Promise<void> {
  await cp(folderOf(release, folder), directory, { recursive: true, dereference: true })

  const keys = globSync(join(directory, '**/*.key'))
  for (const key of keys) await chmod(key, 0o600)
  for (const link of globSync(join(directory, '**/medoid-key.txt'))) {
    const keyName = basename((await readFile(link, 'utf8')).trim())
    await writeFile(link, `${resolve(keys.find((key) => basename(key) === keyName) ?? keyName)}\n`)
  }

  for (const file of globSync(join(directory, '**/*.json'))) {
    const text = await readFile(file, 'utf8')
    if (!text.includes(recordedIn)) continue
    await writeFile(file, withoutChecksum(text).replaceAll(recordedIn, directory))
  }
}

/** An edited JSON file must lose its checksum: a blank first line in 0.7.0, and later a first field. */
export const withoutChecksum = (text: string): string => text.trimStart().replace(/^\{ "crc32": "\w+",/, '{')
