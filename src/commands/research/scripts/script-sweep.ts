/** What the runs of a sweep share if they start scripts. */
import type { Run } from '../../../research/report/runs.ts'
import type { SimulatedScriptOptions } from '../../../research/runs/run-arm.ts'
import { scriptDatasets } from '../../../research/scenarios/script-arm.ts'
import { formatBytes } from '../../../util/format.ts'
import { freeMemory, memoryLimit } from '../../../util/machine/memory-limit.ts'
import { MemoryGate } from '../memory-gate.ts'
import { makeWorkingCopy, type WorkingCopy } from './working-copy.ts'

export interface ScriptSweep extends AsyncDisposable, Pick<WorkingCopy, 'withOriginalPaths'> {
  readonly options: SimulatedScriptOptions
  /** Absent if the user has chosen `--jobs`. */
  readonly gate: MemoryGate | undefined
}

interface SweepFlags {
  readonly out?: string | undefined
  readonly jobs?: number | undefined
  readonly trainerTimeout?: number | undefined
}

/**
 * Takes a snapshot of the working directory, from which each run makes its own copy. So an edit during the sweep reaches
 * no run, and the files of a killed run are removed with the snapshot. Returns undefined if no run has a script.
 */
export async function openScriptSweep(
  runs: readonly Run[],
  { out, jobs, trainerTimeout }: SweepFlags,
  print: (line: string) => void,
  signal: AbortSignal,
): Promise<ScriptSweep | undefined> {
  const scripted = runs.filter(({ settings }) => settings.trainer !== undefined)
  if (scripted.length === 0) return undefined

  print('Scripts run in temporary copies of this directory, so the files that they save are not kept.')
  const shared = new Set(scripted.flatMap(({ settings }) => scriptDatasets(settings)))
  if (out !== undefined) shared.add(out)
  const snapshot = await makeWorkingCopy('.', { shared: [...shared], signal })

  const onLimit = (count: number, bytes: number) => {
    const need = Number.isFinite(bytes) ? formatBytes(bytes) : 'an unknown amount'
    print(`A run takes ${need} of memory, so runs are limited to ${count} at a time. --jobs overrides that.`)
  }
  return {
    options: {
      directory: snapshot.path,
      scratch: snapshot.scratch,
      trainerTimeoutMs: trainerTimeout && 1000 * trainerTimeout,
    },
    gate: jobs === undefined ? new MemoryGate(freeMemory() ?? memoryLimit() / 2, onLimit) : undefined,
    withOriginalPaths: snapshot.withOriginalPaths,
    [Symbol.asyncDispose]: snapshot[Symbol.asyncDispose],
  }
}
