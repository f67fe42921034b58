/**
 * Shared code for all protocols with one server. The server publishes its model, and each worker answers with a
 * gradient.
 */
import { computeGradient } from '../../agreement/compute-gradient.ts'
import { agreementError } from '../../agreement/errors.ts'
import type { OnProgress, StepReport } from '../../agreement/step-report.ts'
import { StepTimer } from '../../agreement/step-timer.ts'
import { f32 } from '../../messaging/codec.ts'
import type { DescribeTag, Mesh, PeerId, Step, TagDescription } from '../../messaging/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import type { RunOptions } from '../../protocols/protocol.ts'
import { describeRendezvous } from '../../protocols/rendezvous.ts'
import { onlyPeerWithRole } from '../../protocols/roles.ts'
import { gradientTag, modelTag } from '../../protocols/tags.ts'
import { abortable } from '../../util/signal.ts'
import { allFinite } from '../../util/typed-array.ts'

/**
 * Describes the messages of a protocol with one server: models go to everyone, and gradients only to the server.
 * Gradients are not secret, so simulated attackers may read them.
 */
export function describeOneServer(dimension: number): DescribeTag {
  const model: TagDescription = { maxBytes: 4 * dimension, codec: f32(dimension), audience: 'all' }
  const gradient: TagDescription = { ...model, audience: 'recipients', isPublic: true }
  return (tag) => {
    const { phase, kind, round, origin, part } = tag
    if (kind !== 'value' || round !== 0 || origin !== undefined || part !== undefined)
      return describeRendezvous(tag)
    return phase === 'model' ? model : phase === 'gradient' ? gradient : undefined
  }
}

export function publishModel(mesh: Mesh, step: Step, theta: Float32Array): Promise<void> {
  if (!allFinite(theta)) throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'model' })
  return mesh.publish(modelTag(step), f32(theta.length).encode(theta))
}

export interface GradientWorkerOptions extends Pick<RunOptions, 'steps' | 'batch' | 'onProgress' | 'signal'> {
  /** Sends a gradient to the server. By default it travels as one message under `gradientTag`. */
  readonly send?: (step: Step, gradient: Float32Array) => Promise<void>
}

/**
 * Answers each model of the server with a gradient, until the trained model arrives. A worker that is slower than the
 * server skips outdated models.
 */
export async function* gradientWorker(
  mesh: Mesh,
  learner: Learner,
  options: GradientWorkerOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const server = onlyPeerWithRole(mesh.members, 'server')
  const { dimension } = learner
  const sendWhole = (step: Step, gradient: Float32Array) =>
    mesh.publish(gradientTag(step), f32(dimension).encode(gradient), { to: [server] })
  const { send = sendWhole } = options
  const timer = new StepTimer(mesh.clock)
  const models = receiveNewestModels(mesh, server, dimension, options)
  try {
    for (;;) {
      const { value } = await timer.exchange(() => models.next())
      if (value === undefined) return
      const { step, model } = value
      await timer.compute(() => learner.load(model))
      if (step > options.steps) return

      const gradient = await computeGradient(learner, step, timer, options)

      await timer.exchange(() => send(step, gradient))
      yield { step, gradient: undefined, model: undefined, times: timer.take() }
    }
  } finally {
    await models.return()
  }
}

export interface ServerModel {
  readonly step: Step
  readonly model: Float32Array
}

/**
 * Yields the server's models. If several arrive while the caller is busy, only the newest is yielded.
 *
 * Calls `mesh.advance` as soon as a model arrives. Otherwise a slow caller would hold back the mesh's window, and the
 * mesh would reject new models as too far ahead.
 */
export async function* receiveNewestModels(
  mesh: Mesh,
  server: PeerId,
  dimension: number,
  options: { readonly onProgress?: OnProgress; readonly signal: AbortSignal },
): AsyncGenerator<ServerModel, void, undefined> {
  const { phase, kind, round } = modelTag(0)
  const end = new AbortController()
  const signal = AbortSignal.any([options.signal, end.signal])
  let newest: ServerModel = { step: 0, model: new Float32Array() }
  let wake = () => {}
  const listen = async () => {
    for await (const { from, tag, payload } of mesh.listen({ phase, kind, round }, { signal })) {
      const decoded = f32(dimension).decode(payload)
      if (from !== server) mesh.blame({ peer: from, kind: 'AGREEMENT_WRONG_ROLE', tag })
      else if ('fault' in decoded) mesh.blame({ peer: from, kind: decoded.fault, tag })
      else if (tag.step > newest.step) {
        newest = { step: tag.step, model: decoded.value }
        mesh.advance(tag.step)
      }
      wake()
    }
  }
  listen().catch((error: unknown) => end.abort(error))
  try {
    for (let last = 0; ; ) {
      if (newest.step <= last) {
        const progress = { step: last + 1, phase: 'model', doing: 'exchange', stalled: false } as const
        options.onProgress?.({ ...progress, waitingFor: [server] })
      }
      while (newest.step <= last) {
        const { promise, resolve } = Promise.withResolvers<void>()
        wake = resolve
        await abortable(promise, signal)
      }
      last = newest.step
      // A copy, because the mesh may reuse the memory of old models while the reader is busy.
      yield { step: last, model: newest.model.slice() }
    }
  } finally {
    end.abort(new DOMException('no longer needed', 'AbortError'))
  }
}
