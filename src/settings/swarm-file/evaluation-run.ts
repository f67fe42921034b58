/** An evaluation is a run of a study that has no rounds. Its members only measure its first model. */
import type { SwarmSettings } from './swarm-schema.ts'

export const isEvaluationRun = ({ training }: SwarmSettings): boolean => training.steps === 0
