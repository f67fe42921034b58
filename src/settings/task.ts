/**
 * The parts of the settings `task`, `model` and `evaluation` that swarm files and scenarios share. The other parts
 * differ: for example, a scenario names the path of its data, but in a real swarm each peer names its own.
 */
import * as z from 'zod'
import { builtInModels } from '../model/built-in/built-in-models.ts'
import { numberAboveSetting, setting, wholeSetting } from '../util/settings-table.ts'

/**
 * Returns the schema of the setting `task.alpha`.
 *
 * @param splits the names of the data splits that use alpha, for the help text
 */
export function alphaSetting(splits: string) {
  return setting(
    `For ${splits}: the Dirichlet concentration. Smaller values make the class distributions more non-IID. Shares smaller than one batch are topped up from the largest.`,
    numberAboveSetting(0, 1_000_000).default(0.5),
  )
}

/** The description, the syntax and the default of the setting `model`. */
export const modelSetting = {
  about: `The model to train: an ONNX file, such as model.onnx, or a built-in model: ${Object.keys(builtInModels).join(', ')}. Parameters follow the name, as in table:hidden=128 ('medoid model' lists them).`,
  pattern: /^\P{C}{1,1024}$/u,
  default: 'mlp',
} as const

/** Returns the schema of the section `evaluation`. @param everySteps the default of `evaluation.everySteps` */
export function evaluationSchema(everySteps: number) {
  return z.strictObject({
    everySteps: setting(
      'Rounds between two evaluations on the test data; 0 evaluates only at the end.',
      wholeSetting(0, 100_000_000).default(everySteps),
    ),
    samples: setting(
      'Test samples for each evaluation except the last, which uses all of them.',
      wholeSetting(1, 100_000_000).default(1000),
    ),
  })
}
