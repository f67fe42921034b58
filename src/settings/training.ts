/** The section `training`, which swarm files and scenarios share. */
import * as z from 'zod'
import type { LearnerOptions } from '../model/learner-options.ts'
import type { LearningRateSchedule } from '../model/schedule.ts'
import {
  choiceSetting,
  describeAllowed,
  numberAboveSetting,
  numberSetting,
  setting,
  textSetting,
  wholeSetting,
} from '../util/settings-table.ts'

const learningRate = z
  .strictObject({
    kind: setting(
      'The learning-rate schedule. constant: always rate. step: rate, multiplied by factor at intervals of everySteps. inverse: rate / (1 + decay * (round - 1)). cosine: cosine decay from rate to 0 at the last round.',
      choiceSetting('constant', 'step', 'inverse', 'cosine').default('constant'),
    ),
    rate: setting('The initial learning rate, apart from warm-up.', numberAboveSetting(0, 1000).default(0.5)),
    factor: setting('For step: the multiplier of the learning rate.', numberAboveSetting(0, 1).default(0.5)),
    everySteps: setting(
      'For step: rounds between two reductions.',
      wholeSetting(1, 1_000_000_000).default(100),
    ),
    decay: setting('For inverse: how fast the learning rate falls.', numberSetting(0, 1000).default(0.01)),
    warmUp: setting(
      'Warm-up: initial rounds during which the learning rate rises to its full value.',
      wholeSetting(0, 1_000_000_000).default(0),
    ),
  })
  .prefault({})

/** The models of the demo. Members need no file for them. */
export const modelNames = ['mlp', 'cnn'] as const

export type ModelName = (typeof modelNames)[number]

const stepSettings = z.strictObject({
  steps: setting('The number of training rounds.', wholeSetting(1, 100_000_000).default(400)),
  batch: setting('The batch size: samples per gradient.', wholeSetting(1, 65_536).default(64)),
  batches: setting(
    'How each member samples its batches. uniform: all samples are equally likely. balanced: all classes that the member has are equally likely, and the cross-entropy masks the others (see softMask). Then members with non-IID data send vectors that are more alike, and the rules withstand more attacks. The trained model expects all classes to be equally frequent. auto: balanced if samples have classes, otherwise uniform.',
    choiceSetting('auto', 'uniform', 'balanced').default('auto'),
  ),
  momentum: setting(
    'The momentum coefficient that each member applies to its own gradients before aggregation; 0 for none.',
    numberSetting(0, 0.9999).default(0.9),
  ),
  weightDecay: setting('Coefficient of L2 regularisation; 0 for none.', numberSetting(0, 1).default(0)),
  learningRate: setting('The learning rate and its schedule.', learningRate),
})

const optimiser = z
  .strictObject({
    kind: setting(
      'The optimiser. sgd: a step is the aggregate times the learning rate, as the proofs of the rules assume. adam, adamw: each parameter moves by about the learning rate, however small its gradient is. So attackers have most influence on parameters whose honest gradients are close to 0, and nothing is proven.',
      choiceSetting('sgd', 'adam', 'adamw').default('sgd'),
    ),
    momentum: setting(
      'For sgd: momentum after aggregation; 0 for none. It carries the influence of attackers into later rounds. Prefer training.momentum, which makes honest vectors more alike before the rule compares them.',
      numberSetting(0, 0.9999).default(0),
    ),
    beta1: setting(
      'For adam and adamw: decay rate of the first moment.',
      numberSetting(0, 0.9999).default(0.9),
    ),
    beta2: setting(
      'For adam and adamw: decay rate of the second moment.',
      numberSetting(0, 0.999999).default(0.999),
    ),
    epsilon: setting(
      'For adam and adamw: added to the square root of the second moment. A larger value limits the influence of attackers on parameters with small gradients.',
      numberAboveSetting(0, 1000).default(1e-8),
    ),
  })
  .prefault({})

const patterns = describeAllowed(
  'a list of names, in which * stands for any text',
  z.array(textSetting('a name of 1 to 1024 characters', /^\P{C}{1,1024}$/u)).max(1000),
)

/** The section `training` of swarm files and scenarios. */
export const trainingSettings = stepSettings
  .extend({
    weightPrior: setting(
      'For sgd: more L2 regularisation for members with few samples. A member with N training samples adds this, divided by N, to weightDecay.',
      numberSetting(0, 1000).optional(),
    ),
    softMask: setting(
      'For balanced batches: the cross-entropy lowers the logits of the classes that a member lacks by this much. 0 means no mask. Where it is absent, as under the published protocols, the cross-entropy leaves those classes out.',
      numberSetting(0, 100).optional(),
    ),
    optimiser: setting('How the aggregated gradient updates the model.', optimiser),
    train: setting(
      "The parameters to train, by their names in the model. The others stay as they are, and are not sent. 'medoid model' lists the names.",
      patterns.default(['*']),
    ),
    freeze: setting('The parameters not to train, even if train names them.', patterns.default([])),
    loss: setting(
      'The loss function. auto: cross-entropy for classes and tokens, mse for numbers. bce-logits: for outputs that are each yes or no. output: the model computes its own loss.',
      choiceSetting('auto', 'cross-entropy', 'mse', 'bce-logits', 'output').default('auto'),
    ),
  })
  .prefault({})

/** Returns the schedule of learning rates that the training settings describe. */
export function learningRateSchedule({
  steps,
  learningRate,
}: z.infer<typeof trainingSettings>): LearningRateSchedule {
  const { kind, rate, factor, everySteps, decay, warmUp } = learningRate
  switch (kind) {
    case 'constant':
      return { kind, rate, warmUp }
    case 'step':
      return { kind, rate, factor, every: everySteps, warmUp }
    case 'inverse':
      return { kind, rate, decay, warmUp }
    case 'cosine':
      return { kind, rate, steps, warmUp }
    default:
      return kind satisfies never
  }
}

/**
 * Converts the training settings to options for a learner. Leaves out `training.momentum`, which each member applies to
 * its gradients before aggregation.
 */
export function learnerSettings(
  training: z.infer<typeof trainingSettings>,
): Omit<LearnerOptions, 'model' | 'data' | 'seed'> {
  const { batch, batches, softMask, weightDecay, weightPrior, optimiser, train, freeze, loss } = training
  const { kind, momentum, beta1, beta2, epsilon } = optimiser
  return {
    batch,
    batches,
    ...(softMask !== undefined && { softMask }),
    selection: { train, freeze },
    ...(loss !== 'auto' && { loss: { kind: loss } }),
    optimiser:
      kind === 'sgd'
        ? { kind, momentum, weightDecay, ...(weightPrior && { weightPrior }) }
        : { kind, beta1, beta2, epsilon, weightDecay },
    schedule: learningRateSchedule(training),
  }
}
