/**
 * The candidates for a personalised model. They cost no training beyond the fine-tuning and the baseline: averages of
 * their checkpoints, and blends with the global model. Neighbouring blends differ little, so a wrong choice costs little.
 */
import type { Layout } from '../../model/flatten.ts'
import type { Candidate } from './personalised-model.ts'

export interface BlendLayout {
  readonly layout: Layout
  /** The names of the tensors that must keep their signs, zeros or bounds. */
  readonly exact?: ReadonlySet<string> | undefined
}

/** What is kept of one training. */
export interface Checkpoints {
  /** The rounds that it has trained. */
  readonly rounds: number
  readonly last: Float32Array
  /** The mean of the last `averaged` checkpoints. It is the same vector as `last` if that is the only one. */
  readonly average: Float32Array
  readonly averaged: number
}

/** The models from which the candidates are made. A training is absent if it did not take place, or has diverged. */
export interface Ingredients extends BlendLayout {
  readonly global: Float32Array
  readonly swarm?: Checkpoints | undefined
  readonly first?: Checkpoints | undefined
}

/** The share of a training's rounds whose checkpoints are averaged, by the model from which it starts. */
const averagedShares = { swarm: 1 / 2, first: 1 / 4 }

const blendShares = [0.25, 0.5, 0.75, 1]

export const globalCandidate: Candidate = { from: 'swarm', rounds: 0 }

/**
 * Moves `model` by `share` of the way to `trained`, in place.
 *
 * Exact tensors and those of whole numbers are never mixed, because two masks or two counters have no valid mean. They
 * are copied from `trained` if `copiesUnmixed`, and otherwise stay.
 */
function moveTowards(
  model: Float32Array,
  trained: Float32Array,
  { share, copiesUnmixed }: { readonly share: number; readonly copiesUnmixed: boolean },
  { layout, exact }: BlendLayout,
): void {
  for (const { name, start, end } of layout) {
    const target = trained.subarray(start, end)
    if (exact?.has(name) || target.every(Number.isInteger)) {
      if (copiesUnmixed) model.set(target, start)
      continue
    }
    for (let i = start; i < end; i++) {
      const [from, to] = [model[i] as number, trained[i] as number]
      // A local mask may be infinite in both.
      if (from !== to) model[i] = from + share * (to - from)
    }
  }
}

/** Collects the checkpoints of one training, in the memory of two models. */
export class CheckpointCollector {
  /** Earlier rounds need to be added only if the training may end early. */
  readonly firstAveraged: number
  readonly #tensors: BlendLayout
  #last: Float32Array | undefined
  #average: Float32Array | undefined
  #rounds = 0
  #averaged = 0

  /** @param rounds the planned rounds of the training */
  constructor(from: Candidate['from'], rounds: number, tensors: BlendLayout) {
    this.#tensors = tensors
    this.firstAveraged = rounds + 1 - Math.ceil(averagedShares[from] * rounds)
  }

  add(model: Float32Array, round: number): void {
    this.#last ??= new Float32Array(model.length)
    this.#last.set(model)
    this.#rounds = round
    if (round < this.firstAveraged) return
    this.#averaged += 1
    if (this.#average === undefined) this.#average = model.slice()
    else moveTowards(this.#average, model, { share: 1 / this.#averaged, copiesUnmixed: true }, this.#tensors)
  }

  /** Undefined if no round was trained. A training that has ended early may have only its last checkpoint. */
  get checkpoints(): Checkpoints | undefined {
    const [last, average, rounds, averaged] = [this.#last, this.#average, this.#rounds, this.#averaged]
    if (last === undefined) return undefined
    return average && averaged > 1
      ? { rounds, last, average, averaged }
      : { rounds, last, average: last, averaged: 1 }
  }
}

/** Lists the candidates besides the global model, those nearest to it first. */
export function listCandidates(ingredients: Ingredients): Candidate[] {
  return (['swarm', 'first'] as const).flatMap((from) => {
    const checkpoints = ingredients[from]
    if (checkpoints === undefined) return []
    const { rounds, averaged } = checkpoints
    const shares = from === 'swarm' ? blendShares : [1]
    // The last checkpoint beats the average where a training is still improving fast.
    const last = averaged > 1 ? [{ from, rounds, averaged: 1, share: 1 }] : []
    return [...shares.map((share) => ({ from, rounds, averaged, share })), ...last]
  })
}

/** Returns the weights of a candidate. The caller must not change them. */
export function buildCandidate(candidate: Candidate, ingredients: Ingredients): Float32Array {
  const { from, rounds, averaged = 1, share = 1 } = candidate
  const checkpoints = ingredients[from]
  if (rounds === 0 || checkpoints === undefined) return ingredients.global
  const trained = averaged > 1 ? checkpoints.average : checkpoints.last
  if (share === 1) return trained
  const blend = ingredients.global.slice()
  moveTowards(blend, trained, { share, copiesUnmixed: share >= 0.5 }, ingredients)
  return blend
}
