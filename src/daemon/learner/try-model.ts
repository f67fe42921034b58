/** Tests whether this machine can train a swarm's model on its own data, without joining the swarm. */
import { combineSummaries } from '../../data/shared-facts.ts'
import type {
  BackendChoice,
  LearnerData,
  LearnerOptions,
  LearnerSummary,
} from '../../model/learner-options.ts'
import { startLearner } from '../../model/thread/worker-learner.ts'
import { withoutNoise } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { firstModelPath } from '../state/state-directory.ts'
import { fitCategoryLists, publicFacts } from './data-facts.ts'
import { makeFirstModel } from './first-model.ts'
import { openMemberData } from './member-data.ts'
import { completeDataSource, dataSource, requiredBackend, trainingOptions } from './open-learner.ts'

export interface TryModelOptions {
  /** A directory for temporary files. */
  readonly directory: string
  readonly dataset: string | undefined
  readonly backend: BackendChoice
  readonly signal: AbortSignal
}

/**
 * Prepares the model as a founder does, and computes one gradient.
 *
 * @throws MODEL_*, DATA_*, DAEMON_NO_DATASET, DAEMON_WRONG_BACKEND
 */
export async function tryModel(swarm: ResolvedSwarm, options: TryModelOptions): Promise<LearnerSummary> {
  const learner = await startLearner(await founderLearnerOptions(swarm, options), { signal: options.signal })
  try {
    await learner.gradient({ step: 1 })
    return learner.summary
  } finally {
    await learner.close()
  }
}

/** Prepares the model as a founder does, and returns the options of a learner that trains it without noise. */
export async function founderLearnerOptions(
  swarm: ResolvedSwarm,
  { directory, dataset, backend, signal }: TryModelOptions,
): Promise<LearnerOptions> {
  const settled = { ...swarm, ...(await makeFirstModel(swarm, { data: directory, dataset, signal })) }
  const isFile = swarm.modelKind === 'file'
  return {
    ...trainingOptions(settled),
    model: isFile ? firstModelPath(directory) : `${settled.settings.model}`,
    backend: requiredBackend(settled, backend),
    data: isFile ? await dataWithFacts(settled, dataset) : dataSource(settled, dataset),
    privacy: withoutNoise(settled.settings),
  }
}

async function dataWithFacts(swarm: ResolvedSwarm, dataset: string | undefined): Promise<LearnerData> {
  const { source, samples } = completeDataSource(swarm, dataset)
  const data = await openMemberData(swarm, samples, source)
  await data.close()
  const { categories } = swarm.settings.modelFile
  return {
    source,
    samples,
    isolated: !swarm.keepsJointReading,
    facts:
      publicFacts(swarm.settings, samples) ??
      fitCategoryLists(combineSummaries([data.summary], 0), samples, categories),
  }
}
