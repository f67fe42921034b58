/** The repetition code without a network: groups, sums and votes. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  GroupVote,
  groupMembers,
  groupOf,
  meanOfSums,
  sumGradients,
} from '../../../../../src/protocols/papers/draco/repetition-code.ts'

test('every worker belongs to one group of 2s+1 workers', () => {
  for (const [n, s] of [
    [3, 1],
    [9, 1],
    [15, 2],
    [4, 0],
  ] as const) {
    const groups = Array.from({ length: n / (2 * s + 1) }, (_, group) => groupMembers(group, s))
    assert.deepEqual(
      groups.flat(),
      Array.from({ length: n }, (_, i) => i),
    )
    for (const [group, members] of groups.entries())
      for (const member of members) assert.equal(groupOf(member, s), group)
  }
})

test('the correct digest wins for any order of votes and any votes of s attackers', () => {
  const attackersVote = fc.constantFrom('a', 'b', 'c')
  fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 4 }),
      fc.nat(),
      fc.infiniteStream(attackersVote),
      (s, seed, forgeries) => {
        const votes = Array.from({ length: 2 * s + 1 }, (_, worker) => ({
          worker,
          digest: worker <= s ? 'honest' : (forgeries.next().value ?? 'a'),
        })).sort((x, y) => ((x.worker * 7919 + seed) % 101) - ((y.worker * 7919 + seed) % 101))
        const vote = new GroupVote(s)
        for (const { worker, digest } of votes) {
          assert.equal(vote.isHopeless, false)
          vote.cast(worker, digest)
        }
        assert.equal(vote.winner?.digest, 'honest')
        assert.deepEqual(
          vote.winner.voters.toSorted((a, b) => a - b),
          Array.from({ length: s + 1 }, (_, i) => i),
        )
        assert.equal(vote.winner.outvoted.length, s)
      },
    ),
    { seed: 1 },
  )
})

test('s + 1 equal votes decide, before the other workers have voted', () => {
  const vote = new GroupVote(2)
  vote.cast(4, 'x')
  vote.cast(0, 'x')
  assert.equal(vote.winner, undefined)
  vote.cast(3, 'y')
  vote.cast(1, 'x')
  assert.deepEqual(vote.winner, { digest: 'x', voters: [4, 0, 1], outvoted: [3] })
})

test('a group is hopeless if no digest can reach s + 1 votes', () => {
  const vote = new GroupVote(1)
  vote.cast(0, 'x')
  vote.cast(1, 'y')
  assert.equal(vote.isHopeless, false)
  vote.cast(2, 'z')
  assert.equal(vote.isHopeless, true)
  assert.equal(vote.winner, undefined)
})

test('a sum is rounded once at the end, and the mean divides by the number of gradients', () => {
  // If 2^24 + 1 + 1 were rounded to float32 after each addition, both ones would be lost.
  assert.equal(
    sumGradients([Float32Array.of(2 ** 24), Float32Array.of(1), Float32Array.of(1)])[0],
    2 ** 24 + 2,
  )
  const mean = meanOfSums([Float32Array.of(6, 0), Float32Array.of(3, -12)], 6)
  assert.deepEqual(mean, Float32Array.of(1.5, -2))
})
