/**
 * Decides which results of code that reads files a sweep repeats. It repeats those that it has computed as a whole, in
 * its own directory. Results of shards, which may have taken many machines, and those of earlier releases are reused.
 */
import { appendFile, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { unlessAbsent } from '../../util/write-file.ts'
import { makeRun, type Run, type SweepInputs, storedSeeds } from '../report/runs.ts'
import type { JournalLine } from '../results.ts'
import type { Arm } from '../scenarios/scenario.ts'

/** The file with a digest on each line. It is apart from the journal, because a merge copies that. */
export const repeatableRunsName = 'repeatable-runs.txt'

export async function markRepeatable(directory: string, { digest }: Run): Promise<void> {
  await appendFile(join(directory, repeatableRunsName), `${digest}\n`)
}

/** Returns those `arms` whose stored results are all repeatable. Repeating only some could mix two versions of a file. */
export async function findRepeatableArms(
  directory: string,
  arms: Iterable<Arm>,
  { source, inputs }: { readonly source: string; readonly inputs: SweepInputs },
  journal: ReadonlyMap<string, JournalLine>,
): Promise<Set<Arm>> {
  const text = await readFile(join(directory, repeatableRunsName), 'utf8').catch(unlessAbsent)
  const marked = new Set(text?.split('\n'))
  const seeds = storedSeeds(journal)

  const isRepeatable = (arm: Arm) =>
    seeds
      .flatMap((seed) => journal.get(makeRun(arm, seed, source, inputs).digest) ?? [])
      .every(({ digest }) => marked.has(digest))
  return new Set([...arms].filter(isRepeatable))
}
