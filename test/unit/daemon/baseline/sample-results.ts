/** Builds results as a script's client would report them. */
import { fieldsOfFigures, type Tested } from '../../../../src/daemon/baseline/scores.ts'
import { figuresOfCases } from '../../../../src/data/class-figures.ts'
import { casesSchema } from '../../../../src/model/trainer/script-cases.ts'

export function scoredResult(labels: readonly number[], scores: readonly number[]): Tested {
  const cases = casesSchema.parse({ labels, scores })
  if (cases?.scored === undefined) throw new Error('no scores')
  const figures = figuresOfCases(cases.scored)
  const { accuracy = null, loss } = figures
  return { samples: labels.length, accuracy, loss, metrics: {}, cases, ...fieldsOfFigures(figures) }
}

export function lossResult(losses: readonly number[], metrics: Record<string, number> = {}): Tested {
  const loss = losses.reduce((sum, one) => sum + one, 0) / losses.length
  return {
    samples: losses.length,
    accuracy: null,
    loss,
    metrics,
    cases: { losses: Float64Array.from(losses) },
  }
}

/** A result without cases. */
export function plainResult(samples: number, { accuracy, loss, ...metrics }: Record<string, number>): Tested {
  return { samples, accuracy: accuracy ?? null, loss: loss ?? null, metrics }
}
