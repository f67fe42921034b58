/** The errors that `medoid/client` throws in a training script. */
import { createErrorFactory, printable, type Sentences } from '../util/coded-error.ts'

export type ClientProblem =
  | { readonly code: 'CLIENT_BAD_MODEL'; readonly reason: string; readonly remedy: string }
  | { readonly code: 'CLIENT_BAD_VALUE'; readonly subject: string; readonly remedy: string }
  | { readonly code: 'CLIENT_UNSUPPORTED'; readonly feature: string; readonly remedy: string }
  | { readonly code: 'CLIENT_OUT_OF_TURN'; readonly call: keyof typeof turnSentences }
  | { readonly code: 'CLIENT_NOT_PRIVATE'; readonly reason: string; readonly remedy: string }
  | { readonly code: 'CLIENT_GPU_FAILED'; readonly kind: 'error' | 'loss'; readonly reason: string }
  | { readonly code: 'CLIENT_LEFT_LOOP' }
  | { readonly code: 'CLIENT_LEFT_COPY'; readonly path: string; readonly risk: keyof typeof writeSentences }
  | { readonly code: 'CLIENT_NO_DAEMON'; readonly reason: string }
  | { readonly code: 'CLIENT_CONNECTION_LOST' }

const writeSentences = {
  trial: (path: string) =>
    `The script would write ${path} in a trial with this member's own statistics, and could later use that file as a cache. Write it before commonStatistics, under medoid.stateDirectory, or by a relative path within the working directory.`,
  loss: (path: string) =>
    `The script would overwrite ${path} in a run outside the swarm. Save under medoid.stateDirectory, or by a relative path.`,
  shared: (path: string) =>
    `The script would write ${path}, which all members on this machine share. Save under medoid.stateDirectory, or by a relative path.`,
}

const turnSentences = {
  receive: 'The script calls receive twice. Await each receive, and call send at the end of every round.',
  send: 'The script calls send outside a round. Call it once after each awaited receive.',
  leave: 'The script calls leave while receive is waiting. Call leave after the loop, or call stop.',
  privateStep: 'The script calls privateStep outside a round. Call it between receive and send.',
  duringStep:
    'The script goes on while privateStep is running. Write await swarm.privateStep(optimizer, loss).',
}

export const clientSentences: Sentences<ClientProblem> = {
  /**
   * The client cannot train or load this model.
   *
   * The model has an unsupported type, has nothing to train, has changed its tensors, or does not fit a file.
   */
  CLIENT_BAD_MODEL: ({ reason, remedy }) => `${printable(reason, 1024)}. ${remedy}.`,
  /** An option, a metric, a value of `config` or `MEDOID_ROUNDS` is invalid. */
  CLIENT_BAD_VALUE: ({ subject, remedy }) => `${printable(subject, 1024)}. ${remedy}.`,
  /** The script asks for a feature of the Python client, such as schedulers. */
  CLIENT_UNSUPPORTED: ({ feature, remedy }) => `medoid/client does not support ${feature}. ${remedy}.`,
  /** The script must call `receive` and `send` in turn. */
  CLIENT_OUT_OF_TURN: ({ call }) => turnSentences[call],
  /**
   * A private script does something that differential privacy does not cover.
   *
   * It has changed its model or its optimiser outside `privateStep`, or its loss lets one record influence another. The
   * client has sent nothing of that step.
   */
  CLIENT_NOT_PRIVATE: ({ reason, remedy }) => `${printable(reason, 1024)}. ${remedy}.`,
  /**
   * The script's WebGPU device has reported an error, or is lost.
   *
   * The client sends and saves nothing that it has read since. Only a new start of the script gets a new device.
   */
  CLIENT_GPU_FAILED: ({ kind, reason }) =>
    kind === 'loss'
      ? `The WebGPU device is lost (${printable(reason, 256)}). Check the GPU's driver and free memory, and start the script again. If that recurs, use smaller batches or another backend (docs/install.md).`
      : `WebGPU has skipped a computation, so the script's tensors may be wrong (${printable(reason, 256)}). If memory is short, use smaller batches. If a shader is invalid, as with maskZero before a recurrent layer, change the model or use another backend (docs/install.md).`,
  /** The script ended before the last round. */
  CLIENT_LEFT_LOOP: () =>
    "The script has ended before the last round, so its model is not the swarm's. To end the run early, call `await swarm.leave()` after the loop.",
  /** A start in a [copy of the project](docs/guides/scripts.md#runs-outside-the-swarm) would write a file outside that copy. */
  CLIENT_LEFT_COPY: ({ path, risk }) => writeSentences[risk](printable(path, 1024)),
  /** Nobody listens at `MEDOID_SOCKET`. */
  CLIENT_NO_DAEMON: ({ reason }) =>
    `medoid accepts no connection at MEDOID_SOCKET (${reason}). A script may join only once. It must run on medoid's machine, and see medoid's temporary folder.`,
  /** medoid has closed the connection. */
  CLIENT_CONNECTION_LOST: () => 'medoid has ended the connection. Its log says why.',
}

export const clientError = createErrorFactory(clientSentences)

export const badModelError = (reason: string, remedy: string) =>
  clientError({ code: 'CLIENT_BAD_MODEL', reason, remedy })

export const badValueError = (subject: string, remedy: string) =>
  clientError({ code: 'CLIENT_BAD_VALUE', subject, remedy })

export const notPrivateError = (reason: string, remedy: string) =>
  clientError({ code: 'CLIENT_NOT_PRIVATE', reason, remedy })

/** Lists the first three names. */
export function someOf(names: readonly string[]): string {
  return names.slice(0, 3).join(', ') + (names.length > 3 ? ` and ${names.length - 3} more` : '')
}
