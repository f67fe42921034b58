/** Wraps a mesh and replaces some of its methods. Attacks use this to intercept messages. */
import type { Mesh } from './mesh.ts'

export type MeshOverrides = Partial<Omit<Mesh, 'self' | 'members' | 'clock' | 'random'>>

export function wrapMesh(mesh: Mesh, overrides: MeshOverrides): Mesh {
  return {
    self: mesh.self,
    members: mesh.members,
    clock: mesh.clock,
    random: mesh.random,
    scratch: mesh.scratch,
    publish: (tag, payload, options) => mesh.publish(tag, payload, options),
    offer: (tag, payload) => mesh.offer(tag, payload),
    listen: (pattern, options) => mesh.listen(pattern, options),
    ask: (peer, tag, options) => mesh.ask(peer, tag, options),
    presence: (options) => mesh.presence(options),
    blame: (fault) => mesh.blame(fault),
    advance: (step) => mesh.advance(step),
    ...overrides,
  }
}
