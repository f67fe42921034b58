/**
 * The tasks whose runs of LEARN with MDA lack the clamp that `init` writes. Their tables say so. To measure one with the
 * clamp, remove it here, delete its lines with that rule from the journal, and run measure.ts.
 */
import { code } from '../../scripts/reference/table.ts'

const unclampedTasks: readonly string[] = ['nine-sites', 'mnist', 'fashion']

/** The rule that `init --learn mda` wrote for built-in models with SGD, up to 0.13.0. */
export const unclamped = (method: string): string => `${method} agreement.rule=normalise>nnm>mda`

/** Returns the method with which the journal measures `method` on `task`. A named edition has plain MDA anyway. */
export function asMeasured(task: string, method: string): string {
  const hasStages = method.startsWith('learn-mda') && !method.includes('edition=')
  return hasStages && unclampedTasks.includes(task) ? unclamped(method) : method
}

/** Returns the name of a task, for a table with figures of LEARN with MDA. */
export const labelUnderMda = (task: string): string =>
  code(task) + (unclampedTasks.includes(task) ? ' (MDA without the clamp)' : '')
