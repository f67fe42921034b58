/**
 * Tolerates a temporarily full disk when saving the model: training continues, and the model is saved once there is
 * space again.
 */
import { setTimeout } from 'node:timers/promises'
import type { Step } from '../../messaging/mesh.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { stateError } from './errors.ts'

const retryMs = 2_000

/** Tries to write the model of this step to disk. Resolves with whether this succeeded. */
export type TrySave = (step: Step) => Promise<boolean>

/**
 * Returns a function that calls `save`, and logs a warning if the file cannot be written. If several saves in a
 * row fail, only the first failure is logged.
 */
export function tolerateFullDisk(save: (step: Step) => Promise<void>, log: Log): TrySave {
  let hasWarned = false
  return async (step) => {
    try {
      await save(step)
      hasWarned = false
      return true
    } catch (error) {
      if (!isCodedError(error, 'MODEL_FILE_FAILED')) throw error
      const { message: reason } = error
      if (!hasWarned) log.warn(...logLineOf(stateError({ code: 'DAEMON_MODEL_NOT_SAVED', step, reason })))
      hasWarned = true
      return false
    }
  }
}

/**
 * Wraps `save` so that a failure is logged instead of thrown. Otherwise a failed save would hide the error that ended
 * the run.
 */
export function logFailedSave(save: (step: Step) => Promise<void>, log: Log): (step: Step) => Promise<void> {
  return (step) =>
    save(step).catch((error: unknown) => {
      const reason = error instanceof Error ? error.message : String(error)
      log.warn('the model of the interrupted run could not be saved', { step, reason })
    })
}

/** Calls `save` repeatedly until it succeeds. Rejects with the reason of `signal` if the signal aborts first. */
export async function saveWhenPossible(
  save: TrySave,
  step: Step,
  { signal, pauseMs = retryMs }: { readonly signal: AbortSignal; readonly pauseMs?: number },
): Promise<void> {
  while (!(await save(step)))
    await setTimeout(pauseMs, undefined, { signal }).catch(() => signal.throwIfAborted())
}
