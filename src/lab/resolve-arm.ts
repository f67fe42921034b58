import { modelShape } from '../model/model-file.ts'
import type { ProtocolPlan } from '../protocols/protocol.ts'
import { resolvePlan } from '../settings/agreement.ts'
import type { ArmSettings } from './scenario-schema.ts'

/**
 * Extracts from an arm the settings that a protocol needs, such as n, f and the rule.
 *
 * @param dimension the number of trained parameters, from `readDimension`. The default is only an estimate: it ignores
 *   the shape of the real data and frozen parameters, and is 1 for an ONNX file
 */
export function planOfArm(settings: ArmSettings, dimension = estimateDimension(settings)): ProtocolPlan {
  return resolvePlan(settings, dimension)
}

function estimateDimension({ model, task }: ArmSettings): number {
  if (task.data === 'quadratic') return task.dimension
  return model.endsWith('.onnx') ? 1 : modelShape(model).dimension
}
