/** A member's own model: which models compete, how one is chosen, and what its file says. */
import { join } from 'node:path'
import { readWeights } from '../model/files/weight-files.ts'
import { modelPath } from '../state/state-directory.ts'

/** A model that a member can keep. */
export interface Candidate {
  /** The model from which the member trained alone: the swarm's last one, or the first one. */
  readonly from: 'swarm' | 'first'
  /** The rounds that the member trained alone. 0 from `swarm` is the swarm's model itself. */
  readonly rounds: number
}

export interface OwnModel extends Candidate {
  /** The file `own.safetensors`. */
  readonly path: string
  /** The number of held-out training samples that chose it; null if it is not known. */
  readonly heldOut: number | null
}

export interface MeasuredCandidate extends Candidate {
  /** The share of errors on the held-out samples, or else their loss. */
  readonly error: number
}

export const ownPath = (directory: string): string => join(directory, 'own.safetensors')

export const ownOnnxName = 'own.onnx'

/** Returns the most rounds that a member trains on from the swarm's model. */
export const ownRounds = (steps: number): number => Math.ceil(steps / 2)

/** Whether the model after `round` competes. Small data overfit within a few rounds, so the intervals double. */
export const competes = (round: number, rounds: number): boolean =>
  round === rounds || (round & (round - 1)) === 0

/**
 * Returns the trial with the lowest error, and of equal ones the first. Returns undefined if no error is finite.
 *
 * The swarm has trained on the held-out samples, so its model seems better than it is, and at a small site faultless.
 * So `memorised` is added to its error. Own rounds forget these samples, so the addition falls to 0 by the last round.
 *
 * @param memorised by how much the error of a model trained alone falls if it has seen the held-out samples
 */
export function chooseCandidate(
  trials: readonly MeasuredCandidate[],
  rounds: number,
  memorised: number,
): MeasuredCandidate | undefined {
  const corrected = (trial: MeasuredCandidate) =>
    trial.error + (trial.from === 'swarm' && memorised > 0 ? memorised * (1 - trial.rounds / rounds) : 0)
  return trials.filter(({ error }) => Number.isFinite(error)).sort((a, b) => corrected(a) - corrected(b))[0]
}

/**
 * Returns the metadata of an own model, for the swarm's model in the state directory `data`.
 *
 * @throws MODEL_FILE_FAILED
 */
export async function ownNotes(
  data: string,
  { from, rounds }: Candidate,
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
    ...(isPrivate && {
      privacy: 'not private: trained and chosen without noise, on the records of one member',
    }),
  }
}

export function describeOwnModel(name: string, { from, rounds, heldOut, path }: OwnModel): string {
  const count = `${rounds} ${rounds === 1 ? 'round' : 'rounds'}`
  const ofSwarm = rounds === 0 ? "the swarm's model" : `the swarm's model after ${count} of local fine-tuning`
  const choice =
    heldOut === 0
      ? 'as it has too few samples to choose'
      : `chosen on ${heldOut ?? 'its'} held-out training samples`
  return `The personalised model of ${name} is ${from === 'swarm' ? ofSwarm : `its model after ${count} alone`}, ${choice}: ${path}`
}
