/** Prepares the working directory for the second run of a script: a baseline or an own model. */
import { readTakenRun } from '../daemon/membership/next-run.ts'
import { modelError } from '../model/errors.ts'
import { readMembership } from '../state/state-directory.ts'
import { verdictError } from './errors.ts'
import type { Warn } from './file-backup.ts'
import { takeTurn } from './folder-users.ts'
import { type KeptFiles, keepScriptFiles } from './script-files.ts'
import { firstStartMs } from './script-notes.ts'
import { findWrittenFiles, type ScriptPlaces } from './written-files.ts'

interface SecondRunOptions {
  /** Whether the script may train without noise after a private run. */
  readonly mayDropNoise: boolean
  readonly say: (text: string) => void
  readonly warn: Warn
  readonly signal: AbortSignal
}

/**
 * Calls `run` while the results of the swarm's run are protected.
 *
 * @throws MODEL_TRAINER_UNPROTECTED without calling it
 */
export async function withResultsProtected<T>(
  places: ScriptPlaces,
  { mayDropNoise, say, warn, signal }: SecondRunOptions,
  run: (kept: KeptFiles | undefined) => Promise<T>,
): Promise<T> {
  const { folder, data } = places
  const membership = await readMembership(data)
  if (membership === undefined) throw verdictError({ code: 'COMMAND_NO_RUNS', data })
  const { settings } = await readTakenRun(data, membership)
  if (settings.privacy !== undefined && !mayDropNoise)
    throw modelError({
      code: 'MODEL_TRAINER_UNPROTECTED',
      reason: `training alone adds no noise, and could replace a private file outside ${folder}`,
      remedy: 'Check that the script saves nothing there, unless medoid.phase is "swarm"',
    })
  const hasResults = (await findWrittenFiles(places, await firstStartMs(data))).size > 0
  const onWait = () => say(`waiting for the scripts of other members in ${folder}`)
  await using turn = hasResults ? await takeTurn(folder, signal, onWait) : undefined
  await using kept = await keepScriptFiles(places, { settings, run: 'second', turn, warn })
  return await run(kept)
}
