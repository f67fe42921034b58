/**
 * Runs a member's script without the swarm.
 *
 * Each run is a new process, so its optimiser and its schedule start anew. It works in a copy of the project, has a
 * temporary state directory, and is ended within its loop.
 */

import { modelError } from '../../model/errors.ts'
import { LeftMark } from '../../model/trainer/left-mark.ts'
import type { ScriptPhase, ScriptRunFacts, TrainerReport } from '../../model/trainer/messages.ts'
import { TrainerScript } from '../../model/trainer/trainer-script.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { scriptFacts, withTemporaryScript } from '../learner/script-facts.ts'
import { hasScriptStatistics, statisticsPath } from '../learner/script-statistics.ts'
import { ownName } from '../membership/member-names.ts'
import { memberNumber } from '../membership/member-number.ts'
import { readTakenRun } from '../membership/next-run.ts'
import type { CopySource } from '../project/snapshot.ts'
import { readMembership } from '../state/state-directory.ts'
import { verdictError } from './errors.ts'
import { LoneRun } from './lone-run.ts'
import { firstStartMs } from './script-notes.ts'
import type { TrainedMember } from './stored-learner.ts'

type Warn = (warning: CodedError) => void

export interface LoneScriptOptions {
  readonly command: string
  /** The time limit for each answer. @default none that a training reaches */
  readonly timeoutMs: number | undefined
  /** @default the member's number in the roster, and its peer id */
  readonly identity?: Pick<ScriptRunFacts, 'member' | 'name'>
  readonly environment?: NodeJS.ProcessEnv
  readonly onOutput?: (line: string) => void
  readonly onWarning: Warn
  /** The project as it was before the swarm's run. @default the working directory as it is */
  readonly snapshot?: CopySource | undefined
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
    snapshot,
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
    timeoutMs,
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
  const explainLeaving = (error: unknown): never => {
    if (!isCodedError(error, 'MODEL_TRAINER_LEFT')) throw error
    new LeftMark(data).set(true)
    throw modelError({ code: 'MODEL_TRAINER_LEFT', isAlone: true })
  }
  const warnOfNoMeasurement = ({ script: { isJavaScript } }: LoneRun, report?: TrainerReport) => {
    const reason = report?.notMeasured === undefined ? {} : { reason: report.notMeasured }
    onWarning(modelError({ code: 'MODEL_TRAINER_NOT_MEASURED', hasLeft: !report, isJavaScript, ...reason }))
  }
  const resultsSinceMs = await firstStartMs(data)
  const withScript: LoneScript['withScript'] = (phase, steps, use) =>
    withTemporaryScript(
      { ...factsOf(phase), steps },
      { command, snapshot, data, resultsSinceMs, print: onOutput, onWarning, signal },
      (place, { withOriginalPaths }) =>
        TrainerScript.start({ ...options, ...place, onOutput: (line) => onOutput(withOriginalPaths(line)) }),
      async (script, state) => {
        const run = await LoneRun.open(script, swarm, data, state)
        const result = await use(run)
        if (run.unmeasured) warnOfNoMeasurement(run, run.unmeasured)
        return result
      },
    ).catch(explainLeaving)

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

export function unlessDiverged(error: unknown): undefined {
  if (!isCodedError(error, 'MODEL_TRAINER_NOT_FINITE')) throw error
}
