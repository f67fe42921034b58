/** The verdict of the one member that `medoid up` runs. */

import type { DaemonReport, TestResult } from '../../results/status/status.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { metricAmong } from '../../util/metric-names.ts'
import type { BestMetric } from '../state/best-round.ts'
import { type MemberVerdict, withoutOwnModel } from './compare-with-swarm.ts'
import { verdictError } from './errors.ts'
import { asksForBaseline } from './idle-options.ts'
import {
  canFineTune,
  canTrainAlone,
  findOutcome,
  fineTuneOnly,
  isWithheld,
  type Outcome,
  type OutcomeOptions,
} from './outcome.ts'
import { isSameResult, metricText, valuesOf } from './scores.ts'
import { isOwnModelStale, readOwnModel, retireOwnModel } from './stored-personalised-model.ts'

export interface OwnVerdictOptions extends OutcomeOptions {
  /** The state directory. */
  readonly data: string
  readonly dataset: string | undefined
  /** Whether to train alone. @default if that takes under a minute in a swarm without privacy, or if the script validates */
  readonly baseline: boolean | undefined
  /** Whether to make the own model without a baseline, unless `baseline` asks for one. @default if a baseline would take too long */
  readonly personalise?: boolean | undefined
  /** The outcome that an earlier start in this run has recorded. */
  readonly earlier?: Outcome | undefined
  readonly log: Log
}

const cheapMs = 60_000

/** Whether training alone is quick. The member has as much to compute as in the swarm. */
export function isBaselineCheap({
  swarm,
  times,
  stepMs,
}: Pick<DaemonReport, 'swarm' | 'times' | 'stepMs'>): boolean {
  return swarm.n > 1 && stepMs.length > 0 && (times.compute / stepMs.length) * swarm.steps < cheapMs
}

type Choices = Pick<OwnVerdictOptions, 'baseline' | 'personalise' | 'metric' | 'own' | 'dataset' | 'script'>

/** Whether a built-in or ONNX model trains again by default. In a private swarm, that would save a model without noise. */
export const mayTrainUnasked = (
  { privacy }: Pick<DaemonReport, 'privacy'>,
  { dataset, script }: Choices,
): boolean => dataset !== undefined && script === undefined && privacy === undefined

/** Without a personalised model, an unusual site may be left with a useless one. So a long run gets the cheaper kind. */
export function fineTunesOnly(report: DaemonReport, options: Choices): boolean {
  if (!options.own) return false
  if (options.personalise) return !options.baseline
  const isLong = report.swarm.n > 1 && report.stepMs.length > 0 && !isBaselineCheap(report)
  return (
    isLong &&
    asksForBaseline(options) === undefined &&
    mayTrainUnasked(report, options) &&
    canFineTune(report)
  )
}

/**
 * Trains the member alone after its run, and compares. A later start returns the first one's outcome, unless it asks for
 * an own model that is missing, for a baseline on other test data, or for another metric.
 */
export async function findOwnVerdict(
  report: DaemonReport,
  { earlier, ...options }: OwnVerdictOptions,
): Promise<Outcome> {
  const { data, own, script, log } = options
  const hasNewModel = report.stepMs.length > 0 && report.modelPath !== undefined
  if (hasNewModel || (await isOwnModelStale(data)))
    await retireOwnModel(data).then(
      (path) => path && log.info('the personalised model of the earlier run is moved', { path }),
      (error) => log.warn('own.safetensors belongs to an earlier run', { reason: reasonOf(error) }),
    )
  const train = fineTunesOnly(report, options) ? fineTune : trainAlone
  if (hasNewModel || report.modelPath === undefined) return train(report, options)

  const stored = await readOwnModel(data)
  const ownModel = stored && { ...stored, heldOut: earlier?.ownModel?.heldOut ?? null }
  const isCurrent = earlier?.verdict && report.evaluation && isSameTest(earlier.verdict, report.evaluation)
  const verdict = isCurrent ? earlier.verdict : undefined
  const fineTuning = ownModel && earlier?.fineTuning
  // `fineTune` says that a script lacks `validate`.
  const lacksModel =
    own && ownModel === undefined && (script === undefined || report.validates || train === fineTune)
  const lacksVerdict = asksForBaseline(options) && verdict === undefined
  const isOutdated = earlier !== undefined && isOutdatedBy(earlier, report.evaluation, options.metric)
  const kept = { verdict, ownModel, fineTuning, namedMetric: earlier?.namedMetric }
  if (!lacksModel && !lacksVerdict && !isOutdated) return kept
  const added = await train(report, options)
  if (added.ownModel === undefined) return added.verdict ? { ...kept, ...added, ownModel } : kept
  return { ...added, verdict: added.verdict ?? (verdict && withoutOwnModel(verdict)) }
}

const isSameTest = ({ samples, together }: MemberVerdict, evaluation: TestResult) =>
  isSameResult({ ...together, samples }, evaluation)

/** Whether the user names another metric than before, or the script now returns what the stored outcome has lacked. */
function isOutdatedBy(
  { verdict, fineTuning, namedMetric }: Outcome,
  evaluation: TestResult | undefined,
  named: BestMetric | undefined,
): boolean {
  const names = valuesOf({ accuracy: null, loss: null, ...evaluation, figures: evaluation?.computed })
  // A misspelt metric has had its warning, and must not replace the personalised model.
  const hasNamed = metricAmong(names.keys(), named) !== undefined
  const isUsable = named !== undefined && (hasNamed || names.size === 0)
  if (isUsable && metricText(named) !== namedMetric) return true
  const judgement = fineTuning?.judgement ?? verdict?.judgement
  const hadMetric = judgement?.reason === 'named' || (verdict === undefined && !fineTuning?.test)
  const gainsMetric = hasNamed && !hadMetric
  const gainsScores = judgement?.hasScores === false && evaluation?.computed !== undefined
  return gainsMetric || gainsScores
}

async function trainAlone(report: DaemonReport, options: OwnVerdictOptions): Promise<Outcome> {
  const { baseline: asked, own, script, log } = options
  // An attacker never evaluates, although it runs the same script as the others.
  const baseline =
    asksForBaseline(options) ?? (script && report.validates === true && report.attack === undefined)
  if (baseline && report.privacy !== undefined && asked !== true) {
    log.info(
      'training alone adds no noise, so a private script does it only with --baseline or --personalise',
    )
    return {}
  }
  if (!(baseline ?? (mayTrainUnasked(report, options) && isBaselineCheap(report)))) return {}
  if (report.swarm.evaluators?.includes(report.peer) || !canTrainAlone(report, own)) {
    const needs = script ? 'a script that evaluates' : 'test samples'
    if (baseline) log.warn(`there is no verdict: it needs a member that has trained, and has ${needs}`)
    return {}
  }
  const outcome = await runAgain(report, options, {
    ...{ run: findOutcome, result: 'verdict', activity: 'training alone' },
    notice: 'training alone, for comparison; --no-baseline skips this',
  })
  if (baseline && outcome && outcome.verdict === undefined)
    log.warn('there is no verdict: it needs test samples')
  return outcome ?? {}
}

async function fineTune(report: DaemonReport, options: OwnVerdictOptions): Promise<Outcome> {
  if (!canFineTune(report)) {
    options.log.warn(
      'there is no personalised model: it needs a member that has trained, and has the final model',
    )
    return {}
  }
  if (options.script && !report.validates) {
    options.script.onWarning(verdictError({ code: 'COMMAND_NO_VALIDATION' }))
    return {}
  }
  const outcome = await runAgain(report, options, {
    ...{ run: fineTuneOnly, result: 'personalised model', activity: 'fine-tuning' },
    notice: `fine-tuning the global model for a personalised one; --no-own skips this`,
  })
  return outcome ?? {}
}

interface SecondRun {
  readonly run: typeof findOutcome
  /** The words for the log. */
  readonly notice: string
  readonly activity: string
  readonly result: string
}

/** A failure or Ctrl-C costs only this outcome. */
async function runAgain(
  report: DaemonReport,
  { data, dataset, log, ...options }: OwnVerdictOptions,
  { run, notice, activity, result }: SecondRun,
): Promise<Outcome | undefined> {
  const { script, signal } = options
  try {
    log.info(notice)
    return await run({ peer: report.peer, data, dataset }, report, options)
  } catch (error) {
    if (isWithheld(error)) script?.onWarning(error)
    else if (signal?.aborted)
      log.warn(`there is no ${result}, because ${activity} was stopped; a restart repeats it`)
    else log.warn(`there is no ${result}, because ${activity} ended early`, { reason: reasonOf(error) })
    return undefined
  }
}
