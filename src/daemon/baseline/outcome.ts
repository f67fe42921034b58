/** What a member does after the swarm's last round: it trains alone, makes a model of its own, and compares. */

import { listMembers } from '../../results/dashboard/large-swarm.ts'
import type { ShownVerdict } from '../../results/status/run-content.ts'
import type { DaemonReport, TestResult } from '../../results/status/status.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { compareWithBaseline, type MemberVerdict } from './compare-with-swarm.ts'
import { type FineTuning, fineTuningLines, fineTuningRounds, showFineTuning } from './fine-tuning.ts'
import { trains } from './idle-options.ts'
import { judgeFineTuning } from './judgement.ts'
import { type BaselineOptions, openLoneMember } from './lone-learner.ts'
import { type LoneScriptOptions, openLoneScript } from './lone-script.ts'
import { personaliseLearner } from './personalise-learner.ts'
import { personaliseScript } from './personalise-script.ts'
import { describeCandidate, describeOwnModel, type OwnModel } from './personalised-model.ts'
import { isSameResult, measuredOf, metricText, type Tested } from './scores.ts'
import { measureScript } from './script-baseline.ts'
import type { TrainedMember } from './stored-learner.ts'
import { measureBaseline } from './train-alone.ts'
import { sentencesOf, showVerdict, verdictLines } from './verdict-text.ts'

export interface Outcome {
  /** Absent if the member has no test samples. */
  readonly verdict?: MemberVerdict | undefined
  readonly ownModel?: OwnModel | undefined
  /** Present if `--personalise` has made the own model, without a baseline. */
  readonly fineTuning?: FineTuning | undefined
  /** The value of `--metric` with which this outcome was made, such as `max:auc`. */
  readonly namedMetric?: string | undefined
}

export interface OutcomeOptions extends BaselineOptions {
  /** Present if a script trains. */
  readonly script: LoneScriptOptions | undefined
}

type Ending = Pick<DaemonReport, 'role' | 'swarm' | 'evaluation' | 'modelPath'>

/** Whether training alone can give the member a verdict or, with `own`, a model of its own. */
export function canTrainAlone({ role = '', swarm, evaluation, modelPath }: Ending, own: boolean): boolean {
  if (modelPath === undefined || evaluation === undefined || swarm.servers.includes(role)) return false
  return evaluation.fromScript ? evaluation.fromScript === 'evaluation' : own || evaluation.samples > 0
}

/** Whether the member has trained in the swarm, and has its model. */
export function canFineTune(ending: Ending & Pick<DaemonReport, 'peer'>): boolean {
  return ending.modelPath !== undefined && trains(ending)
}

/** @throws MODEL_*, DATA_*, COMMAND_NO_OWN_MODEL, COMMAND_NO_LOCAL_TENSORS, and the reason of `signal` */
export async function fineTuneOnly(
  member: TrainedMember,
  { evaluation }: Ending,
  { script, ...options }: OutcomeOptions,
): Promise<Outcome> {
  const { metric, signal } = options
  const personalise = async () => {
    if (script === undefined)
      return personaliseLearner(await openLoneMember(member, options, fineTuningRounds))
    const lone = await openLoneScript(member, script, signal)
    return personaliseScript(lone, { rounds: fineTuningRounds(lone.settings.training.steps), metric })
  }
  const { ownModel, heldOut, own, together } = await personalise()
  const { samples = 0, accuracy = null, loss = null, fromScript } = evaluation ?? {}
  const isTested = own !== undefined && (script ? fromScript === 'evaluation' : samples > 0)
  const test = isTested ? { samples, together: { accuracy, loss }, own: measuredOf(own) } : null
  const measured = { together: measuredOf(heldOut.together), best: measuredOf(heldOut.best) }
  const judgement = isTested && evaluation && judgeFineTuning(withCases(evaluation, together), own, metric)
  const fineTuning = { hasWon: ownModel.rounds > 0, heldOut: measured, test, ...(judgement && { judgement }) }
  return { ownModel, fineTuning, namedMetric: metric && metricText(metric) }
}

/** @throws MODEL_*, DATA_*, DAEMON_OTHER_FIRST_MODEL, COMMAND_NO_OWN_MODEL, and the reason of `signal` */
export async function findOutcome(
  member: TrainedMember,
  { evaluation }: Ending,
  { script, ...options }: OutcomeOptions,
): Promise<Outcome> {
  const baseline = await (script
    ? measureScript(member, script, options, evaluation?.samples)
    : measureBaseline(member, options))
  const isTested = evaluation !== undefined && (script !== undefined || evaluation.samples > 0)
  const { ownModel, together } = baseline
  const { metric } = options
  const verdict = isTested
    ? compareWithBaseline(withCases(evaluation, together), baseline, metric)
    : undefined
  return { verdict, ownModel, namedMetric: metric && metricText(metric) }
}

/**
 * Adds the cases to the result of the swarm's run, which has kept none. They come from a second measurement, which
 * counts only if it has the same result: a script may have weights that medoid does not know.
 */
function withCases(
  { samples, accuracy, loss, metrics, computed }: TestResult,
  again: Tested | undefined,
): Tested {
  const result = { samples, accuracy, loss, metrics, figures: computed }
  if (again === undefined || !isSameResult(result, again)) return result
  const { figures, reported = [], byClass, classSizes, cases } = again
  return { ...result, figures, reported, byClass, classSizes, cases }
}

const withholdingCodes = ['MODEL_TRAINER_NO_ROOM', 'MODEL_TRAINER_OTHER_SAMPLES', 'COMMAND_NO_LOCAL_TENSORS']

/** Whether medoid itself has decided against a script's second run, or against its verdict. */
export const isWithheld = (error: unknown): error is CodedError =>
  withholdingCodes.some((code) => isCodedError(error, code))

/** Returns a member's outcome as the dashboard shows it. */
export function showOutcome(name: string, { verdict, fineTuning }: Outcome): ShownVerdict | undefined {
  return verdict ? showVerdict(name, verdict) : fineTuning && showFineTuning(name, fineTuning)
}

export const notPrivate =
  'A personalised model is NOT private: it is trained and chosen without noise. Keep it as secret as the data.'

/** Returns the lines with the verdicts and the own models. The keys are the members' names. */
export function outcomeLines(
  outcomes: ReadonlyMap<string, { readonly [Key in keyof Outcome]: Outcome[Key] | null }>,
  isPrivate: boolean,
): string[] {
  const all = [...outcomes]
  const verdicts = new Map(all.flatMap(([name, { verdict }]) => (verdict ? [[name, verdict]] : [])))
  const fineTunings = new Map(
    all.flatMap(([name, { fineTuning }]) => (fineTuning ? [[name, fineTuning]] : [])),
  )
  const models = ownModelLines(all.flatMap(([name, { ownModel }]) => (ownModel ? [[name, ownModel]] : [])))
  const isScript = [...verdicts.values()].some(({ together }) => together.metrics !== undefined)
  return [
    ...(verdicts.size === 0 ? [] : verdictLines(verdicts, isPrivate)),
    ...(fineTunings.size === 0 ? [] : fineTuningLines(fineTunings)),
    ...models,
    ...(isPrivate && models.length > 0 ? [notPrivate] : []),
    ...(isScript && models.length === 0 ? ['For a personalised model, pass validate to medoid.join.'] : []),
  ]
}

/** Members whose models were made alike share a line. */
function ownModelLines(models: readonly (readonly [string, OwnModel])[]): string[] {
  const [first] = models
  if (first === undefined) return []
  if (models.length === 1) return [describeOwnModel(...first)]
  const madeOf = (names: readonly string[], model: OwnModel) =>
    `The personalised model of ${listMembers(names)} is ${describeCandidate(model)}.`
  return [
    ...sentencesOf(new Map(models), madeOf),
    `${models.length} members also have a personalised model, such as ${first[1].path}`,
  ]
}
