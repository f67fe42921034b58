/** Decides which settings a file of `medoid init --brief` leaves out. */
import { predictsClass } from '../data/data-settings.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import { whyNoEffect } from './script-effects.ts'

/** Whether the setting at `path` applies to the swarm, so that its founder may want to change it. */
export function applies(path: string, swarm: ResolvedSwarm): boolean {
  const { task, training } = swarm.settings
  const [section, name = ''] = path.split('.')
  switch (path) {
    case 'task.alpha':
      return task.split === 'dirichlet'
    case 'training.learningRate.factor':
    case 'training.learningRate.everySteps':
      return training.learningRate.kind === 'step'
    case 'training.learningRate.decay':
      return training.learningRate.kind === 'inverse'
    case 'training.optimiser.momentum':
      return training.optimiser.kind === 'sgd'
    case 'training.optimiser.beta1':
    case 'training.optimiser.beta2':
    case 'training.optimiser.epsilon':
      return training.optimiser.kind !== 'sgd'
    case 'agreement.growingBatch':
      return swarm.protocol.hasProfiles === true
  }
  switch (section) {
    case 'data':
      return task.data === 'own' && appliesToOwnData(name, swarm)
    // The founder's `medoid up` sets these.
    case 'modelFile':
    case 'firstModel':
      return false
    // These depend on each other in the same way with a built-in model as with a script.
    case 'agreement':
    case 'lookupTables':
    case 'synchrony':
    case 'membership':
    case 'limits':
      return whyNoEffect(path, swarm) === undefined
    default:
      return true
  }
}

function appliesToOwnData(name: string, { settings: { data } }: ResolvedSwarm): boolean {
  switch (name) {
    case 'target':
    case 'normalise':
      return data.kind !== 'text'
    case 'classes':
      return predictsClass(data)
    case 'predict':
    case 'inputs':
      return data.kind === 'table' || data.kind === 'arrays'
    case 'categories':
    case 'encoding':
      return data.kind === 'table'
    case 'height':
    case 'width':
    case 'channels':
      return data.kind === 'images'
    case 'tokens':
    case 'vocabulary':
    case 'window':
      return data.kind === 'text'
    default:
      return true
  }
}
