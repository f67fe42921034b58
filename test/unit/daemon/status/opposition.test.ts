import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cosinesToOthers } from '../../../../src/daemon/status/opposition.ts'

const axis = (index: number, value = 1) =>
  Float32Array.from({ length: 8 }, (_, k) => (k === index ? value : 0))
const orthogonal = (count: number) => Array.from({ length: count }, (_, i) => axis(i))

for (const [n, f] of [
  [4, 1],
  [5, 1],
  [7, 2],
  [9, 2],
] as const)
  test(`${f} of ${n} attackers that oppose an honest vector do not make it look reversed`, () => {
    const attackers = Array.from({ length: f }, () => axis(0, -0.01))
    assert.equal(cosinesToOthers([...orthogonal(n - f), ...attackers], f)?.[0], 0)
  })

test('the reversed mean of four orthogonal vectors has the cosine -sqrt(3/4) with any three', () => {
  const reversed = Float32Array.of(-1, -1, -1, -1, 0, 0, 0, 0)
  const cosine = cosinesToOthers([...orthogonal(4), reversed], 1)?.[4] ?? 0
  assert.ok(Math.abs(cosine + Math.sqrt(3 / 4)) < 1e-12, `${cosine}`)
})

test('a zero vector has no direction, and a large swarm gets no cosines', () => {
  assert.deepEqual(cosinesToOthers([axis(0, 0), axis(0, 0), axis(0)], 1), [0, 0, 0])
  assert.equal(cosinesToOthers(Array(17).fill(axis(0)), 4), undefined)
})
