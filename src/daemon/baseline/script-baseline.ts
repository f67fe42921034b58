/** Trains a member's script alone from its first model, for comparison. Its checkpoints compete for the own model. */

import { modelError } from '../../model/errors.ts'
import { firstModelDigest } from '../../model/trainer/script-tensors.ts'
import type { TrainerScript } from '../../model/trainer/trainer-script.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { daemonError } from '../errors.ts'
import { fillStatisticsTensors, readStatisticsTensors } from '../learner/placeholder-tensors.ts'
import { readScriptModel } from '../learner/script-model.ts'
import { CheckpointCollector } from './blends.ts'
import { verdictError } from './errors.ts'
import type { BaselineOptions } from './lone-learner.ts'
import type { LoneRun } from './lone-run.ts'
import { type LoneScript, type LoneScriptOptions, openLoneScript, unlessDiverged } from './lone-script.ts'
import { personaliseScript } from './personalise-script.ts'
import { ownRounds } from './personalised-model.ts'
import { readSamples } from './script-notes.ts'
import type { TrainedMember } from './stored-learner.ts'
import type { BaselineResult } from './train-alone.ts'

/**
 * @param testSamples on how many samples the script has evaluated the swarm's model
 * @throws MODEL_TRAINER_*, MODEL_FILE_FAILED, DAEMON_OTHER_FIRST_MODEL, and the reason of `signal`
 */
export async function measureScript(
  member: TrainedMember,
  options: LoneScriptOptions,
  { own, metric, signal }: BaselineOptions,
  testSamples: number | undefined,
): Promise<BaselineResult> {
  const lone = await openLoneScript(member, options, signal)
  const { data, settings } = lone
  const { training } = settings
  const compareSamples = (of: 'training' | 'test', inSwarm?: number | null, alone?: number) => {
    // A script need not count its samples.
    if (!inSwarm || !alone || inSwarm === alone) return
    throw modelError({ code: 'MODEL_TRAINER_OTHER_SAMPLES', of, inSwarm, alone })
  }

  const trained = await lone.withScript('alone', training.steps, async (run) => {
    const model = run.withLocal(await readFirstModel(lone, run.script))
    const personalises = own && run.script.validates
    const collector = new CheckpointCollector('first', training.steps, run.tensors)
    const result = await run
      .train(model, {
        rounds: training.steps,
        isFromStart: true,
        measuresLast: true,
        evaluates: true,
        onRound: personalises ? (round) => collector.add(model, round) : undefined,
      })
      .catch(unlessDiverged)
    // Counts that vary from step to step may differ by chance.
    if (result?.counts.size === 1) compareSamples('training', await readSamples(data), ...result.counts)

    const test = async (tester: LoneRun) => {
      const alone = await tester.evaluate(model)
      compareSamples('test', testSamples, alone.samples)
      const { checkpoints } = collector
      // The measuring round has come after the last checkpoint.
      checkpoints?.last.set(model)
      // The personalisation tests the swarm's model itself.
      const needsCases = alone.cases !== undefined && !personalises
      return {
        alone,
        together: needsCases ? await tester.evaluate(await tester.readGlobalModel()) : undefined,
      }
    }
    // The script has left its loop, or the swarm's run has trained in every round.
    const lacksMeasuring = result !== undefined && run.needsMeasuring && !result.isMeasured
    const tested = result && !lacksMeasuring ? await test(run) : undefined
    return { model, personalises, collector, test, tested, lacksMeasuring }
  })
  const { model, personalises, collector, test, lacksMeasuring } = trained
  const { alone = null, together } =
    (lacksMeasuring
      ? await lone.withMeasured('alone', [model], test).catch(unlessDiverged)
      : trained.tested) ?? {}
  const baseline = { alone, together, mostFrequent: null, isScript: true }
  if (!personalises) return baseline
  const rounds = ownRounds(training.steps)
  try {
    const checkpoints = alone ? collector.checkpoints : undefined
    return { ...baseline, ...(await personaliseScript(lone, { rounds, metric, baseline: checkpoints })) }
  } catch (error) {
    if (signal.aborted || !isCodedError(error)) throw error
    // The verdict needs only evaluate, so a validate that is unusable or crashes costs only the personalised model.
    const failure = verdictError({ code: 'COMMAND_OWN_MODEL_FAILED', reason: error.message })
    lone.warn(error.code === 'COMMAND_NO_OWN_MODEL' ? error : failure)
    if (alone?.cases === undefined) return baseline
    const test = async (run: LoneRun) => run.evaluate(await run.readGlobalModel())
    return { ...baseline, together: await lone.withScript('own', rounds, test) }
  }
}

/** Returns the model with which the swarm began. @throws DAEMON_OTHER_FIRST_MODEL */
async function readFirstModel({ data, settings }: LoneScript, script: TrainerScript): Promise<Float32Array> {
  const { firstModel } = settings
  const model = await script.readFirstModel()
  const stored = await readScriptModel(data, script.tensors, firstModel)
  if (stored !== undefined) bytesOf(model).set(stored)
  const found = firstModelDigest(script.tensors, model)
  if (firstModel !== 'any' && found !== firstModel)
    throw daemonError({ code: 'DAEMON_OTHER_FIRST_MODEL', found, firstModel })
  fillStatisticsTensors(script.tensors.layout, model, (await readStatisticsTensors(data, settings)) ?? [])
  return model
}
