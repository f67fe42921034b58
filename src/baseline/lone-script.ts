/**
 * Runs a member's script without the swarm.
 *
 * Each run is a new process, so its optimiser and its schedule start anew. It has a temporary state directory, and is
 * ended within its loop. A script without `with` can escape that by a `break`. It is then started with the swarm's
 * model once more, so that it saves the right model last.
 */

import { resolve } from 'node:path'
import { scriptFacts, withTemporaryScript } from '../daemon/learner/script-facts.ts'
import { hasScriptStatistics, statisticsPath } from '../daemon/learner/script-statistics.ts'
import { ownName } from '../daemon/membership/member-names.ts'
import { memberNumber } from '../daemon/membership/member-number.ts'
import { readTakenRun } from '../daemon/membership/next-run.ts'
import { modelError } from '../model/errors.ts'
import { readModel } from '../model/files/model-file.ts'
import { LeftMark } from '../model/trainer/left-mark.ts'
import type { ScriptPhase, ScriptRunFacts, TrainerReport } from '../model/trainer/messages.ts'
import { TrainerScript, type TrainerScriptOptions } from '../model/trainer/trainer-script.ts'
import { startOfWatch } from '../project/find-changes.ts'
import { findChangedOriginals } from '../project/python-copy.ts'
import { storedSwarms } from '../state/local-tensors.ts'
import { modelPath, readMembership } from '../state/state-directory.ts'
import type { SwarmSettings } from '../swarm-file/swarm-schema.ts'
import { isCodedError } from '../util/coded-error.ts'
import { verdictError } from './errors.ts'
import type { Warn } from './file-backup.ts'
import { LoneRun } from './lone-run.ts'
import type { KeptFiles } from './script-files.ts'
import { firstStartMs } from './script-notes.ts'
import type { TrainedMember } from './stored-learner.ts'
import { copyInputs } from './written-files.ts'

export interface LoneScriptOptions {
  readonly command: string
  /** The time limit for each answer. @default none that a training reaches */
  readonly timeoutMs: number | undefined
  /** @default the member's number in the roster, and its peer id */
  readonly identity?: Pick<ScriptRunFacts, 'member' | 'name'>
  readonly environment?: NodeJS.ProcessEnv
  readonly onOutput?: (line: string) => void
  readonly onWarning: Warn
  /** The protection under which the script runs. */
  readonly kept?: KeptFiles | undefined
}

export interface LoneScript {
  /** The member's state directory. */
  readonly data: string
  readonly settings: SwarmSettings
  /** Starts the script for a run of `steps` rounds, and ends it after `use`. */
  withScript<T>(phase: 'alone' | 'own', steps: number, use: (run: LoneRun) => Promise<T>): Promise<T>
  /** Starts the script, gives each of `models` a measuring round in place, and then calls `use`. */
  withMeasured<T>(
    phase: 'alone' | 'own',
    models: readonly Float32Array[],
    use: (run: LoneRun) => Promise<T>,
  ): Promise<T>
  readonly warn: Warn
}

/** The longest time that a timer can wait. */
const noLimitMs = 2 ** 31 - 1

/** @throws COMMAND_NO_RUNS. The methods throw MODEL_TRAINER_*, and the reason of `signal` */
export async function openLoneScript(
  { peer, data, dataset }: TrainedMember,
  {
    command,
    timeoutMs = noLimitMs,
    identity,
    environment,
    onOutput = () => {},
    onWarning,
    kept,
  }: LoneScriptOptions,
  signal: AbortSignal,
): Promise<LoneScript> {
  const membership = await readMembership(data)
  if (membership === undefined) throw verdictError({ code: 'COMMAND_NO_RUNS', data })
  const swarm = await readTakenRun(data, membership)
  const { settings, protocol } = swarm
  const { localSteps: local = 1 } = protocol
  const name = (await ownName(data, settings, peer)) ?? peer
  const member = { member: memberNumber(membership, peer), name, dataset }
  // The model trained alone competes with the swarm's for the own model, so both must take the same inputs.
  const statistics = hasScriptStatistics(settings) ? statisticsPath(data) : undefined
  const options = {
    command,
    timeoutMs,
    onOutput,
    signal,
    environment,
    statistics,
    isPlain: settings.scriptModel === undefined,
  }
  const factsOf = (phase: ScriptPhase) => ({
    ...scriptFacts({ settings, membership }, member, phase),
    ...identity,
    local,
  })
  const repair = async (error: unknown): Promise<never> => {
    const hasLeft = isCodedError(error, 'MODEL_TRAINER_LEFT')
    if (hasLeft) new LeftMark(data).set(true)
    // Most crashes save nothing, and then the script's files are better left as they are.
    if (hasLeft || (isCodedError(error, 'MODEL_TRAINER_EXITED') && (await kept?.findLost())?.length))
      await handOverAgain(data, { ...options, run: { ...factsOf('swarm'), state: resolve(data) } })
    throw hasLeft ? modelError({ code: 'MODEL_TRAINER_LEFT', isAlone: true }) : error
  }
  const warnOfNoMeasurement = ({ script: { isJavaScript } }: LoneRun, report?: TrainerReport) => {
    const reason = report?.notMeasured === undefined ? {} : { reason: report.notMeasured }
    onWarning(modelError({ code: 'MODEL_TRAINER_NOT_MEASURED', hasLeft: !report, isJavaScript, ...reason }))
  }
  const withScript: LoneScript['withScript'] = (phase, steps, use) => {
    const sinceMs = startOfWatch()
    let state = ''
    const warnOfOriginals = async () => {
      const files = await findChangedOriginals(state, sinceMs)
      if (files.length > 0) onWarning(modelError({ code: 'MODEL_TRAINER_LEFT_COPY', files }))
    }
    return withTemporaryScript(
      { ...factsOf(phase), steps },
      async (run) => {
        state = run.state
        await copyInputs({ data, dataset }, run.state, await firstStartMs(data))
        return TrainerScript.start({ ...options, run })
      },
      async (script) => {
        const run = await LoneRun.open(script, swarm, data, state)
        const result = await use(run).finally(warnOfOriginals)
        if (run.unmeasured) warnOfNoMeasurement(run, run.unmeasured)
        return result
      },
    ).catch(repair)
  }

  const withMeasured: LoneScript['withMeasured'] = (phase, models, use) =>
    withScript(phase, Math.max(1, models.length), async (run) => {
      for (const [i, model] of models.entries())
        if (!(await run.measure(model, i + 1, models.length))) {
          warnOfNoMeasurement(run)
          break
        }
      return use(run)
    })
  return { data, settings, withScript, withMeasured, warn: onWarning }
}

/** Lets the script run to its end with the swarm's final model. @throws MODEL_TRAINER_*, MODEL_FILE_FAILED */
async function handOverAgain(data: string, options: TrainerScriptOptions): Promise<void> {
  const script = await TrainerScript.start({ ...options, swarms: () => storedSwarms(data) })
  try {
    const { parameters } = await readModel(modelPath(data), {
      name: 'model of the script',
      ...script.tensors,
    })
    if (script.evaluates) await script.evaluate(parameters)
    const failure = await script.end(parameters, false)
    if (failure !== undefined) throw failure
  } finally {
    await script.stop()
  }
}

export function unlessDiverged(error: unknown): undefined {
  if (!isCodedError(error, 'MODEL_TRAINER_NOT_FINITE')) throw error
}
