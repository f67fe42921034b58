import type { Delivery, Mesh } from './mesh.ts'

/** Shows every kind of attack, scripts too, float32 vectors where the protocol sends quantised ones. */
export interface PlainView {
  /** Wraps the real mesh. */
  forAttack(mesh: Mesh): Mesh
  /** Wraps the attack's mesh. */
  forProtocol(mesh: Mesh): Mesh
  decodeAll(messages: AsyncIterable<Delivery>): AsyncIterable<Delivery>
}
