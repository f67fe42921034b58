/** Says which of its models a member should use. */
import { formatGain } from '../../results/dashboard/scores/gain-text.ts'
import type { ModelChoice } from '../../results/status/run-content.ts'
import type { ModelComparison } from './compare-models.ts'
import { judgementOf } from './compare-with-swarm.ts'
import type { Judgement } from './judgement.ts'
import { formatValue, metricName } from './judgement-text.ts'
import type { Outcome } from './outcome.ts'
import { describeCandidate } from './personalised-model.ts'

/**
 * The held-out samples have already chosen the personalised model, with the global one among the candidates. So the
 * test samples overrule that choice only if they contradict it clearly, or by far.
 */
export function recommendModel({ verdict, fineTuning, ownModel }: Outcome): ModelChoice | undefined {
  const judgement = verdict && judgementOf(verdict)
  if (ownModel === undefined) return judgement && withoutPersonalisedModel(judgement)
  if (ownModel.rounds === 0)
    return {
      model: 'global',
      reason: 'No other candidate beat it on the held-out samples, so the personalised model is the same.',
    }

  const judged = judgement ?? fineTuning?.judgement
  const found = judged?.reason === 'one class' ? undefined : judged?.ownOverTogether
  const origin = `The personalised model is ${describeCandidate(ownModel)}.`
  if (found && (found.isClear ?? found.isLarge)) {
    const reason = `It is ${found.isClear ? 'clearly' : 'far'} better on the test samples. ${figuresOf(found)}`
    return found.gain > 0
      ? { model: 'personalised', reason: `${reason} ${origin}` }
      : { model: 'global', reason }
  }
  const basis =
    ownModel.heldOut === 0 ? 'There were too few samples to choose' : 'It won on the held-out samples'
  const test = found ? `, and the test samples show no clear difference. ${figuresOf(found)}` : '.'
  return { model: 'personalised', reason: `${basis}${test} ${origin}` }
}

function withoutPersonalisedModel({ together, rival }: Judgement): ModelChoice | undefined {
  if (rival !== 'alone' || !together?.isClear || together.gain >= 0) return undefined
  return {
    model: 'global',
    reason: 'It is the only saved model, but training alone did better. Make a personalised model.',
  }
}

function figuresOf(found: ModelComparison): string {
  const [personalised, global] = found.values.map(formatValue)
  return `The ${metricName(found)} is ${personalised} for the personalised model and ${global} for the global one, a gain of ${formatGain(found)}.`
}
