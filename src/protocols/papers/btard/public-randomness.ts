/**
 * Random numbers that all peers know and nobody can choose. They decide the roles and batches of a step, and whose
 * gradients are checked.
 *
 * In each step all peers publish the hash of a nonce. When everybody has all hashes, the peers reveal their nonces. The
 * hash of all nonces is the new randomness.
 *
 * An attacker must therefore choose its nonce before it knows the others. If it dislikes the outcome, it can only
 * withhold its nonce. That cancels the step, but also gets the attacker banned, so it happens at most f times in a run.
 */
import type { PeerId, Step } from '../../../messaging/mesh.ts'
import { sha256, sha256Bytes, toHex } from '../../../util/digest.ts'
import { permutation, type Random, seededRandom } from '../../../util/prng.ts'

export type PublicRandomness = string

export const nonceBytes = sha256Bytes

/**
 * Returns the random value that selects the roles and batches of the first step: a hash of the member list.
 *
 * Attackers can predict this value, but it does not tell them whose gradient will be checked. That is drawn later in
 * the step, from random numbers that the peers reveal only then.
 */
export function initialRandomness(members: readonly PeerId[]): PublicRandomness {
  return toHex(sha256(members.join('\n')))
}

/**
 * Returns the hash that commits a peer to its nonce.
 * The hash depends on the step and the peer, so that nobody can reuse another peer's commitment.
 */
export function commitToNonce(nonce: Uint8Array, step: Step, peer: PeerId): Uint8Array {
  return sha256(`${step}\n${peer}\n`, nonce)
}

export function combineNonces(nonces: readonly Uint8Array[]): PublicRandomness {
  return toHex(sha256(...nonces))
}

export function randomnessAfterRefusal(before: PublicRandomness): PublicRandomness {
  return toHex(sha256('refused\n', before))
}

export function publicRandom(randomness: PublicRandomness, ...purpose: readonly (string | number)[]): Random {
  return seededRandom(0, randomness, ...purpose)
}

export interface BtardRoles {
  readonly members: readonly PeerId[]
  /**
   * Peers that compute a gradient. Each gradient is cut into parts, and contributor j also aggregates part j of every
   * gradient.
   */
  readonly contributors: readonly PeerId[]
  readonly validators: readonly PeerId[]
}

/**
 * Randomly divides the members into contributors, which compute gradients, and validators, which check them. Draws
 * fewer validators than requested if fewer than 2f+1 contributors would remain.
 */
export function drawRoles(
  randomness: PublicRandomness,
  members: readonly PeerId[],
  { f, validators: wanted }: { readonly f: number; readonly validators: number },
): BtardRoles {
  const count = Math.max(0, Math.min(wanted, members.length - (2 * f + 1)))
  const order = permutation(members.length, publicRandom(randomness, 'validators'))
  const validators = [...order.subarray(0, count)].map((i) => members[i] ?? '')
  return { members, validators, contributors: members.filter((peer) => !validators.includes(peer)) }
}

export function drawBatchNumber(randomness: PublicRandomness, contributor: PeerId): number {
  return 1 + publicRandom(randomness, 'draw', contributor).below(0x7fffffff)
}

export function drawTarget(
  randomness: PublicRandomness,
  { contributors, validators }: BtardRoles,
  validator: PeerId,
): PeerId | undefined {
  const position = validators.indexOf(validator)
  if (position < 0) return undefined
  const order = permutation(contributors.length, publicRandom(randomness, 'targets'))
  return contributors[order[position % order.length] ?? 0]
}
