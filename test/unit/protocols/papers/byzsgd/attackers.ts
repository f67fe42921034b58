/** Attacking servers and workers, for protocols in which members send vectors to some others or answer requests. */

import { decodeVector, encodeVector, interceptMessages } from '../../../../../src/attack/intercept.ts'
import { equivocatingMesh, withholdingMesh } from '../../../../../src/attack/sending-attacks.ts'
import { type Attacker, type ProtocolRun, silent } from '../../../protocols/protocol-swarm.ts'

/** Replaces each vector by `lie(vector)`, the same for all recipients. */
export function saying(lie: (vector: Float32Array) => Float32Array): Attacker {
  return {
    mesh: (mesh) =>
      interceptMessages(mesh, ({ payload, send: say }) => say(encodeVector(lie(decodeVector(payload))))),
  }
}

export const reversed = saying((vector) => vector.map((x) => -10 * x))
export const huge = saying((vector) => vector.map(() => 1e38))
export const far = saying((vector) => vector.map((x) => x + 1000))
export const notANumber = saying((vector) => vector.map(() => Number.NaN))
export const tooLong = saying((vector) => new Float32Array(vector.length + 1))
/** Adds a small constant in each step. */
export const creeping = saying((vector) => vector.map((x) => x + 0.3))
/** Sends ten times the vector to half of the recipients, and the opposite to the others. */
export const twoFaced: Attacker = { mesh: (mesh) => equivocatingMesh(mesh, 10) }

/** Follows the protocol, but sends only to the first `count` recipients. */
export function telling(count: number): Attacker {
  return { mesh: (mesh) => withholdingMesh(mesh, count) }
}

export const kinds: Readonly<Record<string, Attacker>> = {
  reversed,
  twoFaced,
  huge,
  notANumber,
  creeping,
  silent,
}

/** `count` attackers of the same kind, starting at position `first`. */
export function attackersFrom(first: number, count: number, attacker: Attacker): [number, Attacker][] {
  return Array.from({ length: count }, (_, i) => [first + i, attacker])
}

/**
 * The final models of the honest workers. A worker reports in each step the model that it computed from the
 * servers' models.
 */
export function workersModels({ reports, protocol }: ProtocolRun): Float32Array[] {
  return reports
    .slice(protocol.servers.length)
    .flatMap((ofWorker) => ofWorker.findLast(({ model }) => model !== undefined)?.model?.after ?? [])
}
