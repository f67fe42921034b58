/** A member's own model: how it was made, and what its file says. */
import { join } from 'node:path'
import { readWeights } from '../../model/files/weight-files.ts'
import { printable } from '../../util/coded-error.ts'
import type { BestMetric } from '../state/best-round.ts'
import { modelPath } from '../state/state-directory.ts'
import { metricText, type Tested } from './scores.ts'

/** A model that a member can keep. */
export interface Candidate {
  /** The model from which the member trained alone: the swarm's last one, or the first one. */
  readonly from: 'swarm' | 'first'
  /** The rounds that the member trained alone. 0 from `swarm` is the swarm's model itself. */
  readonly rounds: number
  /** Of how many of the last rounds' checkpoints it is the mean. @default 1 */
  readonly averaged?: number
  /** The share of that mean in a blend with the swarm's model. @default 1 */
  readonly share?: number
}

export interface OwnModel extends Candidate {
  /** The file `own.safetensors`. */
  readonly path: string
  /** The number of held-out training samples that chose it; null if it is not known. */
  readonly heldOut: number | null
  /** The metric that chose it, such as `min:loss`. Absent for a model of 0.12.0 or earlier. */
  readonly chosenBy?: string
}

/** What the making of an own model has measured. */
export interface Personalised {
  readonly ownModel: OwnModel
  /** The swarm's model and the chosen one, on the held-out samples. */
  readonly heldOut: { readonly together: Tested; readonly best: Tested }
  /** The own model on the test samples. */
  readonly own: Tested | undefined
  /** The swarm's model on the same samples, if `own` has their cases. */
  readonly together: Tested | undefined
}

export const ownPath = (directory: string): string => join(directory, 'own.safetensors')

export const ownOnnxName = 'own.onnx'

/** Returns the most rounds that a member trains on from the swarm's model. */
export const ownRounds = (steps: number): number => Math.ceil(steps / 2)

export function ownModelOf(
  data: string,
  { candidate, metric }: { readonly candidate: Candidate; readonly metric: BestMetric },
  heldOut: number | null,
): OwnModel {
  return { ...candidate, heldOut, chosenBy: metricText(metric), path: ownPath(data) }
}

/**
 * Returns the metadata of an own model, for the swarm's model in the state directory `data`.
 *
 * @throws MODEL_FILE_FAILED
 */
export async function ownNotes(
  data: string,
  { from, rounds, averaged, share, chosenBy }: OwnModel,
  isPrivate: boolean,
): Promise<Record<string, string>> {
  const { metadata } = await readWeights(modelPath(data), new Set())
  const inherited = Object.entries(metadata).filter(([name]) =>
    /^(?:producer|swarm|model|steps?|seed|statistics)$/.test(name),
  )
  return {
    ...Object.fromEntries(inherited),
    ownFrom: from,
    ownRounds: `${rounds}`,
    ...(rounds > 0 && { ownAveraged: `${averaged ?? 1}`, ownShare: `${share ?? 1}` }),
    ...(chosenBy && { ownChosenBy: chosenBy }),
    ...(isPrivate && {
      privacy: 'not private: trained and chosen without noise, on the records of one member',
    }),
  }
}

export function describeOwnModel(name: string, ownModel: OwnModel): string {
  const { heldOut, chosenBy, path } = ownModel
  const metric =
    chosenBy === undefined ? '' : ` by the ${printable(chosenBy.replace(/^m(?:in|ax):/, ''), 64)}`
  const choice =
    heldOut === 0
      ? 'as it has too few samples to choose'
      : `chosen${metric} on ${heldOut ?? 'its'} held-out training samples`
  return `The personalised model of ${name} is ${describeCandidate(ownModel)}, ${choice}: ${path}`
}

export function describeCandidate({ from, rounds, averaged = 1, share = 1 }: Candidate): string {
  if (rounds === 0) return "the swarm's model"
  const count = `${rounds} ${rounds === 1 ? 'round' : 'rounds'}`
  const mean = averaged > 1 ? ` (the mean of the last ${averaged})` : ''
  if (from === 'first') return `its model after ${count} alone${mean}`
  return share === 1
    ? `the swarm's model after ${count} of local fine-tuning${mean}`
    : `a blend of the swarm's model with ${100 * share} % of that after ${count} of local fine-tuning${mean}`
}
