/** What a member does after the swarm's last round: it trains alone, makes a model of its own, and compares. */
import type { DaemonReport } from '../status/status.ts'
import { type CodedError, isCodedError } from '../util/coded-error.ts'
import { compareWithBaseline, type MemberVerdict, verdictLines } from './compare-with-swarm.ts'
import { describeOwnModel, type OwnModel } from './personalised-model.ts'
import { type LoneScriptOptions, measureScript } from './script-baseline.ts'
import type { TrainedMember } from './stored-learner.ts'
import { type BaselineOptions, measureBaseline } from './train-alone.ts'

export interface Outcome {
  /** Absent if the member has no test samples. */
  readonly verdict?: MemberVerdict | undefined
  readonly ownModel?: OwnModel | undefined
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

/** @throws MODEL_*, DATA_*, DAEMON_OTHER_FIRST_MODEL, COMMAND_NO_OWN_MODEL, and the reason of `signal` */
export async function findOutcome(
  member: TrainedMember,
  { evaluation }: Ending,
  { script, ...options }: OutcomeOptions,
): Promise<Outcome> {
  const { ownModel, ...baseline } = await (script
    ? measureScript(member, script, options, evaluation?.samples)
    : measureBaseline(member, options))
  const isTested = evaluation !== undefined && (script !== undefined || evaluation.samples > 0)
  return { verdict: isTested ? compareWithBaseline(evaluation, baseline) : undefined, ownModel }
}

/** Whether medoid itself has decided against a script's second run, or against its verdict. */
export const isWithheld = (error: unknown): error is CodedError =>
  isCodedError(error, 'MODEL_TRAINER_UNPROTECTED') || isCodedError(error, 'MODEL_TRAINER_OTHER_SAMPLES')

export const notPrivate =
  'A personalised model is NOT private: it is trained and chosen without noise. Keep it as secret as the data.'

/** Returns the lines with the verdicts and the own models. The keys are the members' names. */
export function outcomeLines(
  outcomes: ReadonlyMap<string, { readonly [Key in keyof Outcome]: Outcome[Key] | null }>,
  isPrivate: boolean,
): string[] {
  const all = [...outcomes]
  const verdicts = new Map(all.flatMap(([name, { verdict }]) => (verdict ? [[name, verdict]] : [])))
  const models = ownModelLines(all.flatMap(([name, { ownModel }]) => (ownModel ? [[name, ownModel]] : [])))
  const isScript = [...verdicts.values()].some(({ together }) => together.metrics !== undefined)
  return [
    ...(verdicts.size === 0 ? [] : verdictLines(verdicts, isPrivate)),
    ...models,
    ...(isPrivate && models.length > 0 ? [notPrivate] : []),
    ...(isScript && models.length === 0 ? ['For a personalised model, pass validate to medoid.join.'] : []),
  ]
}

/** Several models get one line. The report of their rehearsal says how each was chosen. */
function ownModelLines(models: readonly (readonly [string, OwnModel])[]): string[] {
  const [first] = models
  if (first === undefined) return []
  if (models.length === 1) return [describeOwnModel(...first)]
  return [`${models.length} peers also have a personalised model, such as ${first[1].path}`]
}
