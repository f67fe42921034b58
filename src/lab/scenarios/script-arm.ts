/** What the settings of an arm mean if its members train with a script. */
import { existsSync } from 'node:fs'
import { withTrainerDefaults } from '../../protocols/protocol-table.ts'
import type { Effect } from '../../settings/effects.ts'
import { valueAt } from '../../util/settings-table.ts'
import type { ArmSettings } from './scenario-schema.ts'
import { mergeSections, type Section } from './sweep.ts'

/** Returns a member's name, as in a rehearsal. */
export const simulatedName = (position: number): string => `peer ${position + 1}`

/** Returns each member's `medoid.dataset`, or none. The default of `task.data` is no path. */
export function scriptDatasets({ n, task }: ArmSettings): readonly string[] {
  return task.datasets ?? (task.data === 'mnist' ? [] : Array.from({ length: n }, () => task.data))
}

/** As in a real swarm, a round calls a script once, unless each call is a private step. */
export function protocolTextOf({ trainer, privacy, agreement: { protocol } }: ArmSettings): string {
  return trainer === undefined || privacy !== undefined ? protocol : withTrainerDefaults(protocol)
}

/** For a script, a stated `mnist` is a path like any other. It gets a spelling that differs from the default. */
export function withScriptData(stated: Section): Section {
  const isPath = stated.trainer !== undefined && valueAt(stated, ['task', 'data']) === 'mnist'
  const isUsed = isPath && valueAt(stated, ['task', 'datasets']) === undefined && existsSync('mnist')
  return isUsed ? mergeSections(stated, { task: { data: './mnist' } }) : stated
}

const ofTraining = [
  'batch',
  'batches',
  'weightDecay',
  'weightPrior',
  'learningRate',
  'optimiser',
  'train',
  'freeze',
  'loss',
  'softMask',
]

const idleUnderScript = (paths: readonly string[], reason: string): Effect<ArmSettings> => ({
  paths,
  whyNone: ({ settings }) => (settings.trainer === undefined ? undefined : reason),
})

export const scriptArmEffects: readonly Effect<ArmSettings>[] = [
  idleUnderScript(
    ['task.split', 'task.alpha', 'task.shards', 'task.sizes', 'data', 'evaluation.samples'],
    'the script reads its data itself. Pass values to it under config',
  ),
  idleUnderScript(
    ['model', 'backend', 'agreement.growingBatch', ...ofTraining.map((name) => `training.${name}`)],
    'the script has its own model and optimiser. Pass values to it under config',
  ),
  {
    paths: ['task.data'],
    whyNone: ({ settings }) =>
      settings.trainer !== undefined && scriptDatasets(settings).length === 0
        ? 'a script gets no built-in data, and the working directory has nothing of that name'
        : undefined,
  },
  idleUnderScript(['evaluation.reference'], 'only the script reads its data, so medoid cannot pool them'),
  idleUnderScript(['evaluation.members'], 'all honest scripts evaluate, as in a real swarm'),
  {
    paths: ['training.momentum'],
    whyNone: ({ settings: { trainer, training } }) =>
      trainer !== undefined && training.scriptMomentum !== undefined
        ? 'training.scriptMomentum replaces it'
        : undefined,
  },
  {
    paths: ['config', 'training.scriptMomentum'],
    whyNone: ({ settings }) => (settings.trainer === undefined ? 'that needs a trainer' : undefined),
  },
]
