/** The result of `--personalise`, which fine-tunes the swarm's model and trains no baseline. */
import { listMembers } from '../../results/dashboard/large-swarm.ts'
import { formatGain } from '../../results/dashboard/scores/gain-text.ts'
import type { ShownVerdict } from '../../results/status/run-content.ts'
import type { FineTuningJudgement } from './judgement.ts'
import {
  contradictionSentences,
  formatValue,
  intervalRemedy,
  metricName,
  metricSentence,
  unknownUncertainty,
} from './judgement-text.ts'
import type { Measured } from './scores.ts'
import { type Cells, sentencesOf, tableOf } from './verdict-text.ts'

export interface FineTuning {
  /** Whether a fine-tuned model or a blend has beaten the swarm's, and so is the personalised model. */
  readonly hasWon: boolean
  /** The swarm's model and the best candidate, on the held-out samples. */
  readonly heldOut: { readonly together: Measured; readonly best: Measured }
  /** The swarm's model and the personalised one, on the test samples. Null if the member has none. */
  readonly test: { readonly samples: number; readonly together: Measured; readonly own: Measured } | null
  /** How these two compare. Absent without test samples or a metric, and in a result of 0.12.0. */
  readonly judgement?: FineTuningJudgement | undefined
}

/** Returns the rounds of `--personalise`: at most a quarter of the run's, but at least one. */
export const fineTuningRounds = (steps: number): number => Math.max(1, Math.floor(steps / 4))

/** Returns the result of the member `name` as text, for the status and the dashboard. */
export function showFineTuning(name: string, fineTuning: FineTuning): ShownVerdict {
  return { sentence: fineTuningSentence([name], fineTuning) }
}

function cellsOf(name: string, { test, judgement }: FineTuning): Cells {
  const accuracy = (score: Measured | undefined) => score?.accuracy?.toFixed(3) ?? ''
  const found = judgement?.ownOverTogether
  const metric = found && metricName(found)
  const values = found &&
    metric !== 'accuracy' && {
      [`${metric} together`]: formatValue(found.values[1]),
      [`${metric} personalised`]: formatValue(found.values[0]),
    }
  return {
    member: name,
    'test samples': test?.samples ? `${test.samples}` : '',
    together: accuracy(test?.together),
    personalised: accuracy(test?.own),
    'loss together': formatValue(test?.together.loss),
    'loss personalised': formatValue(test?.own.loss),
    ...values,
    ...(found && { [`gain in ${metric}`]: formatGain(found) }),
  }
}

/** Returns a table with a row for each member, and a sentence for each outcome. The keys are the members' names. */
export function fineTuningLines(results: ReadonlyMap<string, FineTuning>): string[] {
  const judgements = new Map(
    [...results].flatMap(([name, { judgement }]) => (judgement ? [[name, judgement] as const] : [])),
  )
  const gains = Array.from(judgements.values(), ({ ownOverTogether }) => ownOverTogether)
  const interval = gains.some(({ interval }) => interval)
    ? ', with the 95 % confidence interval of the gain'
    : ''
  return [
    `The global and the personalised model on each member's own test samples${interval}:`,
    ...tableOf(Array.from(results, ([name, result]) => cellsOf(name, result))),
    '',
    ...sentencesOf(judgements, (names, judgement) => metricSentence(listMembers(names), judgement)),
    ...new Set(gains.flatMap((gain) => intervalRemedy(gain) ?? [])),
    ...sentencesOf(results, fineTuningSentence),
    'Only --baseline shows whether these models beat training alone.',
  ]
}

function fineTuningSentence(names: readonly string[], { hasWon, judgement }: FineTuning): string {
  const start = `On the held-out samples of ${listMembers(names)}, fine-tuning`
  if (!hasWon)
    return `${start} did not beat the global model, so the personalised model there is the global one.`
  const won = `${start} beat the global model.`
  if (judgement === undefined || judgement.reason === 'one class') return won
  const found = judgement.ownOverTogether
  return [
    won,
    testSentence(judgement),
    ...contradictionSentences(found, 'the personalised model', 'for the global one'),
  ].join(' ')
}

function testSentence({ ownOverTogether: found }: FineTuningJudgement): string {
  const { gain, isClear } = found
  const metric = metricName(found)
  if (gain === 0) return `On the test samples, both models have the same ${metric}.`
  const better = `On the test samples, the ${gain > 0 ? 'personalised' : 'global'} model`
  if (isClear) return `${better} clearly has the better ${metric}, so use it.`
  return `${better} has the better ${metric}${isClear === null ? `. ${unknownUncertainty}` : ', but that may be chance.'}`
}
