import type { Delivery, Mesh, Step } from './mesh.ts'

/** Shows every kind of attack, scripts too, float32 vectors where the protocol sends quantised ones. */
export interface PlainView {
  /** Wraps the real mesh. */
  forAttack(mesh: Mesh): Mesh
  /** Wraps the attack's mesh. */
  forProtocol(mesh: Mesh): Mesh
  decodeAll(messages: AsyncIterable<Delivery>): AsyncIterable<Delivery>
}

/** Lets an attack choose how its gradient is rounded. */
export interface ForgedRounding {
  /**
   * Rounds each vector in several ways, and returns the result that `pick` takes. Members get exactly that vector if the
   * attack sends it. Returns undefined if no vector can be rounded.
   */
  choose(
    vectors: readonly Float32Array[],
    step: Step,
    pick: (received: readonly Float32Array[]) => Float32Array,
  ): Float32Array | undefined
}
