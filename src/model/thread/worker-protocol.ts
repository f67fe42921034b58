/** The messages between a learner's worker thread and the parent thread. All messages are plain data. */
import type { MessagePort } from 'node:worker_threads'
import { CodedError, isCodedError, type Problem } from '../../util/coded-error.ts'
import { modelError } from '../errors.ts'
import type { Evaluation, GradientOptions, Learner, Probe, ProbeOptions, StepsOptions } from '../learner.ts'

/** A method of `LocalLearner`, and its arguments. */
export type LearnerCall =
  | { readonly method: 'gradient'; readonly options: GradientOptions }
  | { readonly method: 'apply'; readonly direction: Float32Array; readonly step: number }
  | {
      readonly method: 'takeSteps'
      readonly options: Omit<StepsOptions, 'signal'>
      /** The parent thread closes the other end of this port to abort the steps. */
      readonly stop: MessagePort
    }
  | { readonly method: 'parameters' }
  /** `into` is in shared memory. */
  | { readonly method: 'copyParameters'; readonly into: Float32Array }
  | { readonly method: 'load'; readonly parameters: Float32Array }
  | { readonly method: 'evaluate'; readonly options: Parameters<Learner['evaluate']>[0] }
  | { readonly method: 'probe'; readonly options: ProbeOptions }
  | {
      readonly method: 'save'
      readonly directory: string
      readonly notes: Readonly<Record<string, string>>
    }

/** The value that the worker thread returns for each method in `LearnerCall`. */
export interface LearnerAnswers {
  readonly gradient: Float32Array
  readonly apply: undefined
  readonly takeSteps: undefined
  readonly parameters: Float32Array
  readonly copyParameters: undefined
  readonly load: undefined
  readonly evaluate: Evaluation
  readonly probe: Probe | undefined
  readonly save: undefined
}

/** A message to the worker thread. The thread answers requests in the order in which they arrive. */
export type LearnerRequest = LearnerCall & { readonly id: number }

/**
 * A message from the worker thread. The first message tells whether the learner is ready. Each later message
 * answers a request.
 */
export type WorkerReply<Summary> =
  | { readonly kind: 'ready'; readonly summary: Summary }
  | { readonly kind: 'answer'; readonly id: number; readonly value: LearnerAnswers[keyof LearnerAnswers] }
  | { readonly kind: 'failed'; readonly id: number | undefined; readonly error: EncodedError }

/** An error as plain data. `problem` is undefined if the error has no code. */
export type EncodedError =
  | { readonly problem: Problem; readonly sentence: string }
  | { readonly problem: undefined; readonly sentence: string }

export function encodeError(error: unknown): EncodedError {
  if (isCodedError(error)) {
    return { problem: error.problem, sentence: error.message.slice(error.code.length + ': '.length) }
  }
  return { problem: undefined, sentence: error instanceof Error ? error.message : String(error) }
}

/** Restores a coded error. An error without a code becomes MODEL_WORKER_FAILED. */
export function decodeError({ problem, sentence }: EncodedError): CodedError {
  return problem
    ? new CodedError(problem, sentence)
    : modelError({ code: 'MODEL_WORKER_FAILED', reason: sentence })
}
