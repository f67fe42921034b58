/** The settings that had an effect on a run. A signed swarm also has the defaults of all others. */

import { gradientFormatOf } from '../../agreement/gradients/format.ts'
import { predictsClass } from '../../data/data-settings.ts'
import { masksClasses } from '../../settings/class-mask.ts'
import {
  canWaitForSlow,
  chosenOptimiser,
  hasLearnTimetable,
  hasRoundLimit,
  replaceAutoOptimiser,
  waitsByBandwidth,
} from '../../settings/defences.ts'
import { scalesByCommonStatistics } from '../../settings/learner-effects.ts'
import { resolveUncheckedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { valueAt } from '../../util/settings-table.ts'

/** Returns settings and sections, separated by spaces, with the condition under which they count. All others always do. */
function conditionsOf(settings: SwarmSettings): Readonly<Record<string, boolean>> {
  const { task, data, training, privacy, agreement, membership } = settings
  const { protocol, modelKind, plan } = resolveUncheckedSwarm(settings)
  const isScript = modelKind === 'own' && settings.firstModel !== 'any'
  const kind = task.data === 'mnist' ? 'images' : data.kind
  const hasClasses = task.data === 'mnist' || predictsClass(data)
  const isSgd = training.optimiser.kind === 'sgd'
  return {
    'task data training.batch training.batches training.weightDecay training.weightPrior':
      modelKind !== 'own',
    'training.learningRate training.optimiser training.train training.freeze training.loss':
      modelKind !== 'own',
    'firstModel scriptModel training.scriptMomentum': isScript,
    'evaluation.samples': !isScript,
    'training.momentum': !isScript || training.scriptMomentum === undefined,
    'training.batch training.batches': privacy === undefined,
    'training.softMask': masksClasses(settings),
    'training.learningRate.factor training.learningRate.everySteps': training.learningRate.kind === 'step',
    'training.learningRate.decay': training.learningRate.kind === 'inverse',
    'training.optimiser.momentum training.weightPrior': isSgd,
    'training.optimiser.beta1 training.optimiser.beta2 training.optimiser.epsilon': !isSgd,
    'task.split task.alpha': protocol.data !== 'shared',
    'task.alpha': task.split === 'dirichlet',
    data: task.data === 'own',
    'data.target data.normalise': kind !== 'text',
    'data.classes data.merge training.batches': hasClasses,
    'data.predict data.inputs': kind === 'table' || kind === 'arrays',
    'data.categories data.scales data.levels data.encoding data.decimal modelFile.categories':
      kind === 'table',
    'data.height data.width data.channels': kind === 'images',
    'data.tokens data.window': kind === 'text',
    'data.vocabulary': kind === 'text' && data.tokens !== 'bytes',
    weights: settings.weights !== 'none',
    modelFile: settings.modelFile.sha256 !== 'none',
    'agreement.rule': protocol.rules.includes('rule'),
    'agreement.modelRule': protocol.rules.includes('modelRule'),
    'agreement.profile agreement.halvings agreement.rounds agreement.modelRounds':
      protocol.hasProfiles === true,
    'agreement.halvings': agreement.profile === 'proven',
    'agreement.gradientBits': gradientFormatOf(plan) !== undefined,
    'agreement.equalModels': isScript && protocol.hasProfiles === true && plan.n > 1,
    'agreement.boundedTraffic': plan.boundedTraffic === true,
    'agreement.tableLeeway': protocol.hasProfiles === true && Array.isArray(settings.lookupTables),
    'agreement.commitReveal': plan.commitReveal === true && plan.f > 0,
    'agreement.serverOptimiser': plan.serverOptimiser !== undefined,
    'agreement.measuringRound': plan.measuringRound === true && Boolean(plan.buffers),
    'agreement.sparseColumns': isScript
      ? settings.scriptModel?.statistics !== undefined
      : task.data === 'own' && scalesByCommonStatistics(data),
    'agreement.growingBatch': agreement.growingBatch,
    'synchrony.waitForSlow': canWaitForSlow(settings) && !hasRoundLimit(settings),
    'synchrony.timetable': hasLearnTimetable(settings),
    'synchrony.roundLimitMs': hasRoundLimit(settings),
    'synchrony.minMbitPerSecond': waitsByBandwidth(settings),
    'membership.peers': membership.policy === 'listed',
  }
}

export function effectiveSettings(settings: SwarmSettings): {
  agreement: Partial<SwarmSettings['agreement']>
} {
  const agreement = replaceAutoOptimiser(settings.agreement, chosenOptimiser(settings))
  const kept = structuredClone({ ...settings, agreement })
  for (const [paths, counts] of Object.entries(conditionsOf(settings)))
    for (const path of counts ? [] : paths.split(' ')) {
      const names = path.split('.')
      Reflect.deleteProperty(valueAt(kept, names.slice(0, -1)) ?? {}, names.at(-1) ?? '')
    }
  return kept
}
