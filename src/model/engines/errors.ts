/** The errors of engines, and of models that crash an engine. */
import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'

export type EngineProblem =
  | {
      readonly code: 'MODEL_ENGINE_FAILED'
      readonly engine: string
      readonly reason: string
      /** The backends that can train this model on this machine, if they were measured. */
      readonly working?: readonly string[]
    }
  | {
      readonly code: 'MODEL_ENGINE_NOT_ADDED'
      readonly engine: string
      readonly reason: string
      readonly remedy?: string
    }
  | { readonly code: 'MODEL_TRIAL_DIED'; readonly reason: string }

export const engineSentences: Sentences<EngineProblem> = {
  /** An engine cannot run the model. */
  MODEL_ENGINE_FAILED: ({ engine, reason, working = [] }) => {
    const remedy =
      working.length > 0
        ? `Choose one that works here: --backend ${working.join(' or --backend ')}`
        : 'Choose another engine, or report this error with the model'
    return `${engine} cannot run this model: ${printable(reason, 1000)}. ${remedy}.`
  },
  /** An engine could not be installed. */
  MODEL_ENGINE_NOT_ADDED: ({ engine, reason, remedy = 'Choose another backend' }) =>
    `The engine ${engine} could not be installed: ${printable(reason, 1000)}. ${remedy}.`,
  /** The test process for the first gradient crashed or exceeded a limit. */
  MODEL_TRIAL_DIED: ({ reason }) =>
    `The first gradient of this model failed in its test process: ${reason}. Use a smaller batch or another model.`,
}

export const engineError = createErrorFactory(engineSentences)

/** Runs `action`, and turns each of its errors into MODEL_ENGINE_FAILED. */
export async function attempt<Result>(engine: string, action: () => Promise<Result>): Promise<Result> {
  try {
    return await action()
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw engineError({ code: 'MODEL_ENGINE_FAILED', engine, reason }, { cause: error })
  }
}
