/** The worker thread's side of a learner: creates the learner, and answers the parent thread's calls in order. */

import { setImmediate } from 'node:timers/promises'
import { type MessagePort, parentPort, type Transferable } from 'node:worker_threads'
import { freeArray } from '../../util/typed-array.ts'
import type { StepsOptions } from '../learner.ts'
import type { LocalLearner } from '../learner-options.ts'
import { encodeError, type LearnerAnswers, type LearnerRequest, type WorkerReply } from './worker-protocol.ts'

function reply(message: WorkerReply<unknown>, transfer: Transferable[] = []): void {
  parentPort?.postMessage(message, transfer)
}

/** Calls the learner and sends the result to the parent thread. A vector is moved there, not copied. */
async function answer(learner: LocalLearner, request: LearnerRequest): Promise<void> {
  try {
    const value = await call(learner, request)
    const moved = value instanceof Float32Array ? [value.buffer as ArrayBuffer] : []
    reply({ kind: 'answer', id: request.id, value }, moved)
  } catch (error) {
    reply({ kind: 'failed', id: request.id, error: encodeError(error) })
  }
}

async function call(
  learner: LocalLearner,
  request: LearnerRequest,
): Promise<LearnerAnswers[keyof LearnerAnswers]> {
  switch (request.method) {
    case 'gradient':
      return learner.gradient(request.options)
    case 'apply':
      await learner.apply(request.direction, request.step)
      freeArray(request.direction)
      return undefined
    case 'takeSteps':
      await takeSteps(learner, { ...request.options, signal: signalOf(request.stop) })
      return undefined
    case 'parameters':
      return learner.parameters()
    case 'copyParameters': {
      const parameters = await learner.parameters(request.into)
      if (parameters !== request.into) request.into.set(parameters)
      return undefined
    }
    case 'load':
      await learner.load(request.parameters)
      freeArray(request.parameters)
      return undefined
    case 'evaluate':
      return learner.evaluate(request.options)
    case 'probe':
      return learner.probe?.(request.options)
    case 'save':
      await learner.save(request.directory, request.notes)
      return undefined
    default:
      return request satisfies never
  }
}

async function takeSteps(learner: LocalLearner, options: StepsOptions): Promise<void> {
  if (learner.takeSteps) return learner.takeSteps(options)
  for (const batch of options.batches) {
    // The signal needs a turn of the event loop.
    await setImmediate()
    if (options.signal?.aborted) return
    const gradient = await learner.gradient(batch)
    await learner.apply(gradient, options.step)
    freeArray(gradient)
  }
}

/** Returns a signal that is aborted when the other end of `port` is closed. */
function signalOf(port: MessagePort): AbortSignal {
  const controller = new AbortController()
  port.once('close', () => controller.abort())
  // Only a port that receives messages notices the closing.
  port.on('message', () => {})
  return controller.signal
}

/** Creates a learner in this thread, and answers the calls that `WorkerConnection` sends from the parent thread. */
export async function serveLearner(create: () => Promise<LocalLearner>): Promise<void> {
  try {
    const learner = await create()
    let last = Promise.resolve()
    parentPort?.on('message', (request: LearnerRequest) => {
      last = last.then(() => answer(learner, request))
    })
    reply({ kind: 'ready', summary: learner.summary })
  } catch (error) {
    reply({ kind: 'failed', id: undefined, error: encodeError(error) })
  }
}
