/** The folder in `--out` for the logs and the model of one run with scripts, such as `runs/arm-2-seed-1-DIGEST`. */
import { existsSync } from 'node:fs'
import { readdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import type { Run } from '../../report/runs.ts'
import type { RunResult } from '../../results.ts'

export const runFoldersName = 'runs'
export const modelName = 'model.safetensors'

const folderPattern = /^arm-\d+-seed-\d+-([0-9a-f]{16})$/

export const isRunFolderName = (name: string): boolean => folderPattern.test(name)

export function runFolder(out: string, { arm, seed, digest }: Run): string {
  return join(out, runFoldersName, `arm-${arm.number}-seed-${seed}-${digest}`)
}

/** Renames the folders of runs whose arm has got another number, as the tables do. The caller must hold the lock. */
export async function renumberRunFolders(out: string, runs: readonly Run[]): Promise<void> {
  const parent = join(out, runFoldersName)
  const names = await readdir(parent).catch(() => [])
  const byDigest = new Map(names.map((name) => [folderPattern.exec(name)?.[1], name]))
  // Arms that differ only in their labels share a digest.
  const wanted = new Set(runs.map((run) => runFolder(out, run)))

  for (const run of runs) {
    const name = byDigest.get(run.digest)
    if (name === undefined || wanted.has(join(parent, name)) || existsSync(runFolder(out, run))) continue
    await rename(join(parent, name), runFolder(out, run))
    byDigest.delete(run.digest)
  }
}

/** Tells a user who asks for models that stored runs have none. */
export function missingModelLines(out: string, stored: ReadonlyMap<Run, RunResult>): string[] {
  const missing = [...stored].filter(
    ([run, { final }]) => final?.model !== undefined && !existsSync(join(runFolder(out, run), modelName)),
  )
  if (missing.length === 0) return []
  return [`No model was saved for ${missing.length} of the stored runs. Add --rerun to repeat them.`]
}
