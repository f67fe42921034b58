/** Learners for the tests of local steps on a device. */
import { memoryDataset } from '../../../../src/data/samples.ts'
import { parseBuiltInModel } from '../../../../src/model/built-in/built-in-models.ts'
import type { Engine } from '../../../../src/model/engines/engine.ts'
import { sizeOf } from '../../../../src/model/graph/graph.ts'
import type { ParameterSelection } from '../../../../src/model/graph/parameters.ts'
import type { GradientOptions, Learner } from '../../../../src/model/learner.ts'
import { plainSgd } from '../../../../src/model/optimisers.ts'
import { GraphLearner, type GraphLearnerOptions } from '../../../../src/model/training/graph-learner.ts'
import { GraphNetwork } from '../../../../src/model/training/graph-network.ts'
import { withMomentum } from '../../../../src/model/training/momentum.ts'
import { normals } from '../helpers.ts'

export interface Setup extends Partial<Pick<GraphLearnerOptions, 'optimiser' | 'batches' | 'softMask'>> {
  readonly model: string
  /** The shape of one sample. */
  readonly shape: readonly number[]
  readonly selection?: ParameterSelection
  readonly momentum?: number
}

/** Returns a learner on 40 random samples of three classes, of which only two occur. A batch has 4 samples. */
export function learnerOn(
  engine: Engine,
  { model, shape, selection, momentum = 0, ...rest }: Setup,
): Learner {
  const size = 40
  const input = { name: 'x', type: 'float32', shape } as const
  const labels = Int32Array.from({ length: size }, (_, i) => i % 2)
  const data = memoryDataset({
    inputs: [{ ...input, shape: [size, ...shape], data: normals(size * sizeOf(shape), 'steps') }],
    target: { name: 'class', type: 'int32', shape: [size], data: labels, classes: ['a', 'b', 'c'] },
  })
  const network = new GraphNetwork({
    model: parseBuiltInModel(model).toGraph({ inputs: [input], outputs: 3 }, 1),
    engine,
    loss: { kind: 'cross-entropy' },
    seed: 1,
    ...(selection && { selection }),
  })
  const learner = new GraphLearner({
    network,
    train: data,
    test: data,
    seed: 1,
    member: 0,
    batch: 4,
    optimiser: plainSgd,
    schedule: { kind: 'step', rate: 0.01, factor: 0.5, every: 1 },
    ...rest,
  })
  return withMomentum(learner, momentum)
}

export const batchesOf = (round: number, local: number): GradientOptions[] =>
  Array.from({ length: local }, (_, i) => ({ step: (round - 1) * local + i + 1 }))

/** Takes the steps with the optimiser of `optimisers.ts`. */
export async function stepOnHost(
  learner: Learner,
  batches: readonly GradientOptions[],
  step: number,
): Promise<void> {
  for (const batch of batches) await learner.apply(await learner.gradient(batch), step)
}

/** Returns how far the learner's parameters have moved from `start`. */
export const moveOf = async (learner: Learner, start: Float32Array): Promise<Float32Array> =>
  (await learner.parameters()).map((value, i) => value - Number(start[i]))
