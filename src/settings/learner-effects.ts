/** Says when a setting of medoid's own training, or of the data that it reads, has no effect. */
import type * as z from 'zod'
import { type Effect, needing } from './effects.ts'
import type { trainingSettings } from './training.ts'

export interface LearnerSettings {
  readonly training: z.infer<typeof trainingSettings>
  readonly data: {
    readonly kind: string
    readonly predict: string
    readonly tokens: string
    readonly normalise: string
    readonly scales?: unknown
    readonly levels?: unknown
  }
  readonly privacy?: unknown
}

const onlyIf = needing<LearnerSettings>

const forKinds = (kinds: readonly string[], names: readonly string[]) =>
  onlyIf(
    names.map((name) => `data.${name}`),
    `data.kind: ${kinds.join(' or ')}`,
    ({ settings }) => kinds.includes(settings.data.kind),
  )

export function scalesByCommonStatistics({
  kind,
  normalise,
  scales,
  levels,
}: LearnerSettings['data']): boolean {
  if (kind === 'table') return normalise !== 'none' && scales === undefined && levels === undefined
  return normalise === (kind === 'images' ? 'all' : 'arrays') && kind !== 'text'
}

export const learnerEffects: readonly Effect<LearnerSettings>[] = [
  { paths: ['agreement.equalModels'], whyNone: () => 'members without a script round alike anyway' },
  onlyIf(
    ['training.learningRate.factor', 'training.learningRate.everySteps'],
    'training.learningRate.kind: step',
    ({ settings }) => settings.training.learningRate.kind === 'step',
  ),
  {
    paths: ['training.learningRate.kind', 'training.learningRate.factor', 'training.learningRate.everySteps'],
    whyNone: ({
      settings: {
        training: { learningRate, steps },
      },
    }) =>
      learningRate.kind === 'step' && learningRate.everySteps >= steps
        ? `the learning rate first falls after ${learningRate.everySteps} rounds, and the run has ${steps}`
        : undefined,
  },
  onlyIf(
    ['training.learningRate.decay'],
    'training.learningRate.kind: inverse',
    ({ settings }) => settings.training.learningRate.kind === 'inverse',
  ),
  onlyIf(
    ['training.optimiser.momentum', 'training.weightPrior'],
    'the optimiser sgd',
    ({ settings }) => settings.training.optimiser.kind === 'sgd',
  ),
  onlyIf(
    ['training.optimiser.beta1', 'training.optimiser.beta2', 'training.optimiser.epsilon'],
    'the optimiser adam or adamw',
    ({ settings }) => settings.training.optimiser.kind !== 'sgd',
  ),
  {
    paths: ['training.batch', 'training.batches', 'training.softMask', 'agreement.growingBatch'],
    whyNone: ({ settings }) => (settings.privacy ? 'privacy.sampling draws the batches' : undefined),
  },
  onlyIf(
    ['training.softMask'],
    'balanced batches',
    ({ settings }) => settings.training.batches !== 'uniform',
  ),
  onlyIf(
    ['training.batches', 'training.softMask', 'data.classes', 'data.merge'],
    'samples with classes',
    ({ settings: { data } }) => data.kind !== 'text' && data.predict === 'class',
  ),
  {
    paths: ['agreement.measuringRound'],
    whyNone: () => 'built-in and ONNX models always measure their statistics',
  },
  onlyIf(
    ['agreement.sparseColumns'],
    'numbers that are scaled by common statistics',
    ({ settings: { data } }) => scalesByCommonStatistics(data),
  ),
  forKinds(['table'], ['categories', 'scales', 'levels', 'encoding', 'decimal']),
  forKinds(['table', 'arrays'], ['inputs', 'predict']),
  forKinds(['images', 'table', 'arrays'], ['target', 'normalise', 'exact', 'group']),
  { paths: ['data.charset'], whyNone: () => 'tables must be in UTF-8' },
  forKinds(['images'], ['height', 'width', 'channels']),
  forKinds(['text'], ['tokens', 'vocabulary', 'window']),
  onlyIf(
    ['data.vocabulary'],
    'data.tokens: characters or words',
    ({ settings }) => settings.data.tokens !== 'bytes',
  ),
]
