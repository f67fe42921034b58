/** The verdict: whether the swarm's model serves a member better than what it could have had alone. */

import { wilsonInterval } from '../../util/wilson-interval.ts'
import type { BestMetric } from '../state/best-round.ts'
import { type Judgement, judgeModels } from './judgement.ts'
import type { Candidate } from './personalised-model.ts'
import type { Measured, Tested } from './scores.ts'

/** A member's results without the swarm, on its own test samples. */
export interface Baseline {
  /** The model that it trained alone; null if that training diverged. */
  readonly alone: Tested | null
  /** The most frequent class of its training samples, and how many test samples have it. Null without classes. */
  readonly mostFrequent: { readonly name: string; readonly samples: number } | null
  /** The member's own model, if it has made one. */
  readonly own?: Tested | undefined
  /** The swarm's model on the same samples, with its cases. */
  readonly together?: Tested | undefined
  /** How that model was made. */
  readonly ownModel?: Candidate | undefined
  /** Whether a script has measured. @default false */
  readonly isScript?: boolean
}

export interface VerdictScore extends Measured {
  /** The 95 % confidence interval of the accuracy; null unless each sample has one class. */
  readonly interval: readonly [number, number] | null
}

export interface MemberVerdict {
  /** The verdict that medoid shows. Absent if no metric suits, and in a verdict of 0.12.0 or earlier. */
  readonly judgement?: Judgement | undefined
  readonly samples: number
  readonly together: VerdictScore
  readonly alone: VerdictScore | null
  /** The member's own model; null if it has made none. */
  readonly own: VerdictScore | null
  /** The result of always answering the most frequent class of the member's training samples. */
  readonly mostFrequent: (VerdictScore & { readonly class: string }) | null
  /** The accuracy decides if each sample has one class, or if a script reports it. Null if a script reports neither. */
  readonly decidedBy: 'accuracy' | 'loss' | null
  /** Only in a verdict of 0.12.0 or earlier, where it shows that `own` is the swarm's model after fine-tuning. */
  readonly fineTuned?: object | undefined
}

/**
 * @param together the result of the swarm's model on the member's test samples, which a script need not count
 * @param metric the metric that the user has named
 */
export function compareWithBaseline(
  together: Tested,
  { alone, mostFrequent, own, ownModel, isScript = false }: Baseline,
  metric?: BestMetric,
): MemberVerdict {
  const { samples, accuracy, loss } = together
  const byAccuracy = accuracy !== null && (mostFrequent !== null || isScript)
  // A script may report its accuracy in per cent.
  const areShares = [together, alone, own].every((one) => Math.abs((one?.accuracy ?? 0) - 0.5) <= 0.5)
  const hasIntervals = byAccuracy && areShares && samples > 0
  const score = ({ accuracy, loss, metrics = {} }: Measured): VerdictScore => ({
    ...{ accuracy, loss, ...(isScript && { metrics }) },
    interval: accuracy !== null && hasIntervals ? wilsonInterval(accuracy, samples) : null,
  })
  const guessed = mostFrequent === null ? 0 : mostFrequent.samples / samples
  const scores = {
    samples,
    together: score(together),
    alone: alone && score(alone),
    own: own ? score(own) : null,
    mostFrequent: mostFrequent && { class: mostFrequent.name, ...score({ accuracy: guessed, loss: null }) },
  }
  const hasNoLoss = isScript && loss === null && alone?.loss === null
  // An own model that comes from training alone owes nothing to the swarm.
  const isFineTuned = own !== undefined && ownModel?.from === 'swarm' && ownModel.rounds > 0
  const judgement = judgeModels(
    { together, alone, own, isFineTuned, mostFrequent: mostFrequent?.name },
    metric,
  )
  return {
    ...scores,
    ...(judgement && { judgement }),
    decidedBy: byAccuracy ? 'accuracy' : hasNoLoss ? null : 'loss',
  }
}

/** Returns what stays true of a verdict once its personalised model is replaced. */
export function withoutOwnModel({ judgement, fineTuned, ...verdict }: MemberVerdict): MemberVerdict {
  if (judgement === undefined) return { ...verdict, own: null }
  const { fineTuned: ofOwn, ownOverTogether, absent, values, ...ofGlobal } = judgement
  return { ...verdict, own: null, judgement: { ...ofGlobal, values: { ...values, own: null } } }
}

/** A verdict that an earlier release has stored is judged by the figures that it has. */
export function judgementOf({
  judgement,
  samples,
  together,
  alone,
  own,
  fineTuned,
}: MemberVerdict): Judgement | undefined {
  return (
    judgement ??
    judgeModels({
      together: { ...together, samples },
      alone: alone && { ...alone, samples },
      own: own ? { ...own, samples } : undefined,
      isFineTuned: fineTuned !== undefined,
    })
  )
}
