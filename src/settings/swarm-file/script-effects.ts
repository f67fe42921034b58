/** For every setting of a swarm: whether it has an effect when the members train with a script, and why not. */
import { findIdleReason, protocolEffects } from '../effects.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

export interface NoEffect {
  /** Completes the sentence "The setting has no effect, because ...". */
  readonly reason: string
  readonly remedy: string
  /** Whether no other setting could give it an effect. */
  readonly isFinal: boolean
}

type ScriptEffect = (swarm: ResolvedSwarm) => NoEffect | undefined

const always: ScriptEffect = () => undefined

const never =
  (reason: string, key?: string): ScriptEffect =>
  () => ({
    reason,
    remedy: `Use config.${key ?? 'KEY'} instead, and read it in the script from medoid.config`,
    isFinal: true,
  })

export const changeOthers = 'Change the other settings, or do without it'

const onlyIf =
  (condition: string, holds: (swarm: ResolvedSwarm) => boolean): ScriptEffect =>
  (swarm) =>
    holds(swarm)
      ? undefined
      : {
          reason: `that needs ${condition}`,
          remedy: changeOthers,
          isFinal: false,
        }

const ownData = never('a script reads its data itself')
const ownModel = never('a script builds its model itself')
const ownLoss = never('a script has its own loss')
const ownOptimiser = never('a script has its own optimiser')
const ownRate = never('a script has its own optimiser', 'lr')
const ownBatches = never('a script draws its own batches', 'batch')

const ifListed = onlyIf(
  'membership.policy: listed',
  ({ settings }) => settings.membership.policy === 'listed',
)

/** Returns the rows of settings that depend on the protocol alone. */
const ofProtocol = (...paths: readonly string[]) =>
  Object.fromEntries(
    paths.map((path): [string, ScriptEffect] => [
      path,
      (swarm) => {
        const reason = findIdleReason(protocolEffects, path, swarm)
        return reason === undefined ? undefined : { reason, remedy: changeOthers, isFinal: false }
      },
    ]),
  )

/** A setting that a swarm refuses where it would have no effect, such as `membership.sizes`, counts as `always`. */
export const scriptEffects: Readonly<Record<string, ScriptEffect>> = {
  edition: always,
  name: always,
  n: always,
  f: always,
  // The Python package warns of a seed or a key that the script never reads.
  seed: always,
  config: always,

  // A directory in the founder's file reaches its script as `medoid.dataset`.
  'task.data': (swarm) => (swarm.dataset === undefined ? ownData(swarm) : undefined),
  'task.split': ownData,
  'task.alpha': ownData,
  'data.kind': ownData,
  'data.target': ownData,
  'data.predict': ownData,
  'data.classes': ownData,
  'data.merge': ownData,
  'data.inputs': ownData,
  'data.categories': ownData,
  'data.scales': ownData,
  'data.levels': ownData,
  'data.exact': ownData,
  'data.encoding': ownData,
  'data.height': ownData,
  'data.width': ownData,
  'data.channels': ownData,
  'data.normalise': ownData,
  'data.tokens': ownData,
  'data.vocabulary': ownData,
  'data.window': ownData,
  'data.holdout': ownData,
  'data.group': never("a script reads its data itself, and privacy protects each of the script's records"),
  'data.decimal': ownData,
  'data.charset': ownData,
  'data.reading': ownData,

  // A script of another size is refused.
  model: (swarm) => (swarm.modelKind === 'own' ? undefined : ownModel(swarm)),
  weights: always,
  'modelFile.sha256': always,
  'modelFile.bytes': always,
  'modelFile.parameters': ownModel,
  'modelFile.categories': ownData,
  'modelFile.hasFoundersClasses': ownData,
  'modelFile.facts': always,
  firstModel: always,
  'scriptModel.buffers': always,
  'scriptModel.exact.values': always,
  'scriptModel.exact.names': always,
  'scriptModel.frozen': always,
  'scriptModel.facts': always,
  'scriptModel.statistics': always,
  'scriptModel.afterStatistics': always,
  'scriptModel.wishedTables': always,
  'continues.swarm': always,
  'continues.run': always,
  'continues.step': always,
  'continues.members': always,
  'studyRun.study': always,
  'studyRun.number': always,
  'studyRun.scriptSteps': always,

  'training.steps': always,
  'training.batch': ownBatches,
  'training.batches': never('a script draws its own batches'),
  'training.momentum': ({ settings }) =>
    settings.training.scriptMomentum === undefined
      ? undefined
      : {
          reason: 'training.scriptMomentum replaces it',
          remedy: "Use that setting instead, or config.momentum for the script's own optimiser",
          isFinal: false,
        },
  'training.scriptMomentum': always,
  'training.weightDecay': never('a script has its own optimiser', 'weightDecay'),
  'training.weightPrior': ownOptimiser,
  'training.learningRate.kind': ownRate,
  'training.learningRate.rate': ownRate,
  'training.learningRate.factor': ownRate,
  'training.learningRate.everySteps': ownRate,
  'training.learningRate.decay': ownRate,
  'training.learningRate.warmUp': ownRate,
  'training.optimiser.kind': ownOptimiser,
  'training.optimiser.momentum': ownOptimiser,
  'training.optimiser.beta1': ownOptimiser,
  'training.optimiser.beta2': ownOptimiser,
  'training.optimiser.epsilon': ownOptimiser,
  'training.train': ownModel,
  'training.freeze': ownModel,
  'training.loss': ownLoss,
  'training.softMask': ownLoss,

  // A swarm that has one of these is private, and refuses a script that is not.
  'privacy.epsilon': always,
  'privacy.delta': always,
  'privacy.sampling': always,
  'privacy.clip': always,

  'agreement.protocol': always,
  'agreement.growingBatch': ownBatches,
  // Under every policy it also bounds the waits before the first round and during a recovery.
  'synchrony.deadlineMs': always,
  ...ofProtocol(...protocolEffects.flatMap(({ paths }) => paths)),

  'membership.policy': always,
  'membership.peers': ifListed,
  'membership.waitForAbsentMs': onlyIf(
    'f > 0',
    ({ settings, protocol }) => settings.f + protocol.serverF > 0,
  ),
  'membership.names': always,
  'membership.roles': always,
  'membership.evaluators': always,
  'membership.sizes': always,

  'evaluation.everySteps': always,
  'evaluation.samples': never('a script chooses its test samples itself'),
  saveEverySteps: always,
  'limits.window': onlyIf(
    'a value that is at least the window of the protocol, which is 8 for local-steps',
    ({ settings, window }) => settings.limits.window === window,
  ),
  'limits.inlineBytes': always,
  'limits.readyTimeoutMs': always,
  'limits.lingerMs': always,
}

/** Returns undefined if the setting at `path` has an effect in this swarm of scripts. Every key of `config` has one. */
export function whyNoEffect(path: string, swarm: ResolvedSwarm): NoEffect | undefined {
  return Object.hasOwn(scriptEffects, path) ? scriptEffects[path]?.(swarm) : undefined
}
