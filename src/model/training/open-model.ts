/** Opens an ONNX file or a built-in model. */
import { parseBuiltInModel } from '../built-in/built-in-models.ts'
import type { ModelTask } from '../built-in/define-model.ts'
import { modelError } from '../errors.ts'
import type { Graph } from '../graph/graph.ts'
import { readGraphFile } from '../graph/read-file.ts'
import { restoreModule } from '../graph/restore-module.ts'

export interface OpenModelOptions {
  /** The seed for the initial weights of a built-in model. */
  readonly seed: number
  /** The task that determines the inputs and outputs of a built-in model. @default the model's example task */
  readonly task?: ModelTask
  /** Whether to return a file's graph without `restoreModule`. @default false */
  readonly asExported?: boolean
}

/** Whether the setting `model` is the path of an ONNX file. Otherwise it is a built-in model. */
export function isModelFile(model: string): boolean {
  return model.endsWith('.onnx')
}

/**
 * Reads or builds the model that `text` names.
 *
 * @param text a path that ends in `.onnx`, or a built-in model such as `table:hidden=128`
 *
 * @throws MODEL_FILE_FAILED, MODEL_UNKNOWN and other MODEL_*
 */
export async function openModel(text: string, { seed, task, asExported }: OpenModelOptions): Promise<Graph> {
  if (!isModelFile(text)) {
    const { example, toGraph } = parseBuiltInModel(text)
    return toGraph(task ?? example, seed)
  }
  try {
    const exported = await readGraphFile(text)
    return asExported ? exported : restoreModule(exported)
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException
    if (code === undefined || syscall === undefined) throw error
    throw modelError({ code: 'MODEL_FILE_FAILED', file: text, reason: code }, { cause: error })
  }
}
