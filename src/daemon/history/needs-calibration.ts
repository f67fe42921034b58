/** Decides whether a trained model's probabilities are right without a site's class frequencies. */

import { readMembership } from '../../daemon/state/state-directory.ts'
import type { SampleFormat } from '../../data/shared-facts.ts'
import { calibrationNote } from '../../model/calibration.ts'
import { notedLoss } from '../../model/files/trained-model.ts'
import type { Graph } from '../../model/graph/graph.ts'
import { parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'

/**
 * Files up to 0.13.0 do not say so. Their run's settings then tell, and without those the answer is `perhaps`.
 *
 * @param directory the folder of the model, which may be a state directory
 */
export async function needsCalibration(
  graph: Graph,
  format: SampleFormat,
  directory: string | undefined,
): Promise<'yes' | 'no' | 'perhaps'> {
  const note = graph.notes?.get(calibrationNote)
  if (note !== undefined) return note === 'true' ? 'yes' : 'no'
  const loss = notedLoss(graph)?.kind
  if (loss === 'mse' || loss === 'output' || !hasOneClass(format)) return 'no'

  const membership = directory === undefined ? undefined : await readMembership(directory)
  if (membership === undefined) return 'perhaps'
  const { settings, protocol } = parseSwarmDescription(membership.document.description)
  const { task, training, privacy } = settings
  const isBalanced = privacy === undefined ? training.batches !== 'uniform' : loss === 'cross-entropy'
  const hasOwnData = protocol.data === 'own' && task.data === 'own' && ['auto', 'own'].includes(task.split)
  return isBalanced && hasOwnData ? 'yes' : 'no'
}

/** Masks and samples with several labels may name classes too, but their batches are not balanced. */
const hasOneClass = ({ settings: { kind, classes, target }, facts }: SampleFormat): boolean =>
  classes.length > 0 && (kind !== 'arrays' || (facts.terms.get(target)?.length ?? 0) > 0)
