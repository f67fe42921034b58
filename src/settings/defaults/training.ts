/** Chooses the rounds and the learning rate. */
import { usualRates } from '../rate-for-optimiser.ts'
import { type ModelName, modelNames } from '../training.ts'
import {
  type ChosenValues,
  type CommonSettings,
  type Draft,
  hasBuiltInLearner,
  protocolName,
  samplesOf,
} from './draft.ts'
import { privateModel } from './private-training.ts'

/** The number of rounds of `local-steps` after which `mlp` has learned MNIST. */
export const defaultRounds = 28
const untunedRounds = 40

/** A round of LEARN is one batch, where a round of `local-steps` has ten. */
export const mnistLearnSteps = 200
const untunedLearnSteps = 400

/** For each model on MNIST, the largest learning rate that still worked in experiments with attackers. */
const localStepsRates: Readonly<Record<ModelName, number>> = { mlp: 4, cnn: 1 }
const learnRates: Readonly<Record<ModelName, number>> = { mlp: 1, cnn: 0.5 }

/** A script has an optimiser of its own, so it gets further momentum only if the user has chosen one. */
export const scriptMomentum = ({ isStated }: Draft): ChosenValues =>
  isStated('training.momentum') ? {} : { 'training.scriptMomentum': 0 }

export function trainingDefaults(draft: Draft): ChosenValues {
  const { settings, isStated } = draft
  if (samplesOf(settings) === 'none') return {}
  const steps = roundsOf(draft)
  if (!hasBuiltInLearner(draft)) return steps === undefined ? {} : { 'training.steps': steps }
  const rounds = isStated('training.steps') ? settings.training.steps : (steps ?? 0)
  return {
    ...(steps !== undefined && { 'training.steps': steps }),
    ...optimiserDefaults(draft, rounds),
    ...(!isSgd(settings) && { 'training.learningRate.rate': usualRates.adam }),
  }
}

export const isSgd = ({ training }: CommonSettings): boolean => training.optimiser.kind === 'sgd'

/** Returns the model, if there are tested settings for it on these data. */
function tunedModel(settings: CommonSettings): ModelName | undefined {
  const isTuned = isSgd(settings) && samplesOf(settings) === 'mnist'
  return modelNames.find((name) => isTuned && name === settings.model)
}

function roundsOf({ settings, isForScript }: Draft): number | undefined {
  const isTuned = tunedModel(settings) !== undefined
  switch (protocolName(settings)) {
    case 'local-steps':
      // A script's round is one pass through its loop, under every protocol.
      return isForScript || isTuned || settings.privacy ? defaultRounds : untunedRounds
    case 'learn':
      return isForScript ? defaultRounds : isTuned ? mnistLearnSteps : untunedLearnSteps
    default:
      return undefined
  }
}

const cosine = (rate: number) => ({
  'training.learningRate.kind': 'cosine',
  'training.learningRate.rate': rate,
})

function optimiserDefaults(draft: Draft, rounds: number): ChosenValues {
  const { settings } = draft
  const { agreement, training, privacy } = settings
  const model = tunedModel(settings)
  switch (protocolName(settings)) {
    case 'local-steps':
      if (privacy !== undefined) return privateModel(draft)
      if (model === undefined) return cosine(usualRates.sgd)
      // With momentum 0.9 and a constant rate, the accuracy would never settle. So it drops for the last 30 % of the run.
      return {
        'training.learningRate.kind': 'step',
        'training.learningRate.rate': localStepsRates[model],
        'training.learningRate.factor': 0.3,
        'training.learningRate.everySteps': Math.max(1, Math.ceil(0.7 * rounds)),
      }
    case 'learn': {
      // A growing batch starts with one sample. Without momentum, the tuned rates are too large for such gradients.
      const hasNoisyStart = agreement.growingBatch && training.momentum === 0
      return cosine(model === undefined || hasNoisyStart ? usualRates.sgd : learnRates[model])
    }
    // Stale gradients lag behind the model. Momentum adds to that lag, and a large learning rate makes it count.
    case 'kardam':
      return { 'training.momentum': 0, 'training.learningRate.rate': 0.1 }
    default:
      return {}
  }
}
