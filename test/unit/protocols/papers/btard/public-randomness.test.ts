/** What public randomness draws: validators, their targets, batches and directions. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drawDirections } from '../../../../../src/protocols/papers/btard/centered-clip.ts'
import {
  combineNonces,
  commitToNonce,
  drawBatchNumber,
  drawRoles,
  drawTarget,
  initialRandomness,
  randomnessAfterRefusal,
} from '../../../../../src/protocols/papers/btard/public-randomness.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'

const members = Array.from({ length: 10 }, (_, i) => `p${i}`)
const randomnessOf = (i: number) => combineNonces([seededRandom(i, 'nonce').bytes(32)])

test('each member is either validator or contributor, and at least 2f+1 contribute if there are as many members', () => {
  for (let i = 0; i < 100; i++)
    for (const [f, wanted, expected] of [
      [0, 1, 1],
      [2, 3, 3],
      [2, 50, 5],
      [4, 3, 1],
      [5, 3, 0],
    ] as const) {
      const { contributors, validators } = drawRoles(randomnessOf(i), members, { f, validators: wanted })
      assert.equal(validators.length, expected)
      assert.deepEqual([...contributors, ...validators].sort(), members)
      assert.deepEqual(contributors.toSorted(), contributors)
    }
})

test('all members validate equally often and are checked equally often', () => {
  const rounds = 4000
  const validated = new Map<string, number>()
  const checked = new Map<string, number>()
  const count = (map: Map<string, number>, peer = '') => map.set(peer, (map.get(peer) ?? 0) + 1)
  for (let i = 0; i < rounds; i++) {
    const roles = drawRoles(randomnessOf(2 * i), members, { f: 1, validators: 2 })
    for (const validator of roles.validators) {
      count(validated, validator)
      count(checked, drawTarget(randomnessOf(2 * i + 1), roles, validator))
    }
  }
  // Binomial with 4,000 draws and p = 2/10. Tolerance: four standard deviations.
  const tolerance = 4 * Math.sqrt(rounds * 0.2 * 0.8)
  for (const map of [validated, checked])
    for (const peer of members)
      assert.ok(Math.abs((map.get(peer) ?? 0) - 0.2 * rounds) <= tolerance, `${peer}: ${map.get(peer)}`)
})

test('validators have different targets if there are enough contributors, and contributors have none', () => {
  for (let i = 0; i < 200; i++) {
    const roles = drawRoles(randomnessOf(i), members, { f: 0, validators: 5 })
    const targets = roles.validators.map((peer) => drawTarget(randomnessOf(i + 1000), roles, peer))
    assert.equal(new Set(targets).size, 5)
    assert.ok(targets.every((peer) => roles.contributors.includes(peer ?? '')))
    assert.equal(drawTarget(randomnessOf(i), roles, roles.contributors[0] ?? ''), undefined)
  }
})

test('batch numbers are integers from 1 to 2^31 - 1 and differ between members and steps', () => {
  const draws = new Set<number>()
  for (let i = 0; i < 500; i++)
    for (const peer of members) {
      const draw = drawBatchNumber(randomnessOf(i), peer)
      assert.ok(Number.isInteger(draw) && draw >= 1 && draw < 2 ** 31, `${draw}`)
      draws.add(draw)
    }
  // 5,000 draws of 2^31 numbers: about 0.006 collisions are expected.
  assert.ok(draws.size >= 4999)
})

test('randomness depends on every nonce and their order; a commitment depends on nonce, step and member', () => {
  const nonces = [1, 2, 3].map((i) => seededRandom(i, 'nonce').bytes(32))
  const all = combineNonces(nonces)
  const variants = [
    all,
    combineNonces(nonces.slice(1)),
    combineNonces(nonces.toReversed()),
    initialRandomness(members),
    randomnessAfterRefusal(all),
    randomnessAfterRefusal(randomnessAfterRefusal(all)),
  ]
  assert.equal(new Set(variants).size, variants.length)
  const nonce = nonces[0] ?? new Uint8Array()
  const commitments = [
    commitToNonce(nonce, 1, 'p1'),
    commitToNonce(nonce, 2, 'p1'),
    commitToNonce(nonce, 1, 'p2'),
    commitToNonce(nonces[1] ?? nonce, 1, 'p1'),
  ]
  assert.equal(new Set(commitments.map(String)).size, 4)
})

test('each column has its own direction, uniform in [-1, 1)', () => {
  const columns = [new Float32Array(5000), new Float32Array(5000), new Float32Array(0)]
  const [one = new Float64Array(), other = new Float64Array(), none] = drawDirections(
    randomnessOf(1),
    columns,
  )
  assert.equal(none?.length, 0)
  assert.notDeepEqual(one, other)
  for (const direction of [one, other]) {
    assert.ok(direction.every((z) => z >= -1 && z < 1))
    const mean = direction.reduce((sum, z) => sum + z, 0) / 5000
    const square = direction.reduce((sum, z) => sum + z * z, 0) / 5000
    assert.ok(Math.abs(mean) < 0.03 && Math.abs(square - 1 / 3) < 0.02, `${mean}, ${square}`)
  }
})
