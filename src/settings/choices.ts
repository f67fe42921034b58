/**
 * Choices and defaults that appear in the help texts. Every command loads this file, so it must not import
 * anything that is slow to load.
 */
import { join } from 'node:path'
import { tableFormats } from '../data/tables/table-formats.ts'
import type { Kernels } from '../gar/kernels/kernels.ts'
import type { EngineChoice } from '../model/engines/choose-engine.ts'
import type { Loss } from '../model/graph/losses.ts'
import { backendNames } from '../model/learner-options.ts'
import { modelNames } from './training.ts'

export const kernelNames = ['simd', 'reference'] as const satisfies readonly Kernels['name'][]

const lossNames = ['cross-entropy', 'mse', 'bce-logits', 'output'] as const satisfies readonly Loss['kind'][]

const engineNames = ['cuda', 'tensorflow', 'webgpu', 'cpu'] as const satisfies readonly EngineChoice[]

/** The values of `--learn`. */
export const learnRules = ['mda', 'median'] as const
export type LearnRule = (typeof learnRules)[number]

export const backendChoices: readonly string[] = ['auto', ...backendNames]
export const modelChoices: readonly string[] = modelNames
export const kernelChoices: readonly string[] = kernelNames
export const engineChoices: readonly string[] = ['auto', ...engineNames]
/** The engines whose gradients `medoid conformance` can test. `engineLabels` explains the names. */
export const gradientChoices: readonly string[] = [...engineNames, 'wasm', 'tfjs', 'check']
export const lossChoices: readonly string[] = lossNames
export const tableFormatNames: readonly string[] = tableFormats.map(({ name }) => name)

/** The parent of the default state directories. */
export const stateRoot = '.medoid'

export const founderDirectory = join(stateRoot, 'founder')

export const studyDirectory = join(stateRoot, 'study')

/** The prefix of a joiner's state directory. A number is appended, as in `peer-1` and `peer-2`. */
export const joinerDirectory = join(stateRoot, 'peer')
