/**
 * Runs a member's script without the swarm: from its first model for comparison, and for an own model.
 *
 * Each run is a new process, so its optimiser and its schedule start anew. It has a temporary state directory, and is
 * ended within its loop. A script without `with` can escape that by a `break`. It is then started with the swarm's
 * model once more, so that it saves the right model last.
 */

import { resolve } from 'node:path'
import { daemonError } from '../daemon/errors.ts'
import { scriptFacts, withTemporaryScript } from '../daemon/learner/script-facts.ts'
import { readScriptModel } from '../daemon/learner/script-model.ts'
import {
  hasScriptStatistics,
  readStatisticsTensors,
  statisticsPath,
} from '../daemon/learner/script-statistics.ts'
import { ownName } from '../daemon/membership/member-names.ts'
import { memberNumber } from '../daemon/membership/member-number.ts'
import { readTakenRun } from '../daemon/membership/next-run.ts'
import { modelError } from '../model/errors.ts'
import { formatNote, frozenNote, readModel, writeModel } from '../model/files/model-file.ts'
import { LeftMark } from '../model/trainer/left-mark.ts'
import type { ScriptPhase, ScriptRunFacts, TrainerReport } from '../model/trainer/messages.ts'
import { firstModelDigest } from '../model/trainer/script-tensors.ts'
import { fillStatisticsTensors } from '../model/trainer/statistics-tensors.ts'
import { TrainerScript, type TrainerScriptOptions } from '../model/trainer/trainer-script.ts'
import { startOfWatch } from '../project/find-changes.ts'
import { findChangedOriginals } from '../project/python-copy.ts'
import { keepForeignModel } from '../state/foreign-files.ts'
import { storedSwarms } from '../state/local-tensors.ts'
import { modelPath, readMembership } from '../state/state-directory.ts'
import type { SwarmSettings } from '../swarm-file/swarm-schema.ts'
import { hasBehaviour } from '../util/behaviours.ts'
import { isCodedError } from '../util/coded-error.ts'
import { bytesOf } from '../util/typed-array.ts'
import type { Measured } from './compare-with-swarm.ts'
import { verdictError } from './errors.ts'
import type { Warn } from './file-backup.ts'
import {
  type Candidate,
  competes,
  type OwnModel,
  ownNotes,
  ownPath,
  ownRounds,
} from './personalised-model.ts'
import type { KeptFiles } from './script-files.ts'
import { firstStartMs, readSamples } from './script-notes.ts'
import type { TrainedMember } from './stored-learner.ts'
import type { BaselineOptions, BaselineResult } from './train-alone.ts'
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

/** The best model so far. */
interface Best extends Candidate {
  readonly model: Float32Array
  readonly report: TrainerReport
}

/** The longest time that a timer can wait. */
const noLimitMs = 2 ** 31 - 1

/**
 * @param testSamples on how many samples the script has evaluated the swarm's model
 * @throws MODEL_TRAINER_*, MODEL_FILE_FAILED, DAEMON_OTHER_FIRST_MODEL, COMMAND_NO_OWN_MODEL, and the reason of `signal`
 */
export async function measureScript(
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
  { own, signal }: BaselineOptions,
  testSamples: number | undefined,
): Promise<BaselineResult> {
  const membership = await readMembership(data)
  if (membership === undefined) throw verdictError({ code: 'COMMAND_NO_RUNS', data })
  const { settings, protocol } = await readTakenRun(data, membership)
  const { training, scriptModel, firstModel } = settings
  const { everySteps } = settings.evaluation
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
    isPlain: scriptModel === undefined,
  }
  const factsOf = (phase: ScriptPhase) => ({
    ...scriptFacts({ settings, membership }, member, phase),
    ...identity,
    local,
  })
  const isStrict = hasBehaviour(settings, 'comparableBaseline')
  const compareSamples = (of: 'training' | 'test', inSwarm?: number | null, alone?: number) => {
    // A script need not count its samples.
    if (!inSwarm || !alone || inSwarm === alone) return
    const problem = modelError({ code: 'MODEL_TRAINER_OTHER_SAMPLES', of, inSwarm, alone })
    if (isStrict) throw problem
    onWarning(problem)
  }
  const repair = async (error: unknown): Promise<never> => {
    const hasLeft = isCodedError(error, 'MODEL_TRAINER_LEFT')
    if (hasLeft) new LeftMark(data).set(true)
    // Most crashes save nothing, and then the script's files are better left as they are.
    if (hasLeft || (isCodedError(error, 'MODEL_TRAINER_EXITED') && (await kept?.findLost())?.length))
      await handOverAgain(data, { ...options, run: { ...factsOf('swarm'), state: resolve(data) } })
    throw hasLeft ? modelError({ code: 'MODEL_TRAINER_LEFT', isAlone: true }) : error
  }
  const withScript = <T>(
    phase: 'alone' | 'own',
    steps: number,
    use: (script: TrainerScript) => Promise<T>,
  ) => {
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
        if (isStrict) await copyInputs({ data, dataset }, run.state, await firstStartMs(data))
        return TrainerScript.start({ ...options, run })
      },
      (script) => use(script).finally(warnOfOriginals),
    ).catch(repair)
  }

  let best: Best | undefined
  const compete = async (script: TrainerScript, model: Float32Array, candidate: Candidate) => {
    const report = await script.evaluate(model, 'validate')
    if (isBetter(report, best?.report)) best = { ...candidate, model: model.slice(), report }
  }
  const train = async (script: TrainerScript, model: Float32Array, { from, rounds }: Candidate) => {
    const privacy = withoutNoise(settings, script)
    const counts = new Set<number>()
    for (let step = 1; step <= rounds * local; step++) {
      const round = Math.ceil(step / local)
      const request = { step, round, last: step === rounds * local, ...privacy }
      const hasLeft = await script.train(model, request, async ({ read, report }) => {
        await read(model)
        if (!report.left) counts.add(report.samples)
        return report.left
      })
      if (own && script.validates && (hasLeft || (step % local === 0 && competes(round, rounds))))
        await compete(script, model, { from, rounds: hasLeft ? Math.ceil((step - 1) / local) : round })
      if (hasLeft) break
      // A script may act on its evaluations, so the baseline must get the same ones as the swarm's run.
      const isDue = everySteps > 0 && step % (everySteps * local) === 0 && round < rounds
      if (isStrict && from === 'first' && isDue && script.evaluates) await script.evaluate(model)
    }
    // Counts that vary from step to step may differ by chance.
    if (from === 'first' && counts.size === 1) compareSamples('training', await readSamples(data), ...counts)
  }

  const { alone, validates, tensors } = await withScript('alone', training.steps, async (script) => {
    const model = await script.readFirstModel()
    const stored = await readScriptModel(data, script.tensors, firstModel)
    if (stored !== undefined) bytesOf(model).set(stored)
    const found = firstModelDigest(script.tensors, model)
    if (firstModel !== 'any' && found !== firstModel)
      throw daemonError({ code: 'DAEMON_OTHER_FIRST_MODEL', found, firstModel })
    fillStatisticsTensors(script.tensors.layout, model, (await readStatisticsTensors(data, settings)) ?? [])
    const alone = await train(script, model, { from: 'first', rounds: training.steps })
      .then(() => script.evaluate(model))
      .catch(unlessDiverged)
    compareSamples('test', testSamples, alone?.samples)
    return { alone: alone && measured(alone), validates: script.validates, tensors: script.tensors }
  })
  const baseline = { alone: alone ?? null, mostFrequent: null, isScript: true }
  if (!own || !validates) return baseline

  const shape = { name: 'model of the script', ...tensors }
  const rounds = ownRounds(training.steps)
  const ownTest = await withScript('own', rounds, async (script) => {
    const { parameters } = await readModel(modelPath(data), shape)
    await compete(script, parameters, { from: 'swarm', rounds: 0 })
    await train(script, parameters, { from: 'swarm', rounds }).catch(unlessDiverged)
    return script.hasFailed || best === undefined ? undefined : script.evaluate(best.model)
  })
  if (best === undefined) throw verdictError({ code: 'COMMAND_NO_OWN_MODEL' })
  const { model, report, ...candidate } = best
  const ownModel: OwnModel = { ...candidate, heldOut: report.samples || null, path: ownPath(data) }
  await keepForeignModel(data, 'own.safetensors')
  await writeModel(ownModel.path, shape, model, {
    ...formatNote,
    ...frozenNote(tensors.script),
    ...(await ownNotes(data, candidate, settings.privacy !== undefined)),
  })
  // A script that has diverged is ended, so a new one must measure.
  const test = ownTest ?? (await withScript('own', rounds, (script) => script.evaluate(model)))
  return { ...baseline, own: measured(test), ownModel }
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

/** Whether `report` has the higher accuracy, or else the lower loss. One with neither, or with NaN, is never better. */
function isBetter(report: TrainerReport, other: TrainerReport | undefined): boolean {
  const { accuracy, loss } = report.metrics
  if (report.nanOutput || accuracy === null || loss === null || (accuracy ?? loss) === undefined) return false
  if (other === undefined) return true
  const gain = (accuracy ?? 0) - (other.metrics.accuracy ?? 0)
  return gain === 0 ? (loss ?? 0) < (other.metrics.loss ?? 0) : gain > 0
}

/** A private script samples and clips as in the swarm. No ledger pays, because it adds no noise and sends nothing. */
function withoutNoise({ privacy }: SwarmSettings, { privateRecords: records }: TrainerScript) {
  if (privacy === undefined || records === undefined) return {}
  return { privacy: { sampling: privacy.sampling, clip: privacy.clip, noise: 0, records, steps: 1 } }
}

function unlessDiverged(error: unknown): undefined {
  if (!isCodedError(error, 'MODEL_TRAINER_NOT_FINITE')) throw error
}

function measured({ metrics: { accuracy = null, loss = null, ...others } }: TrainerReport): Measured {
  const metrics = Object.entries(others).filter((entry): entry is [string, number] => entry[1] !== null)
  return { accuracy, loss, metrics: Object.fromEntries(metrics) }
}
