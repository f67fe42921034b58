/** Results of `evaluate`, and the figures that a site publishes of each. */
import { MetricMinimum } from '../../../src/daemon/status/metric-minimum.ts'
import { minimumOf } from '../../../src/data/common/minimum-count.ts'
import type { TrainerReport } from '../../../src/model/trainer/messages.ts'
import { evaluationOf } from '../../../src/model/trainer/trainer.ts'

export type Published = 'all' | 'no lists' | 'nothing'

interface MetricCase {
  readonly name: string
  readonly metrics: object
  /** Under a minimum count of 10, and of 20. */
  readonly published: readonly [Published, Published]
}

function labelled(well: number, ill: number) {
  const labels = Array.from({ length: well + ill }, (_, i) => Number(i < ill))
  return { samples: labels.length, risk: [0.1, 0.8], labels, scores: labels }
}

const perSample = Array.from({ length: 20 }, (_, i) => [i / 20])

export const metricCases: readonly MetricCase[] = [
  { name: 'frequent classes', metrics: labelled(20, 20), published: ['all', 'all'] },
  { name: 'an absent class', metrics: labelled(20, 0), published: ['all', 'all'] },
  { name: 'a class of 19', metrics: labelled(20, 19), published: ['all', 'no lists'] },
  { name: 'a class of one', metrics: labelled(19, 1), published: ['no lists', 'no lists'] },
  { name: 'no labels', metrics: { samples: 40, risk: [0.1, 0.8] }, published: ['no lists', 'no lists'] },
  {
    name: 'a value per sample',
    metrics: { ...labelled(20, 0), risk: perSample },
    published: ['no lists', 'no lists'],
  },
  { name: '19 samples', metrics: { samples: 19 }, published: ['all', 'nothing'] },
  { name: 'unknown samples', metrics: { samples: 0 }, published: ['nothing', 'nothing'] },
]

export function publish(
  report: TrainerReport,
  minCount?: number,
): { published: Published; warnings: string } {
  const warnings: string[] = []
  const minimum = new MetricMinimum(minimumOf({ n: 4 }, minCount, (one) => warnings.push(one)))
  const evaluation = evaluationOf(report, 'evaluation')
  if (!minimum.allows(evaluation)) return { published: 'nothing', warnings: warnings.join() }
  const { loss, accuracy, samples, fromScript } = evaluation
  const measurement = { step: 1, loss, accuracy, samples, metrics: { ...fromScript?.metrics } }
  const { metrics = {} } = minimum.withoutRareClasses(measurement, evaluation)
  const hasLists = report.perClass?.some((name) => name in metrics) ?? true
  return { published: hasLists ? 'all' : 'no lists', warnings: warnings.join() }
}
