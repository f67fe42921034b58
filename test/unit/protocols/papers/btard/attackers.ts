/** Attackers for BTARD: they run the protocol's own code on a learner or a mesh that attacks. */
import type { Mesh, Tag } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import type { BroadcastPhase } from '../../../../../src/protocols/papers/btard/messages.ts'
import type { Random } from '../../../../../src/util/prng.ts'
import type { Attacker } from '../../../protocols/protocol-swarm.ts'

/**
 * Replaces its own gradient by `forge(gradient)` in the steps selected by `when`, and stays consistent with it: hashes,
 * parts and scalars match. It computes others' gradients correctly, so it makes no false accusation.
 */
export function wrongGradient(
  forge: (gradient: Float32Array) => Float32Array,
  when: (step: number) => boolean = () => true,
): Attacker {
  let isOwn = false
  return {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        advance(step) {
          isOwn = when(step)
          mesh.advance(step)
        },
        async publish(tag, payload, options) {
          if (tag.phase === 'commit') isOwn = false
          await mesh.publish(tag, payload, options)
        },
      }),
    learner: (learner) => ({
      ...learner,
      gradient: async (options) => {
        const gradient = await learner.gradient(options)
        return isOwn ? forge(gradient) : gradient
      },
    }),
  }
}

/** A `wrongGradient` with `by` added to every coordinate. Several attackers can agree on it. */
export const shifted = (by: number, when?: (step: number) => boolean) =>
  wrongGradient((gradient) => gradient.map((x) => x + by), when)

type Forge = (payload: Uint8Array, tag: Tag) => Uint8Array | undefined

/** Replaces its payload in one broadcast, consistently for all; publishes none if `forge` returns undefined. */
export function changingPayload(phase: BroadcastPhase, forge: Forge): Attacker {
  return { mesh: (mesh) => changing(mesh, (tag) => tag.phase === phase && tag.kind === 'said', forge) }
}

/** A mesh that replaces the payloads of selected tags. */
function changing(mesh: Mesh, isForged: (tag: Tag) => boolean, forge: Forge): Mesh {
  return wrapMesh(mesh, {
    async publish(tag, payload, options) {
      const forged = isForged(tag) ? forge(payload, tag) : payload
      if (forged !== undefined) await mesh.publish(tag, forged, options)
    },
  })
}

/** Adds `by` to the first coordinate of its column. */
export const wrongColumn = (by: number) =>
  changingPayload('aggregate', (payload) => addFloat32(payload, 0, by))

/** Adds `by` to its product for column `j`. */
export const wrongProduct = (j: number, by: number) =>
  changingPayload('scalars', (payload) => addFloat64(payload, j, by))

/** Adds `by` to its distance from the last column. */
export const wrongDistance = (by: number) =>
  changingPayload('scalars', (payload) => addFloat64(payload, payload.length / 8 - 1, by))

/** Accuses the contributor at `position`. */
export const accusing = (position: number) =>
  changingPayload('accuse', (payload) => withBit(payload, 0, position))

/** Claims a dispute with the member at `position`. */
export function disputing(position: number): Attacker {
  return {
    mesh: (mesh) =>
      changing(
        mesh,
        ({ phase, kind }) => phase === 'accuse' && kind === 'said',
        (payload) => withBit(payload, payload.length - Math.ceil(mesh.members.length / 8), position),
      ),
  }
}

/** Reports no accusations and no disputes. */
export const accusingNobody = changingPayload('accuse', (payload) => payload.map(() => 0))

/** Runs the protocol, but sends nothing. */
export const mute: Attacker = {
  mesh: (mesh) =>
    changing(
      mesh,
      () => true,
      () => undefined,
    ),
}

/** Publishes no payload in one broadcast. */
export const silentIn = (phase: BroadcastPhase) => changingPayload(phase, () => undefined)

/** Reveals another nonce than it committed to. */
export const otherNonce = changingPayload('reveal', (payload) => payload.map((byte) => byte ^ 1))

/** Omits the last byte of its payload. */
export const tooShort = (phase: BroadcastPhase) =>
  changingPayload(phase, (payload) => payload.slice(0, payload.length - 1))

/** Sends the first `count` other members another payload in one broadcast, or none. */
export function equivocating(
  phase: BroadcastPhase,
  count: number,
  other: 'other' | 'nothing' = 'other',
): Attacker {
  return {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          if (tag.phase !== phase || tag.kind !== 'said') return mesh.publish(tag, payload, options)
          const peers = mesh.members.map(({ peer }) => peer)
          const victims = peers.filter((peer) => peer !== mesh.self).slice(0, count)
          await mesh.publish(tag, payload, { to: peers.filter((peer) => !victims.includes(peer)) })
          const forged = payload.map((byte) => byte ^ 255)
          if (other === 'other') await mesh.publish(tag, forged, { to: victims })
        },
      }),
  }
}

/** Does not send its parts to the first `count` owners. */
export function withholding(count: number): Attacker {
  return {
    mesh: (mesh) => {
      const others = mesh.members.map(({ peer }) => peer).filter((peer) => peer !== mesh.self)
      const victims = new Set(others.slice(0, count))
      return wrapMesh(mesh, {
        async publish(tag, payload, options) {
          if (tag.phase === 'part' && options?.to?.some((peer) => victims.has(peer))) return
          await mesh.publish(tag, payload, options)
        },
      })
    },
  }
}

/** Sends parts that do not match its commitment. */
export const wrongParts: Attacker = {
  mesh: (mesh) =>
    changing(
      mesh,
      ({ phase }) => phase === 'part',
      (payload) => payload.map((byte) => byte ^ 1),
    ),
}

/** Sends each member other views, proposals and DONE messages, with randomly chosen senders absent. */
export function votingAtRandom(random: Random): Attacker {
  return {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          if (!['view', 'king', 'done'].includes(tag.kind)) return mesh.publish(tag, payload, options)
          await mesh.publish(tag, payload, { to: [mesh.self] })
          for (const { peer } of mesh.members) {
            if (peer === mesh.self || random.uniform() < 0.2) continue
            const forged = Uint8Array.from(payload)
            for (let start = 0; start < forged.length; start += 32)
              if (random.uniform() < 0.4) forged.fill(0, start, start + 32)
            await mesh.publish(tag, forged, { to: [peer] })
          }
        },
      }),
  }
}

/** Delays its payloads by `ms`, which may or may not exceed the deadline. */
export function late(ms: number): Attacker {
  return {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          if (tag.kind === 'said') await mesh.clock.sleep(ms)
          await mesh.publish(tag, payload, options)
        },
      }),
  }
}

/** Combines several attacks. */
export function both(...attackers: readonly Attacker[]): Attacker {
  return {
    mesh: (mesh, world, plan) =>
      attackers.reduce((inner, { mesh: wrap }) => wrap?.(inner, world, plan) ?? inner, mesh),
    learner: (learner) => attackers.reduce((inner, { learner: wrap }) => wrap?.(inner) ?? inner, learner),
  }
}

/**
 * Waits for the others' scalars and publishes a product that makes the sum for `owner`'s column zero. This hides any wrong
 * column; only recomputing this attacker's own gradient reveals it.
 */
export function coveringFor(owner: number): Attacker {
  const cover = async (mesh: Mesh, step: number, payload: Uint8Array) => {
    const received = new Map([[mesh.self, payload]])
    const stop = new AbortController()
    void mesh.clock.sleep(100).then(() => stop.abort())
    const pattern = { step, phase: 'scalars', kind: 'said' }
    for await (const delivery of mesh.listen(pattern, { signal: stop.signal }))
      received.set(delivery.from, delivery.payload)
    const contributors = [...received.keys()].sort()
    const j = contributors.indexOf(mesh.members[owner]?.peer ?? '')
    const products = contributors.map(
      (peer) => new Float64Array((received.get(peer) ?? payload).slice().buffer)[j] ?? 0,
    )
    return j < 0 ? payload : addFloat64(payload, j, -products.reduce((sum, product) => sum + product, 0))
  }
  return {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          const isScalars = tag.phase === 'scalars' && tag.kind === 'said'
          await mesh.publish(tag, isScalars ? await cover(mesh, tag.step, payload) : payload, options)
        },
      }),
  }
}

function withBit(payload: Uint8Array, start: number, position: number): Uint8Array {
  const forged = Uint8Array.from(payload)
  const at = start + (position >> 3)
  forged[at] = (forged[at] ?? 0) | (1 << (position & 7))
  return forged
}

function addFloat32(payload: Uint8Array, position: number, by: number): Uint8Array {
  const forged = new Float32Array(payload.slice().buffer)
  forged[position] = (forged[position] ?? 0) + by
  return new Uint8Array(forged.buffer)
}

function addFloat64(payload: Uint8Array, position: number, by: number): Uint8Array {
  const forged = new Float64Array(payload.slice().buffer)
  forged[position] = (forged[position] ?? 0) + by
  return new Uint8Array(forged.buffer)
}
