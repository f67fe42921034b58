/**
 * Many scripts keep a cache in their data set. It is no input, and must not make the next sweep repeat the stored runs.
 * So `--out` lists the files that have appeared in the data during a sweep, and their digest leaves those out.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { unlessAbsent, writeFileAtomic } from '../../../util/write-file.ts'
import { listInputFiles } from '../../report/input-files.ts'

/** It has a path on each line, beginning as in the scenario. */
export const dataCachesName = 'data-caches.txt'

export async function readDataCaches(out: string): Promise<string[]> {
  const text = await readFile(join(out, dataCachesName), 'utf8').catch(unlessAbsent)
  return text?.split(/\r?\n/).filter((line) => line !== '') ?? []
}

/** The disposal adds the files that have appeared in `datasets` to the list in `out`. */
export async function watchDataCaches(datasets: readonly string[], out: string): Promise<AsyncDisposable> {
  const before = new Set(await listInputFiles(datasets, out))
  return {
    async [Symbol.asyncDispose]() {
      const added = (await listInputFiles(datasets, out)).filter((path) => !before.has(path))
      if (added.length === 0) return

      const all = [...new Set([...(await readDataCaches(out)), ...added])].sort()
      await writeFileAtomic(join(out, dataCachesName), all.map((path) => `${path}\n`).join(''))
    },
  }
}

/** Returns a line on the list, because the user may have added data during a sweep. */
export async function dataCacheLines(out: string | undefined): Promise<string[]> {
  const [first, ...more] = out === undefined ? [] : await readDataCaches(out)
  if (out === undefined || first === undefined) return []

  const files = more.length === 0 ? first : `${first} and ${more.length} more`
  return [
    `files that appeared in the data during a sweep count as caches, and cause no run to be repeated: ${files}. If one is data, remove it from ${join(out, dataCachesName)}`,
  ]
}
