import type { Mesh, PeerId, Step, Tag } from './mesh.ts'

/** What an attack can learn and change about updates, besides their vectors. */
export interface UpdateControl {
  readonly weighsSizes: boolean
  /** Returns a copy of the model from which the current round's vectors are measured. */
  model?(): Float32Array
  /**
   * Present if members commit to their updates, so that an attacker cannot wait for the vectors of `step`. Returns those
   * that the members sent in the round before, sorted by peer id.
   */
  readonly vectorsBefore?: (step: Step) => Promise<readonly (readonly [PeerId, Float32Array])[]>
  /** Present if members commit to their updates. */
  readonly commitments?: CommitmentControl
  /** Returns the size that the rule gives to `peer` in `step`, as far as the attacker knows it; otherwise 0. */
  sizeOf(peer: PeerId, step: Step): number
  /** Sets the size that the attacker claims to each of the other members, counted from 0. Undefined is the true size. */
  claim(size: (step: Step, recipient: number) => number | undefined): void
  /**
   * Makes the attacker see the vectors as the honest members' rule does. It takes its forged updates itself, and so keeps
   * the honest members' model. Otherwise its vectors are off by the effect of its last forgery. Buffers appear as 0.
   */
  shareHonestView(): void
}

/** Lets an attack decide when the encoded messages of a round leave, and what its closing lists. */
export interface CommitmentControl {
  /** The attacker's mesh, without any attack or decoding. */
  readonly network: Mesh
  readonly trainers: readonly PeerId[]
  readonly tags: Readonly<Record<'commitment' | 'closing' | 'list' | 'update', Omit<Tag, 'step'>>>
  encodeClosing(commitments: ReadonlyMap<PeerId, Uint8Array>): { list: Uint8Array; closing: Uint8Array }
  /** From now on, the attacker's encoded messages go to `mesh` in place of `network`. */
  sendThrough(mesh: Mesh): void
}
