/**
 * DRACO: exact recovery of the mean gradient by redundant computation (Chen, Wang, Charles, Papailiopoulos, "DRACO:
 * Byzantine-resilient distributed training via redundant gradients", ICML 2018).
 *
 * Assumes: the server is honest. At most f of n workers are attackers, within the bounds in assess.ts. All workers hold
 *   the same data and compute bit-identical gradients from the same batch and model.
 *
 * Each step trains on n batches, and each batch is assigned to 2f+1 workers. So the honest workers have a majority for
 * every batch. A step goes as follows:
 * 1. The server publishes the model.
 * 2. Each worker computes the gradients of its 2f+1 batches.
 * 3. Each worker encodes its gradients with an error-correcting code, and sends the result.
 * 4. The server recovers the mean gradient of the n batches.
 * 5. The server updates the model with this gradient. If recovery failed, the model stays unchanged.
 * After the last step the server publishes the trained model.
 *
 * There are two error-correcting codes to choose from:
 * - Repetition code: the workers form groups of 2f+1, and all workers of a group get the same batches. Each worker adds
 *   up its gradients, and sends only a hash of the sum. In each group, the server finds the hash that a majority sent.
 *   The server then fetches the sum from one worker of that majority.
 * - Cyclic code: each worker sends a weighted sum of its gradients, with complex numbers as weights.
 *
 * Guarantees: the model is the same as in a run without attackers, however much the gradients vary. It is bit-identical
 *   with the repetition code, and equal up to float64 rounding with the cyclic code.
 * With more than f attackers: recovery usually fails, and the server skips the step. But f+1 attackers that are
 *   assigned the same batches can make the server accept a wrong gradient.
 * Changes from the paper: src/protocols/papers/draco/README.md.
 */

import { agreementError } from '../../../agreement/errors.ts'
import { type AgreementReport, reportWork } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32, f64 } from '../../../messaging/codec.ts'
import type { AdaptiveDeadline } from '../../../messaging/deadlines/adaptive-deadline.ts'
import type { Attendance } from '../../../messaging/deadlines/attendance.ts'
import type { Mesh, Milliseconds, Step } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { sha256 } from '../../../util/digest.ts'
import { allFinite } from '../../../util/typed-array.ts'
import { publishModel, receiveNewestModels } from '../one-server.ts'
import { requireDraco } from './assess.ts'
import { cyclicBatches, cyclicCode, encodeRow } from './cyclic-code.ts'
import { recoverFromRows } from './cyclic-decode.ts'
import { type DracoRoles, readDracoRoles, rowTag, sumTag, voteTag } from './messages.ts'
import { groupMembers, groupOf, recoverByVote, sumGradients, WorkerHistory } from './repetition-code.ts'
import type { DracoOptions, DracoReport, RecoveredGradient } from './report.ts'

export interface DracoServerOptions extends DracoOptions {
  /**
   * How long the server waits for workers. The meaning depends on how the workers encode their gradients (`code`):
   * - `cyclic`: the time for all workers to send their encoded gradients.
   * - `repetition`: the time for one worker to send its sum of gradients, before the server asks the next worker.
   */
  readonly deadlineMs: Milliseconds
  /** A deadline that follows the workers' pace. If present, the server uses it in place of `deadlineMs`. */
  readonly adaptive?: AdaptiveDeadline | undefined
  readonly attendance: Attendance
}

export async function* dracoServer(
  mesh: Mesh,
  learner: Learner,
  options: DracoServerOptions,
): AsyncGenerator<DracoReport, void, undefined> {
  const { steps, firstStep = 1 } = options
  const timer = new StepTimer(mesh.clock)
  const recover = createRecovery(mesh, learner.dimension, timer, options)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)

    const theta = await timer.compute(() => learner.parameters())
    await timer.exchange(() => publishModel(mesh, step, theta))

    const recovered = await recover(step)

    if ('mean' in recovered) await timer.compute(() => learner.apply(recovered.mean, step))
    yield {
      step,
      gradient: reportRecovered(recovered),
      model: undefined,
      times: timer.take(),
      gradients: 0,
      attackers: recovered.attackers,
      refusal: 'refusal' in recovered ? recovered.refusal : undefined,
    }
  }

  mesh.advance(steps + 1)
  await publishModel(mesh, steps + 1, await mesh.clock.hold(learner.parameters()))
}

function createRecovery(
  mesh: Mesh,
  dimension: number,
  timer: StepTimer,
  options: DracoServerOptions,
): (step: Step) => Promise<RecoveredGradient> {
  const { code, f } = options
  const { workers } = readDracoRoles(mesh)
  requireDraco({ n: workers.length, f, code })
  const context = { ...options, workers, dimension, timer }
  if (code === 'cyclic') {
    const cyclic = cyclicCode(workers.length, f)
    return (step) => recoverFromRows(mesh, step, cyclic, context)
  }
  const history = new WorkerHistory()
  return (step) => recoverByVote(mesh, step, { ...context, history })
}

/** Returns the report on a gradient that the server decoded from the workers' answers. Undefined if decoding failed. */
function reportRecovered(recovered: RecoveredGradient): AgreementReport | undefined {
  if ('refusal' in recovered) return undefined
  const { received, missing, attackers, mean } = recovered
  return {
    rounds: 1,
    received,
    missing,
    before: mean,
    after: mean,
    spreadBefore: 0,
    spreadAfter: undefined,
    hasShrunk: undefined,
    exchanges: [{ late: missing.length - attackers.length, factor: 0 }],
    unprovenRounds: 0,
    fallbackRounds: 0,
  }
}

/**
 * Runs a worker.
 * A worker that is slower than the others skips outdated models.
 * @param learner must give the same gradient at every worker, for the same model and batch number. So all workers need
 *   identical data and learner options, and must not use momentum.
 * @throws AGREEMENT_DRACO_*, AGREEMENT_DIVERGED
 */
export async function* dracoWorker(
  mesh: Mesh,
  learner: Learner,
  options: DracoOptions,
): AsyncGenerator<DracoReport, void, undefined> {
  const { steps, batch, onProgress } = options
  const roles = readDracoRoles(mesh)
  const encoder = createEncoder(mesh, roles, options)
  const timer = new StepTimer(mesh.clock)
  const models = receiveNewestModels(mesh, roles.server, learner.dimension, options)
  try {
    for (;;) {
      const { value } = await timer.exchange(() => models.next())
      if (value === undefined) return
      const { step, model } = value
      await timer.compute(() => learner.load(model))
      if (step > steps) return

      reportWork(onProgress, { step, phase: 'gradient', doing: 'compute' })
      const gradients: Float32Array[] = []
      for (const position of encoder.batches) {
        const number = batchNumber(step, position, roles.workers.length)
        const settings = { step: number, ...(batch && { batch: batch(step) }) }
        gradients.push(await timer.compute(() => learner.gradient(settings)))
      }
      if (!gradients.every(allFinite))
        throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'gradient' })

      await timer.exchange(() => encoder.send(step, gradients))
      yield {
        step,
        gradient: undefined,
        model: undefined,
        times: timer.take(),
        gradients: gradients.length,
        attackers: [],
        refusal: undefined,
      }
    }
  } finally {
    await models.return()
  }
}

/**
 * Numbers the batches of the whole run, from 1. All workers draw the same samples for the same number.
 *
 * @param position the batch's index among the `n` batches of `step`
 */
export function batchNumber(step: Step, position: number, n: number): number {
  return (step - 1) * n + position + 1
}

interface WorkerEncoder {
  readonly batches: readonly number[]
  readonly send: (step: Step, gradients: readonly Float32Array[]) => Promise<void>
}

function createEncoder(
  mesh: Mesh,
  { server, workers }: DracoRoles,
  { code, f }: Pick<DracoOptions, 'code' | 'f'>,
): WorkerEncoder {
  const n = workers.length
  requireDraco({ n, f, code })
  const position = workers.indexOf(mesh.self)
  if (code === 'cyclic') {
    const cyclic = cyclicCode(n, f)
    return {
      batches: cyclicBatches(cyclic, position),
      send: (step, gradients) => {
        const { re, im } = encodeRow(cyclic, gradients)
        const row = new Float64Array(2 * re.length)
        row.set(re)
        row.set(im, re.length)
        return mesh.publish(rowTag(step), f64(row.length).encode(row), { to: [server] })
      },
    }
  }
  return {
    batches: groupMembers(groupOf(position, f), f),
    send: (step, gradients) => {
      const sum = sumGradients(gradients)
      const payload = f32(sum.length).encode(sum)
      mesh.offer(sumTag(step), (asker) => (asker === server ? payload : undefined))
      return mesh.publish(voteTag(step), sha256(payload), { to: [server] })
    },
  }
}
