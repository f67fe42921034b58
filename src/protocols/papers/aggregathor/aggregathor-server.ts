/**
 * AggregaThor: a trusted server applies a robust rule to the workers' gradients. Parts of a gradient may get lost on
 * the way to the server (Damaskinos et al., "AggregaThor: Byzantine machine learning via robust gradient
 * aggregation", MLSys 2019). This is the server.
 *
 * Assumes: the server is honest. In each step at most f of the n workers are Byzantine, late, or lose part of their
 *   gradient. These workers can change from step to step. The gradients of all others arrive by the deadline, and are
 *   drawn from one distribution.
 * Guarantees: f silent workers cannot stop the run. Everything else depends on the rule:
 *   - With Multi-Krum and n >= 2f+3, the model almost surely comes near a point where the gradient vanishes.
 *   - With Bulyan and n >= 4f+3, the same holds. In addition, attackers can shift a coordinate only by a distance
 *     proportional to 1/sqrt(d), where d is the number of parameters.
 * How, at each step t:
 *   1. publish the model theta
 *   2. wait for n - f gradients. Then wait for the rest until the deadline, except for workers that are
 *      disconnected or often late
 *   3. fill in or leave out the lost parts of gradients (fill.ts), and apply the rule
 *   4. take the step: theta = theta - learning rate * rule(gradients). If too much was lost, keep theta
 *   After the last step, publish the trained model.
 * Why n - f gradients are enough: f workers may be silent forever, so the server cannot wait for more.
 * Changes from the paper: src/protocols/papers/aggregathor/README.md.
 */
import { agreementError } from '../../../agreement/errors.ts'
import { reportWork, type StepReport, waitingCallback } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import type { Mesh, PeerId, Step } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { requireSynchronous } from '../../../protocols/guard.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import { peersWithRole } from '../../../protocols/roles.ts'
import { gradientTag } from '../../../protocols/tags.ts'
import { allFinite } from '../../../util/typed-array.ts'
import { gatherVectors } from '../gather-vectors.ts'
import { publishModel } from '../one-server.ts'
import { aggregateSlices, type GatheredGradients, reportAggregate } from './aggregation.ts'
import { gatherChunks } from './chunk-transport.ts'
import { chunkingOf, chunksPerGradient } from './chunks.ts'
import { createGapFiller, isCoordinateWise, type LossyTransport } from './fill.ts'

export interface AggregathorOptions extends RunOptions {
  /**
   * The settings for sending gradients in chunks that may get lost. Undefined if gradients are sent whole and reliably.
   */
  readonly lossy?: LossyTransport | undefined
}

export interface AggregathorReport extends StepReport {
  /** The number of lost chunks. Workers from which nothing arrived are not counted. */
  readonly lostChunks: number
}

export async function* aggregathorServer(
  mesh: Mesh,
  learner: Learner,
  options: AggregathorOptions,
): AsyncGenerator<AggregathorReport, void, undefined> {
  const { steps, firstStep = 1, f, onProgress } = options
  const workers = peersWithRole(mesh.members, 'worker')
  const n = workers.length
  const gather = createGatherer(mesh, workers, learner.dimension, options)
  const timer = new StepTimer(mesh.clock)
  let start: Float32Array = new Float32Array(learner.dimension)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)

    const theta = await timer.compute(() => learner.parameters())
    await timer.exchange(() => publishModel(mesh, step, theta))

    const gathered = await timer.exchange(() => gather(step))

    reportWork(onProgress, { step, phase: 'gradient', doing: 'rule' })
    const aggregate = await timer.rule(() => aggregateSlices(mesh, gathered.slices, { ...options, n, start }))

    if (aggregate !== undefined) {
      if (!allFinite(aggregate.vector))
        throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'gradient' })
      start = aggregate.vector
      await timer.compute(() => learner.apply(aggregate.vector, step))
    }

    yield {
      step,
      gradient: aggregate && reportAggregate(gathered, aggregate, { workers, f }),
      model: undefined,
      times: timer.take(),
      lostChunks: gathered.lostChunks,
      refusal:
        aggregate === undefined
          ? `more than f = ${f} of the ${n} workers sent no vector that could be used`
          : undefined,
    }
  }

  mesh.advance(steps + 1)
  await publishModel(mesh, steps + 1, await timer.compute(() => learner.parameters()))
}

function createGatherer(
  mesh: Mesh,
  workers: readonly PeerId[],
  dimension: number,
  { f, rule, lossy, onProgress, signal, ...options }: AggregathorOptions,
): (step: Step) => Promise<GatheredGradients> {
  const wait = requireSynchronous(options.wait)
  const quorum = Math.max(1, workers.length - f)
  if (lossy === undefined)
    return async (step) => {
      const gathering = { from: workers, quorum, dimension, wait, onProgress, signal }
      const { received, invalid } = await gatherVectors(mesh, gradientTag(step), gathering)
      return { slices: [{ from: 0, to: dimension, received }], invalid, lostChunks: 0 }
    }

  const chunking = chunkingOf(dimension, lossy.chunkBytes)
  const fill = createGapFiller(lossy.fill, isCoordinateWise(rule, workers.length, 0), chunking)
  return async (step) => {
    const { vectors, invalid } = await gatherChunks(mesh, step, {
      ...wait,
      chunking,
      from: workers,
      quorum,
      ...waitingCallback(onProgress, { step, phase: 'gradient' }),
      signal,
    })
    const lostChunks = vectors.reduce((sum, [, { count }]) => sum + chunksPerGradient(chunking) - count, 0)
    return { slices: fill(vectors), invalid, lostChunks }
  }
}
