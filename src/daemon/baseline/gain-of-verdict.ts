/** The figures of a verdict that the forest plot and the export show. */
import { type ModelGain, maxMetricNameLength, type SiteGain } from '../../results/scores/site-gain.ts'
import type { Gain } from './compare-models.ts'
import { judgementOf, type MemberVerdict } from './compare-with-swarm.ts'

/** Returns undefined if the verdict cannot tell whether the swarm has helped. */
export function gainOfVerdict(verdict: MemberVerdict): SiteGain | undefined {
  const judgement = judgementOf(verdict)
  if (judgement === undefined || judgement.reason === 'one class') return undefined
  const { metric, rival, together, fineTuned } = judgement
  return {
    metric: metric.slice(0, maxMetricNameLength),
    cases: verdict.samples,
    rival,
    global: together && figuresOf(together),
    personalised: fineTuned ? figuresOf(fineTuned) : null,
  }
}

function figuresOf({ values, gain, interval, confidence, standardError }: Gain): ModelGain {
  return { values, gain, interval, confidence, standardError }
}
