/** The words for a comparison of two models, which the verdict and `--personalise` share. */
import { printable } from '../../util/coded-error.ts'
import type { Gain, ModelComparison } from './compare-models.ts'
import type { MetricReason } from './deciding-metric.ts'
import type { JudgedBy } from './judgement.ts'

export const metricName = ({ metric }: { readonly metric: string }): string => printable(metric, 64)

export const formatValue = (value: number | null | undefined): string => value?.toPrecision(4) ?? ''

const reasons: Readonly<Record<MetricReason, string>> = {
  named: 'because --metric has named it',
  'rare class': 'because a class is rare, so that the accuracy says little',
  'one class': 'because the test samples have only one class',
  'balanced classes': 'because no class is rare',
  task: 'which suits this task',
  'unknown classes': 'because medoid cannot see whether a class is rare',
  only: 'which is the only metric that medoid knows here, and says little if a class is rare',
}

/** Says which metric has decided, and why. */
export function metricSentence(whom: string, judged: JudgedBy): string {
  const sentence = `The ${metricName(judged)} decides for ${whom}, ${reasons[judged.reason]}.`
  if (judged.absent !== undefined)
    return `${sentence} --metric has no effect there, because the test results have no ${printable(judged.absent, 64)}.`
  return judged.reason === 'named' ? sentence : `${sentence} --metric chooses another.`
}

const remedies: Readonly<Record<NonNullable<Gain['lacks']>, string>> = {
  cases: 'For an interval, let evaluate return labels and scores, or losses with one for each case.',
  'same cases': 'For an interval, let evaluate measure the same cases in the same order, without shuffling.',
  'matching cases':
    "There is no interval, because that metric does not follow from the cases' scores or losses.",
}

/** Returns undefined if the comparison has an interval. */
export const intervalRemedy = ({ lacks }: Gain): string | undefined => lacks && remedies[lacks]

export const unknownUncertainty = 'The uncertainty is unknown, so medoid cannot tell whether that is chance.'

/** Names the metrics that contradict the comparison. @param rival as in "0.9 against 0.8 alone" */
export function contradictionSentences(
  { contradictions }: ModelComparison,
  model: string,
  rival: string,
): string[] {
  const howOf = ({ isClear, gain }: Gain) => `${isClear ? 'clearly ' : ''}${gain > 0 ? 'better' : 'worse'}`
  return Array.from(Map.groupBy(contradictions, howOf), ([how, group]) => {
    const metrics = group.map(
      (one) => `the ${metricName(one)} (${one.values.map(formatValue).join(' against ')} ${rival})`,
    )
    return `But ${model} is ${how} by ${new Intl.ListFormat('en').format(metrics)}.`
  })
}
