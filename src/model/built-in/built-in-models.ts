/** Creates built-in models from a text with a name and parameters, such as `mlp` or `table:hidden=128,layers=3`. */
import { readParameters, splitName } from '../../util/parameter.ts'
import { modelError } from '../errors.ts'
import type { Graph } from '../graph/graph.ts'
import type { BuiltInRow, ModelTask } from './define-model.ts'
import { gpt } from './gpt.ts'
import { ModelWriter } from './model-writer.ts'
import { cnn, resnet } from './pictures.ts'
import { mlp, table } from './tabular-models.ts'

// To add a model, write its layers with `builtIn` in a file of this folder, as `mlp` does in tabular-models.ts. Add
// it to this table, so that the common tests and `medoid model` include it. Then name it in docs/guides/data.md, and
// run `npx node scripts/settings.ts`.
// Check: npm run test:unit -- built-in-models docs.test
export const builtInModels: Readonly<Record<string, BuiltInRow>> = {
  mlp,
  cnn,
  table,
  resnet,
  gpt: { ...gpt, predictsEachToken: true },
}

export interface BuiltInModel {
  /** Typical inputs and outputs, for building the model when there is no data set. */
  readonly example: ModelTask
  /**
   * Returns the model for a task. The seed determines the first weights. Without one, they are 0.
   *
   * @throws MODEL_UNFIT_DATA
   */
  toGraph(task: ModelTask, seed: number | undefined): Graph
}

/** @throws MODEL_UNKNOWN, MODEL_BAD_PARAMETER, MODEL_BAD_VALUE */
export function parseBuiltInModel(text: string): BuiltInModel {
  const { name: model, parameters } = splitName(text)
  const row = Object.hasOwn(builtInModels, model) ? builtInModels[model] : undefined
  if (row === undefined)
    throw modelError({ code: 'MODEL_UNKNOWN', name: text, known: Object.keys(builtInModels) })
  const { values } = readParameters(row.parameters, parameters, (problem) => {
    if (problem.kind !== 'value')
      throw modelError({ code: 'MODEL_BAD_PARAMETER', model, parameter: problem.pair, known: problem.known })
    const { name: parameter, value, allowed } = problem
    throw modelError({ code: 'MODEL_BAD_VALUE', model, parameter, value, allowed })
  })
  return {
    example: row.example,
    toGraph(task, seed) {
      const writer = new ModelWriter(seed)
      const output = row.write(writer, values, task)
      const tokens = row.predictsEachToken ? (task.inputs[0]?.shape ?? []) : []
      return writer.toGraph(output, [...tokens, task.outputs])
    },
  }
}
