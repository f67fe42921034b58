/** What the runs of a sweep share if they start scripts. */
import { realPlaceOf } from '../../../daemon/project/paths.ts'
import { copiesNotice, openSnapshot, scenarioDataOption } from '../../../daemon/project/script-folders.ts'
import { Cleanup } from '../../../util/cleanup.ts'
import { formatBytes } from '../../../util/format.ts'
import { freeMemory, memoryLimit } from '../../../util/machine/memory-limit.ts'
import { makeTemporaryDirectory } from '../../../util/temporary-directory.ts'
import type { Run } from '../../report/runs.ts'
import { scriptDatasets } from '../../scenarios/script-arm.ts'
import { MemoryGate } from '../memory-gate.ts'
import { isSweepFile } from '../sweep-directory.ts'
import { watchDataCaches } from './data-caches.ts'
import type { SweepScriptOptions } from './run-any-arm.ts'
import { runFolder } from './run-folder.ts'
import { shareCores } from './share-cores.ts'

export interface ScriptSweep extends AsyncDisposable {
  optionsOf(run: Run): SweepScriptOptions
  /** Absent if the user has chosen `--jobs`. */
  readonly gate: MemoryGate | undefined
}

interface SweepFlags {
  readonly out?: string | undefined
  readonly trace?: string | undefined
  readonly jobs?: number | undefined
  readonly trainerTimeout?: number | undefined
  readonly saveModels?: boolean | undefined
}

/**
 * Takes a snapshot of the working directory, from which each run makes its own copy. The files of a killed run are
 * removed with the snapshot. Its disposal names the user's files that have changed. Returns undefined if no run has a
 * script.
 */
export async function openScriptSweep(
  runs: readonly Run[],
  { out, trace, jobs, trainerTimeout, saveModels = false }: SweepFlags,
  print: (line: string) => void,
  signal: AbortSignal,
): Promise<ScriptSweep | undefined> {
  const arms = runs.map(({ settings }) => settings).filter(({ trainer }) => trainer !== undefined)
  if (arms.length === 0) return undefined

  const copiesByRun = arms.map(({ n }) => n)
  const copies = copiesByRun.reduce((sum, count) => sum + count)
  print(copiesNotice)

  const cores = shareCores(
    arms.map(({ n }) => n),
    jobs,
  )
  if (cores.advice !== undefined) print(cores.advice)

  await using cleanup = new Cleanup()
  const datasets = [...new Set(arms.flatMap(scriptDatasets))]
  if (out !== undefined) cleanup.use(await watchDataCaches(datasets, out))
  const scratch = cleanup.use(await makeTemporaryDirectory('medoid-simulation-')).path

  const ownPaths = [scratch, ...(trace === undefined ? [] : [trace])].map(realPlaceOf)
  const mostOfRun = copiesByRun.reduce((most, count) => Math.max(most, count))
  const snapshot = await openSnapshot('.', {
    commands: [...new Set(arms.flatMap(({ trainer }) => trainer ?? []))],
    datasets,
    isOwn: (path) => ownPaths.includes(path) || isSweepFile(path),
    copies,
    copiesAtOnce: Math.min(copies, mostOfRun * cores.jobs),
    dataOption: scenarioDataOption,
    print,
    scratch,
    signal,
  })
  cleanup.use(snapshot)
  cleanup.add(async () => {
    for (const warning of await snapshot.checkOriginals()) print(`warning: ${warning}`)
  })

  const onLimit = (count: number, bytes: number) => {
    const need = Number.isFinite(bytes) ? formatBytes(bytes) : 'an unknown amount'
    print(`A run takes ${need} of memory, so runs are limited to ${count} at a time. --jobs overrides that.`)
  }
  const opened = cleanup.move()
  return {
    optionsOf: (run) => ({
      snapshot: snapshot.source,
      scratch,
      trainerTimeoutMs: trainerTimeout && 1000 * trainerTimeout,
      kept: out === undefined ? undefined : { folder: runFolder(out, run), savesModel: saveModels },
    }),
    gate:
      jobs === undefined ? new MemoryGate(freeMemory() ?? memoryLimit() / 2, onLimit, cores.jobs) : undefined,
    [Symbol.asyncDispose]: () => opened.run(),
  }
}
